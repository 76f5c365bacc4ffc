package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sealed makes a store with an access key, or with the secrets that are left when
// all of those are deleted, closes it, and returns its file.
func sealed(t *testing.T, keys bool) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "db")
	db, err := Open(name)
	if err == nil {
		err = errors.Join(db.Write(t.Context(), func(tx Tx) error {
			if !keys {
				return tx.PutSetting(t.Context(), "page-key", "secret")
			}
			_, _, err := tx.NewAccessKey(t.Context(), "a")
			return err
		}), db.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// A store and its key belong together: where one of them was lost, none is made
// in its place, and the error says what to do.
func TestLostKeyOrStore(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		lose func(store string) error
		keys bool
		want string
	}{
		{"no key", func(s string) error { return os.Remove(s + KeySuffix) }, true, "eucad restore"},
		{"no key, and no access key", func(s string) error { return os.Remove(s + KeySuffix) }, false, "eucad restore"},
		{"an empty key", func(s string) error { return os.Truncate(s+KeySuffix, 0) }, true, "has 0 bytes"},
		{"no store", os.Remove, true, "Do not delete it"},
		{"an empty store", func(s string) error { return os.Truncate(s, 0) }, true, "Do not delete it"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			store := sealed(t, tt.keys)
			if err := tt.lose(store); err != nil {
				t.Fatal(err)
			}
			key, _ := os.ReadFile(store + KeySuffix)
			for range 2 { // it must not help to start it again
				db, err := Open(store)
				if err == nil {
					db.Close()
					t.Fatal("the store was opened")
				}
				if !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), store+KeySuffix) {
					t.Errorf("error %q names neither the key nor the mend", err)
				}
			}
			if now, _ := os.ReadFile(store + KeySuffix); string(now) != string(key) {
				t.Error("the key has changed")
			}
		})
	}
}

// A first start that died at any moment is no lost store: its key comes last.
func TestFirstStartThatDied(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "db")
	c, err := newConn(name, sealer{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(migrate(t.Context(), c), c.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(name + KeySuffix); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("there is a key: %v", err)
	}
	db, err := Open(name)
	if err != nil {
		t.Fatal(err)
	}
	db.Close()
}
