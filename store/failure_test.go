package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// Who is told of the wrong cause does the wrong thing.
func TestFailuresHaveWords(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		code     int
		user, op string // what a caller and the operator read
	}{
		{sqlite3.SQLITE_FULL, "disk space", "free space"},
		{sqlite3.SQLITE_IOERR_SHMSIZE, "disk space", "free space"},
		{sqlite3.SQLITE_CORRUPT, "damaged", "eucad restore"},
		{sqlite3.SQLITE_CORRUPT_INDEX, "damaged", "eucad restore"},
		{sqlite3.SQLITE_IOERR_FSYNC, "disk is failing", "dmesg"},
		{sqlite3.SQLITE_NOMEM, "out of memory", "memory"},
		{sqlite3.SQLITE_READONLY, "cannot be written", "read-only"},
	} {
		err := storeFault(fmt.Errorf("read vpc: %w", &sqlite.Error{Code: tt.code, Msg: "words of SQLite"}))
		f, ok := errors.AsType[*cloud.Fault](err)
		if !ok || f.Code != "Unavailable" || !strings.Contains(f.Msg, tt.user) {
			t.Errorf("%d: the caller is told %v", tt.code, f)
		}
		if text := err.Error(); !strings.Contains(text, tt.op) || !strings.Contains(text, "words of SQLite") ||
			strings.Contains(text, "\n") || tt.user != "disk space" && strings.Contains(text, "disk space") {
			t.Errorf("%d: the operator is told %q", tt.code, text)
		}
	}
	if err := errors.New("other"); storeFault(err) != err {
		t.Error("another error is changed")
	}
}

// A disk that is full, or fails, is told of until writes have gone well for a while.
func TestFailureIsTold(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), t.Context()
	told := func(when string, want int) {
		t.Helper()
		if all := db.Troubles().All(); len(all) != want || want > 0 && all[0].What != db.failing() {
			t.Errorf("%s, wrong is %+v; want %d", when, all, want)
		}
	}
	write := func(fail error) {
		t.Helper()
		err := db.Write(ctx, func(tx Tx) error {
			return errors.Join(fail, keyPairs.Put(ctx, tx, cloud.KeyPair{ID: "key", AccountID: "a", Name: "k"}))
		})
		if (err == nil) != (fail == nil) {
			t.Errorf("a write: %v, want %v", err, fail)
		}
	}
	write(&sqlite.Error{Code: sqlite3.SQLITE_IOERR_FSYNC, Msg: "disk I/O error"})
	told("after a failure", 1)
	write(nil)
	told("after one good write", 1)
	before := db.clock.Now().Add(-failureOver - time.Second)
	db.failed.Store(&before)
	write(nil)
	told("when it is over", 0)
}
