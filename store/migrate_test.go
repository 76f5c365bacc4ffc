package store

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// storeBefore makes a store as it was before the migration of that name, with
// what script puts into it, and returns its file.
func storeBefore(t *testing.T, name, script string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "db")
	c, err := newConn(file, sealer{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	do := func(text string) {
		t.Helper()
		if err := c.Script(text); err != nil {
			t.Fatal(err)
		}
	}
	do(`CREATE TABLE migration (name TEXT PRIMARY KEY, hash TEXT NOT NULL) STRICT`)
	files, err := fs.Glob(migrations, "migrate/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f >= "migrate/"+name {
			break
		}
		text, err := migrations.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		sum := sha256.Sum256(text)
		do(string(text) + "; INSERT INTO migration VALUES ('" + f + "', '" + hex.EncodeToString(sum[:]) + "')")
	}
	do(script)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestAuditExpires(t *testing.T) {
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx Tx) error {
		for _, tt := range []struct {
			before, want int64
			old          bool
		}{{1, 5, false}, {3, 3, true}, {3, 3, false}, {9, 0, true}, {9, 0, false}} {
			if tt.want == 5 {
				for at := range 5 {
					if err := tx.c.Exec(`INSERT INTO audit (at, account_id, access_key, service, action, request_id, source)
				VALUES (?, 'a', 'k', 'ec2', 'X', 'r', 's')`, at+1); err != nil {
						return err
					}
				}
			}
			old, err := tx.CallsTooOld(ctx, time.Time{}, time.UnixMilli(tt.before))
			if err != nil || old != tt.old {
				t.Errorf("before %d: some are too old: %v, %v", tt.before, old, err)
			}
			if err := tx.ExpireAudit(ctx, time.UnixMilli(tt.before)); err != nil {
				return err
			}
			var n int64
			if err := tx.c.Row(`SELECT COUNT(*) FROM audit`).Scan(&n); err != nil || n != tt.want {
				t.Errorf("before %d: %d lines are left, %v; want %d", tt.before, n, err, tt.want)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// The store is copied before it is migrated, and the copy is as the previous release left it.
func TestCopyBeforeMigration(t *testing.T) {
	t.Parallel()
	name := storeBefore(t, "0028", `INSERT INTO setting VALUES ('kept', 'yes')`)
	blocked := name + ".before-0028"
	if err := os.MkdirAll(filepath.Join(blocked, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(name); err == nil || !strings.Contains(err.Error(), "the store is unchanged") {
		t.Fatalf("Open when the copy cannot be saved: %v", err)
	}
	if err := os.RemoveAll(blocked); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		db, err := Open(name)
		if err != nil {
			t.Fatal(err)
		}
		db.Close()
	}
	if all, err := filepath.Glob(name + ".before*"); err != nil || len(all) != 1 || all[0] != blocked {
		t.Fatalf("the copies are %v, %v", all, err)
	}
	c, err := newConn(blocked, sealer{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var last, kept string
	err = c.Row(`SELECT MAX(name), (SELECT value FROM setting WHERE key = 'kept') FROM migration`).Scan(&last, &kept)
	if err != nil || !strings.HasPrefix(last, "migrate/0027") || kept != "yes" {
		t.Errorf("the copy has the migration %s and the setting %q, %v", last, kept, err)
	}
}
