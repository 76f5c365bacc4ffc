package envelope

import (
	"bytes"
	"testing"
)

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"", "\x00text", "\x02\x00\x03arn\x00\x03keytext", "\x01\xff\xffarn"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		if h, content, err := Parse(stored); err == nil && !bytes.Equal(append(h.Encode(), content...), stored) {
			t.Errorf("Parse(%q) = %v, %q", stored, h, content)
		}
	})
}
