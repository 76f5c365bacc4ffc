package listen

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSocketPathTooLong(t *testing.T) {
	_, err := Unix(filepath.Join(t.TempDir(), strings.Repeat("x", 108)))
	if err == nil || !strings.Contains(err.Error(), "shorter --dir") {
		t.Errorf("Unix: %v, want advice on --dir", err)
	}
}
