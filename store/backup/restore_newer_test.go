package backup

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/cloudformation"
	"eucad/store/module/dlm"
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

func TestRestoreReleasesScheduledSnapshots(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	policy := func(id string) dlm.Policy { return dlm.Policy{ID: id, AccountID: "a", Modified: day} }
	f.change(func(tx store.Tx) (err error) {
		for _, id := range []string{"changed", "deleted", "same"} {
			err = errors.Join(err, dlm.Policies.Put(ctx, tx, policy(id)),
				dlm.Backups.Put(ctx, tx, dlm.Backup{ID: "snap-" + id, AccountID: "a", Policy: id}))
		}
		return err
	})
	backup := f.backUp(day)
	f.change(func(tx store.Tx) error {
		changed := policy("changed")
		changed.Modified = day.Add(time.Minute)
		return errors.Join(dlm.Policies.Put(ctx, tx, changed), dlm.Policies.Delete(ctx, tx, policy("deleted")))
	})
	for range 2 { // the second time, only an earlier replaced store has the changes
		named := f.restore(backup, "").noted("no longer expire: changed, deleted.")
		f.change(func(tx store.Tx) error {
			managed, err := dlm.Backups.All(ctx, tx)
			if !named || len(managed) != 1 || managed[0].Policy != "same" {
				t.Errorf("named: %v; retention still applies to %+v", named, managed)
			}
			return err
		})
	}
}

func TestRestoreNamesChangedStacks(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	put := func(name string, pass int64) {
		f.change(func(tx store.Tx) error {
			return cloudformation.Stacks.Put(ctx, tx, cloudformation.Stack{ID: name, AccountID: "a", Name: name, Pass: pass})
		})
	}
	put("same", 1)
	put("changed", 1)
	backup := f.backUp(day)
	put("changed", 2)
	put("new", 1)
	if done := f.restore(backup, ""); !done.noted("reuse them: a/changed, a/new.") {
		t.Errorf("notes: %q", done.Store.Notes)
	}
}

func TestRestoreNamesDroppedPolicyAndAWSNames(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	vpc := cloud.Vpc{ID: "vpc-1", AccountID: "a"}
	f.change(func(tx store.Tx) error { return ec2.Vpcs.Put(ctx, tx, vpc) })
	backup := f.backUp(day)
	vpc.AWSNames.Scope = cloud.AWSNamesGlobal
	f.change(func(tx store.Tx) error {
		return errors.Join(ec2.Vpcs.Put(ctx, tx, vpc), dlm.Policies.Put(ctx, tx, dlm.Policy{ID: "p", AccountID: "a"}))
	})
	done := f.restore(backup, "")
	if !slices.Equal(done.named(store.Dropped), []string{"p"}) ||
		!done.noted("eucad:aws-names=global on vpc-1 of account a") {
		t.Errorf("report: %+v", done.Store)
	}
}
