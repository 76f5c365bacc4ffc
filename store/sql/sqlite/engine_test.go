package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLargeValuesAreCheckpointedEarly(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "db")
	e := &Engine{Conn: open(t, name)}
	do(t, e.Conn, `PRAGMA journal_mode = WAL`)
	do(t, e.Conn, `CREATE TABLE t (b BLOB) STRICT`)
	for range 12 {
		value := make([]byte, checkpointBytes/4)
		if err := errors.Join(e.Begin(), e.Exec(`INSERT INTO t (b) VALUES (?)`, value), e.Commit()); err != nil {
			t.Fatal(err)
		}
	}
	log, err := os.Stat(name + "-wal")
	if err != nil {
		t.Fatal(err)
	}
	if log.Size() > 2*checkpointBytes {
		t.Errorf("the log has grown to %d bytes", log.Size())
	}
}
