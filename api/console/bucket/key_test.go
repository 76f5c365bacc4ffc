package bucket

import (
	"mime"
	"strings"
	"testing"
	"unicode/utf8"
)

func FuzzKeys(f *testing.F) {
	for _, key := range []string{"a/b", "../", "//", "50%", "%0A", "a\r\n\x00\u0085", `"; filename="x.html`, "é+ "} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		if !utf8.ValidString(key) { // S3 refuses it
			return
		}
		if value := encode(key); decode(value) != key || strings.ContainsAny(value, "\r\n\x00") {
			t.Errorf("encode(%q) = %q, which is read as %q", key, value, decode(value))
		}
		header := disposition(key)
		if kind, _, err := mime.ParseMediaType(header); err != nil || kind != "attachment" {
			t.Errorf("disposition(%q) = %q", key, header)
		}
	})
}
