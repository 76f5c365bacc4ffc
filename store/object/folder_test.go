package object

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFolderErasesDeletedFiles(t *testing.T) {
	t.Parallel()
	needsSQLite(t)
	r, text := newRig(t), strings.Repeat("plaintext ", 1000)
	f := r.s.Folder("logs")
	r.must(f.Put(t.Context(), "chunk", strings.NewReader(text), int64(len(text))))
	r.must(f.Delete(t.Context(), "chunk"))
	r.must(r.s.Close())
	index, err := os.ReadFile(filepath.Join(r.dir, "index.db"))
	if r.open(); err != nil || bytes.Contains(index, []byte("plaintext")) {
		t.Errorf("the index still has the file (%v)", err)
	}
}
