package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/roles/peer"
)

func TestTokenFiles(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "token")
	token := peer.Token{ID: "0123456789abcdef", Role: peer.Node, Zone: "a"}.String()
	if _, err := readToken(t.Context(), token); !errors.Is(err, config.ErrTokenAsArgument) {
		t.Errorf("a token in place of its file: %v", err)
	}
	for text, want := range map[string]string{
		"\n\n abc\n": "abc<nil>", "\ufeffabc\r\n": "abc<nil>", "\xff\xfea\x00b\x00c\x00\r\x00\n\x00": "abc<nil>",
		"\n": "is empty",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(readToken(t.Context(), path)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
