package backup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/kms"
	"eucad/store/object"
)

// A store that an earlier restore has set aside must not undo what owners did afterwards.
func TestReplacedStoreRevivesNoKey(t *testing.T) {
	t.Parallel()
	f, ctx := newFrontEnd(t), t.Context()
	var deleted, pending kms.Key
	var ciphertext []byte
	f.change(func(tx store.Tx) (err error) {
		deleted, pending = kms.NewKey(tx.Rx, "us-east-1", "a"), kms.NewKey(tx.Rx, "us-east-1", "a")
		ciphertext, err = deleted.Encrypt(tx.Rx, []byte("secret"), nil)
		return errors.Join(err, deleted.Save(ctx, tx), pending.Save(ctx, tx))
	})
	f.restore(f.backUp(day), "")
	f.change(func(tx store.Tx) error {
		longAgo := tx.Now().AddDate(-1, 0, 0)
		err := errors.Join(deleted.ScheduleDeletion(7, longAgo), pending.ScheduleDeletion(7, tx.Now()),
			deleted.Save(ctx, tx), pending.Save(ctx, tx), deletion.Disable(ctx, tx),
			tx.PutSetting(ctx, "restored", longAgo.Format(time.RFC3339)))
		if gone, err := kms.Advance(ctx, tx, deleted.ID); !gone {
			t.Errorf("the key was not deleted: %v", err)
		}
		return err
	})
	f.restore(f.backUp(day.Add(time.Hour)), "")
	f.change(func(tx store.Tx) error {
		if err := kms.Check(ctx, tx.Rx, ciphertext, nil); !errors.Is(err, kms.ErrDeleted) {
			t.Errorf("under the deleted key: %v", err)
		}
		k, _, err := kms.FindKey(ctx, tx, pending.ID)
		if k.State != kms.PendingDeletion {
			t.Errorf("the key that was pending deletion is %s", k.State)
		}
		return err
	})
}

// 0.10.0 deleted keys without leaving tombstones.
func TestKeyDeletedWithoutTombstone(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	e := object.Encryption{KMS: &object.KMSEncryption{}}
	s.change(func(tx store.Tx) (err error) {
		k := kms.NewKey(tx.Rx, "us-east-1", "a")
		e.KMS.ARN = k.ARN
		e.Key, err = k.Encrypt(tx.Rx, noise(1, object.KeySize), nil)
		return err
	})
	must(t, s.objects.SetMeta(ctx, s.bucket(), "small", "", func(v *object.Version) error {
		text, err := json.Marshal(map[string]any{"e": e})
		v.Meta = string(text)
		return err
	}))
	backup := s.full().Path
	s.stop()
	s.restore(backup, "")
	s.full()
}

// An import that was interrupted shows nothing, even after a restart, and its locks do not keep its space.
func TestInterruptedImport(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	for _, name := range []string{"block", "small"} {
		_, err := s.objects.SetLock(ctx, s.bucket(), name, "", false, func(l *object.Lock) {
			*l = object.Lock{Mode: object.Compliance, Until: time.Now().Add(time.Hour), Hold: object.HoldOn}
		})
		must(t, err)
	}
	versions := func() int {
		r, err := s.objects.Check(ctx, func(int64) bool { return true })
		must(t, err)
		return r.Objects - r.DamagedObjects
	}
	must(t, ExtractItem(ctx, s.dir, s.full().Path, RestoreOptions{Bucket: "b"}, func(tmp, _ string) error {
		from, err := object.Inspect(ctx, filepath.Join(tmp, objectsDir), nil)
		must(t, err)
		defer from.Close()
		// The name is taken during the copy, so the import stops just before its last commit.
		err = s.objects.ImportBucket(ctx, object.BucketImport{From: from, Source: from.Buckets("")[0], Name: "copy",
			Check: func(*object.Version) error { s.objects.CreateBucket(ctx, "copy", "other", nil, nil); return nil }})
		if cloud.FaultCode(err) != "BucketAlreadyExists" {
			t.Errorf("import: %v", err)
		}
		return nil
	}))
	s.stop()
	s.start()
	if buckets, n := s.objects.Buckets(""), versions(); len(buckets) != 2 || buckets[1].Owner != "other" || n != 6 {
		t.Errorf("there are %d versions and the buckets %v", n, buckets)
	}
	must(t, s.objects.DiscardImport(ctx))
	if n := versions(); n != 3 {
		t.Errorf("%d versions are left, want 3", n)
	}
	s.check()
}

func TestOlderVersionReturnsWithoutItsACL(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	const public = `{"p":"public-read"}`
	for _, name := range []string{"block", "small"} {
		must(t, s.objects.SetMeta(ctx, s.bucket(), name, "", func(v *object.Version) error { v.Meta = public; return nil }))
	}
	backup := s.full().Path
	s.put("block", noise(6, 200_000))
	s.stop()
	must(t, os.RemoveAll(filepath.Join(s.dir, objectsDir, object.BlobsDir)))
	s.restore(backup, "")
	s.start()
	for name, want := range map[string]string{"small": public, "block": "{}"} {
		must(t, s.objects.SetMeta(ctx, s.bucket(), name, "", func(v *object.Version) error {
			if v.Meta != want {
				t.Errorf("%s has the metadata %s, want %s", name, v.Meta, want)
			}
			return nil
		}))
	}
}
