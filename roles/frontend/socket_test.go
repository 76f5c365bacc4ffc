package frontend

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSocketPathTooLong(t *testing.T) {
	_, err := ListenUnix(filepath.Join(t.TempDir(), strings.Repeat("x", 108)))
	if err == nil || !strings.Contains(err.Error(), "shorter --dir") {
		t.Errorf("ListenUnix: %v, want advice on --dir", err)
	}
}
