package cloud

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestFindPassword(t *testing.T) {
	t.Parallel()
	first, second := strings.Repeat("A", 342)+"==", strings.Repeat("Q", 342)+"=="
	block := func(text string) string { return "12:00:00Z: Password: <Password>\r\n" + text + "\r\n</Password>\r\n" }
	for name, tt := range map[string]struct{ output, want string }{
		"none":               {"", ""},
		"wrapped lines":      {block(first[:76] + "\r\n" + first[76:]), first},
		"the last counts":    {block(first) + block(second), second},
		"half printed":       {block(first) + "<Password>" + second[:200], first},
		"after a reset":      {"<Password>AAAA" + block(second), second},
		"not encrypted":      {block("password"), ""},
		"too long":           {block(strings.Repeat("A", 4000)), ""},
		"other output in it": {block(first[:76] + "[ 1.5] eth0" + first[76:]), ""},
	} {
		if got := FindPassword([]byte(tt.output)); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func FuzzFindPassword(f *testing.F) {
	f.Add([]byte("<Password>" + strings.Repeat("A", 172) + "</Password>"))
	f.Fuzz(func(t *testing.T, output []byte) {
		if b, err := base64.StdEncoding.DecodeString(FindPassword(output)); err != nil || len(b) > maxCiphertext {
			t.Errorf("%d bytes, error = %v", len(b), err)
		}
	})
}
