package backup

import (
	"errors"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

func TestRestoreKeepsNewerTPM(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	put := func(f *frontEnd, generation, serial int64, data string) {
		state := ec2.TPM{Version: ec2.TPMVersion{Generation: generation, Serial: serial}, Data: []byte(data)}
		f.change(func(tx store.Tx) error { return ec2.PutTPM(ctx, tx, "i-1", state) })
	}
	put(f, 2, 5, "backup")
	backup, key := f.backUp(day), filepath.Join(f.dir, KeyFile)
	for _, c := range []struct {
		on                 *frontEnd
		generation, serial int64
		data, want         string
	}{
		{f, 1, 9, "older", "backup"},
		{f, 2, 6, "changed", "changed"},
		{f, 3, 0, "moved", "moved"},
		{newFrontEnd(t), 4, 0, "another cloud's", "backup"},
	} {
		put(c.on, c.generation, c.serial, c.data)
		c.on.restore(backup, key)
		c.on.change(func(tx store.Tx) error {
			got, err := ec2.ReadTPM(ctx, tx.Rx, "i-1")
			if string(got.Data) != c.want {
				t.Errorf("restored over %q: got %q, want %q", c.data, got.Data, c.want)
			}
			return err
		})
	}
}

func TestRestoreKeepsIdentityKey(t *testing.T) {
	t.Parallel()
	key := func(f *frontEnd, ifNew string) string {
		db, err := schema.Open(filepath.Join(f.dir, StoreFile))
		must(t, err)
		got, err := db.SecretSetting(t.Context(), store.IdentityKeySetting,
			func() ([]byte, error) { return []byte(ifNew), nil })
		must(t, errors.Join(err, db.Close()))
		return string(got)
	}
	own := newFrontEnd(t)
	backup := own.backUp(day)
	for f, want := range map[*frontEnd]string{own: "published", newFrontEnd(t): "new"} {
		key(f, "published")
		f.restore(backup, filepath.Join(own.dir, KeyFile))
		if got := key(f, "new"); got != want {
			t.Errorf("the key is %q, want %q", got, want)
		}
	}
}
