package ec2

import (
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// What an older eucad left in the clear is sealed by the first start, and in none
// of the store's files any more.
func TestSealOld(t *testing.T) {
	t.Parallel()
	ctx, name := t.Context(), filepath.Join(t.TempDir(), "db")
	const gossip = "the key of gossip"
	data := []byte("the user's password")
	clear := base64.StdEncoding.EncodeToString(data)
	use := func(fn func(store.Tx) error) {
		t.Helper()
		db, err := store.Open(name, store.WithModules(Module))
		if err == nil {
			err = errors.Join(db.Write(ctx, fn), db.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	told := func(text string) bool {
		t.Helper()
		for _, suffix := range []string{"", "-wal"} {
			b, err := os.ReadFile(name + suffix)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			if strings.Contains(string(b), text) {
				return true
			}
		}
		return false
	}
	use(func(tx store.Tx) error {
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a"}), tx.PutSetting(ctx, "gossip-lan", gossip))
	})
	if told(gossip) {
		t.Error("the key of gossip is in the clear")
	}
	use(func(tx store.Tx) error {
		return errors.Join(tx.Exec(ctx, `UPDATE instance SET body = json_set(body, '$.UserData', ?)`, clear),
			tx.Exec(ctx, `UPDATE setting SET value = ? WHERE key = 'gossip-lan'`, gossip),
			tx.Exec(ctx, `DELETE FROM setting WHERE key = ?`, "sealed"))
	})
	if !told(gossip) || !told(clear) {
		t.Fatal("the store is not as an older eucad left it")
	}
	use(func(tx store.Tx) error {
		i, _, err := Instances.Find(ctx, tx, "i-1")
		got, derr := UserData(tx.Rx, i)
		key, kerr := tx.Setting(ctx, "gossip-lan")
		if string(got) != string(data) || key != gossip {
			t.Errorf("the user data is %q now, and the key %q", got, key)
		}
		return errors.Join(err, derr, kerr)
	})
	if told(gossip) || told(clear) {
		t.Error("the store still tells secrets")
	}
}
