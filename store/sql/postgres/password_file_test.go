package postgres

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPasswordFileIsBoundedText(t *testing.T) {
	t.Parallel()
	const url = "postgres://eucad@127.0.0.1/eucad"
	name := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(name, []byte("\uFEFF# secret \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if db, err := Parse(url, name); err != nil || db.config.Password != "# secret " {
		t.Errorf("a file with a byte order mark is misread: %v", err)
	}
	if err := os.Truncate(name, 64<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := Parse(url, name); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("a large file: %v", err)
	}
}
