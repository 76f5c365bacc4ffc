package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"eucad/store/cloud"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

func addKey(ctx context.Context, db *DB, name string) error {
	return db.Write(ctx, func(tx Tx) error {
		return keyPairs.Add(ctx, tx, cloud.KeyPair{ID: "key-" + name, AccountID: "a", Name: name})
	})
}

// expectKeys compares the names of the stored key pairs, separated by spaces.
func expectKeys(t *testing.T, db *DB, want string) {
	t.Helper()
	var got []string
	err := db.Read(t.Context(), func(rx Rx) (err error) {
		got, err = rx.texts(t.Context(), `SELECT name FROM key_pair ORDER BY name`)
		return err
	})
	if err != nil || strings.Join(got, " ") != want {
		t.Errorf("key pairs = %q, %v; want %q", got, err, want)
	}
}

func expectUnavailable(t *testing.T, what string, err error, says string) {
	t.Helper()
	if cloud.FaultCode(err) != "Unavailable" || !Unusable(err) || !strings.Contains(err.Error(), says) {
		t.Errorf("%s: %v, want Unavailable with %q", what, err, says)
	}
}

// takeOver opens old's store in the next term.
func takeOver(t *testing.T, database *postgres.Database, old *DB) *DB {
	t.Helper()
	db, err := Open(old.file, WithModules(testModules...), WithPostgres(pgtest.Term(t, database)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func TestEndOfTerm(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		fail    func(*pgtest.Link)
		says    string
		unknown bool
		want    string
	}{
		{"the answer to COMMIT is lost", (*pgtest.Link).LoseCommit, "may or may not", true, "1 2 4"},
		{"the database is cut off", func(l *pgtest.Link) { l.SetCut(true) }, "database is unavailable", false, "1 4"},
		{"another front end has taken over", func(l *pgtest.Link) {
			c, err := l.Database.Connect(t.Context(), postgres.Control) // not TakeOver, which also ends the session
			if err != nil || errors.Join(c.Exec(`UPDATE fence SET term = term + 1`), c.Close()) != nil {
				t.Errorf("raise the fence: %v", err)
			}
		}, "handing over", false, "1 4"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, database := t.Context(), template.Database(t)
			link := pgtest.NewLink(database)
			old := openOn(t, pgtest.Term(t, link.Database))
			if err := addKey(ctx, old, "1"); err != nil {
				t.Fatal(err)
			}
			tt.fail(link)
			err := addKey(ctx, old, "2")
			expectUnavailable(t, "the write", err, tt.says)
			if MayHaveCommitted(err) != tt.unknown {
				t.Errorf("MayHaveCommitted(%v) = %v", err, !tt.unknown)
			}
			link.SetCut(false)
			expectUnavailable(t, "a later write", addKey(ctx, old, "3"), "handing over")
			expectUnavailable(t, "a later read", old.Read(ctx, func(Rx) error { return nil }), "handing over")
			if all := old.Troubles().All(); len(all) != 1 || !strings.Contains(all[0].Fix, "check PostgreSQL's log") {
				t.Errorf("troubles = %+v", all)
			}
			next := takeOver(t, database, old)
			if err := addKey(ctx, next, "4"); err != nil {
				t.Fatal(err)
			}
			expectKeys(t, next, tt.want)
			if want := uint64(len(strings.Fields(tt.want))); next.Rev() != want {
				t.Errorf("revision = %d, want %d", next.Rev(), want)
			}
		})
	}
}

// A full disk fails writes, but neither reads nor the term.
func TestDatabaseDiskFull(t *testing.T) {
	t.Parallel()
	db, ctx := openOn(t, pgtest.Term(t, template.Database(t))), t.Context()
	err := db.Write(ctx, func(tx Tx) error {
		return tx.c.Script(`CREATE FUNCTION full_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			RAISE 'No space left on device' USING ERRCODE = 'disk_full'; END $$;
			CREATE TRIGGER full_disk AFTER INSERT ON key_pair FOR EACH ROW WHEN (NEW.name = '1')
			EXECUTE FUNCTION full_disk()`)
	})
	if err != nil {
		t.Fatal(err)
	}
	expectUnavailable(t, "the write", addKey(ctx, db, "1"), "disk is full")
	if all := db.Troubles().All(); len(all) != 1 || !strings.Contains(all[0].Fix, "free space") {
		t.Errorf("troubles = %+v", all)
	}
	if err := addKey(ctx, db, "2"); err != nil {
		t.Fatal(err)
	}
	expectKeys(t, db, "2")
}

// A statement that fails long after it was queued undoes its own write or attempt, and no other in the batch.
func TestQueuedFailure(t *testing.T) {
	t.Parallel()
	db, ctx := openOn(t, pgtest.Term(t, template.Database(t))), t.Context()
	if err := addKey(ctx, db, "0"); err != nil {
		t.Fatal(err)
	}
	boom := errors.New("boom")
	add := func(tx Tx, name string) error {
		return keyPairs.Add(ctx, tx, cloud.KeyPair{ID: "key-" + name, AccountID: "a", Name: name})
	}
	var wg sync.WaitGroup
	for n, tt := range []struct {
		then func(Tx) error
		ok   bool
	}{
		{func(tx Tx) error { return add(tx, "0") }, false},
		{func(tx Tx) error { return nil }, true},
		{func(tx Tx) error { return errors.Join(add(tx, "0"), boom) }, false},
		{func(tx Tx) error {
			if tx.Try(ctx, func() error { return errors.Join(add(tx, "x"), add(tx, "0")) }) == nil {
				return boom
			}
			return nil
		}, true},
		{func(tx Tx) error { return errors.Join(add(tx, "0"), tx.Try(ctx, func() error { return nil })) }, false},
		{func(tx Tx) error { return tx.c.exec(ctx, `no statement`) }, false},
		{func(tx Tx) error { return nil }, true},
	} {
		wg.Go(func() {
			err := db.Write(ctx, func(tx Tx) error { return errors.Join(add(tx, fmt.Sprint(n+1)), tt.then(tx)) })
			if (err == nil) != tt.ok || Unusable(err) {
				t.Errorf("write %d: %v", n+1, err)
			}
		})
	}
	wg.Wait()
	expectKeys(t, db, "0 2 4 7")
}

func TestOpenRefuses(t *testing.T) {
	t.Parallel()
	ctx, database := t.Context(), template.Database(t)
	db := openOn(t, pgtest.Term(t, database))
	if _, err := os.Stat(db.file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a SQLite file was made: %v", err)
	}
	c, err := database.Connect(ctx, postgres.Store)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := db.Write(ctx, func(tx Tx) error { return tx.PutSetting(ctx, "page-key", "secret") }); err != nil {
		t.Fatal(err)
	}
	key, _ := os.ReadFile(db.file + KeySuffix)
	for _, tt := range []struct {
		name, script string
		database     *postgres.Database
		key          []byte
		says         string
	}{
		{"no key", "", database, nil, "is missing"},
		{"another key", "", database, make([]byte, keySize), "is not the key"},
		{"another key after a move from SQLite", `DELETE FROM setting WHERE key = 'key-check'`, database,
			make([]byte, keySize), "is not the key"},
		{"an empty database", "", pgtest.Database(t), key, "the database is empty"},
		{"a newer schema", `INSERT INTO migration VALUES ('migrate/postgres/9999_x.sql', '')`, database, key, "newer eucad"},
	} {
		file := filepath.Join(t.TempDir(), "db")
		if err := c.Script(tt.script); err != nil || tt.key != nil && os.WriteFile(file+KeySuffix, tt.key, 0o600) != nil {
			t.Fatal(tt.name, err)
		}
		_, err := Open(file, WithModules(testModules...), WithPostgres(pgtest.Term(t, tt.database)))
		if err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.says)
		}
		if after, _ := os.ReadFile(file + KeySuffix); !slices.Equal(after, tt.key) {
			t.Errorf("%s: the key file was changed", tt.name)
		}
	}
	if err := CheckVersion(c); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("CheckVersion of a newer schema = %v", err)
	}
}
