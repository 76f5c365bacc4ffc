// Package datakey finds data that the cloud stores but cannot decrypt. Checksums cover only ciphertext, so checks,
// backups and restores all ask this package to unwrap the key of every volume, snapshot, parameter and object.
package datakey

import (
	"context"
	"errors"
	"fmt"
	"path"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
	"eucad/store/object"
	"eucad/store/schema"
)

// A Failure is a resource that cannot be decrypted.
type Failure struct {
	Kind    string // volume, snapshot, object, upload, or the noun of a module
	ID      string
	Err     error
	Deleted bool   // its KMS key was deleted on purpose
	KeyID   string // of an object's or upload's KMS key
}

// A Reader reads the store.
type Reader = func(context.Context, func(store.Rx) error) error

// Objects are an object.Store or an object.Index.
type Objects interface {
	EachEncrypted(context.Context, func([]object.Encrypted) error) error
}

// CheckRecords reports the volumes, snapshots and modules' values that cannot be decrypted. They are restored together
// with their KMS keys, so a key that is absent was deleted.
func CheckRecords(ctx context.Context, read Reader, report func(Failure)) error {
	return read(ctx, func(rx store.Rx) error {
		disk := func(kind, id string, k cloud.DiskKey) {
			switch _, err := ec2.UnwrapDiskKey(ctx, rx, k); {
			case cloud.FaultCode(err) == ec2.KMSKeyDeleted:
				report(Failure{Kind: kind, ID: id, Deleted: true,
					Err: fmt.Errorf("the KMS key %s %w", path.Base(k.KMSKey), kms.ErrDeleted)})
			case err != nil:
				report(Failure{Kind: kind, ID: id, Err: err})
			}
		}
		volumes, err1 := ec2.Volumes.All(ctx, rx)
		for _, v := range volumes {
			if v.Encrypted && v.State != cloud.VolumeDeleting {
				disk("volume", v.ID, v.DiskKey())
			}
		}
		snapshots, err2 := ec2.Snapshots.All(ctx, rx)
		for _, s := range snapshots {
			if s.Encrypted() {
				disk("snapshot", s.ID, s.DiskKey())
			}
		}
		err := errors.Join(err1, err2)
		for _, m := range schema.Encrypting() {
			err = errors.Join(err, m.Encrypted.EachUndecryptable(ctx, rx, func(name string, deleted bool, err error) {
				report(Failure{Kind: m.Encrypted.Noun, ID: name, Err: err, Deleted: deleted})
			}))
		}
		return err
	})
}

// CheckObjects reports the objects and uploads that cannot be decrypted. It reads the store after each page of
// objects, so it finds the keys of objects that are written meanwhile.
func CheckObjects(ctx context.Context, read Reader, objects Objects, report func(Failure)) error {
	return objects.EachEncrypted(ctx, func(page []object.Encrypted) error {
		return read(ctx, func(rx store.Rx) error {
			for _, o := range page {
				err := CheckObject(ctx, rx, o.Encryption)
				if err == nil {
					continue
				}
				f := Failure{Kind: "object", ID: o.Name, Err: err, Deleted: errors.Is(err, kms.ErrDeleted)}
				if o.Upload {
					f.Kind = "upload"
				} else if o.ID != "" {
					f.ID += " (version " + o.ID + ")"
				}
				if o.KMS != nil {
					f.KeyID = path.Base(o.KMS.ARN)
				}
				report(f)
			}
			return ctx.Err()
		})
	})
}

// CheckObject unwraps the data key of an object, unless only its customer can.
func CheckObject(ctx context.Context, rx store.Rx, e *object.Encryption) error {
	switch {
	case e.Customer:
		return nil
	case e.KMS != nil:
		return kms.Check(ctx, rx, e.Key, e.KMS.Context)
	}
	_, err := e.Unseal(rx)
	return err
}

// InactiveKeys describes the KMS keys that are disabled or pending deletion. Their data is intact, and passes the
// checks above, but no client can read it.
func InactiveKeys(ctx context.Context, read Reader) (out []string, err error) {
	err = read(ctx, func(rx store.Rx) error {
		keys, err := kms.Inactive(ctx, rx)
		for _, k := range keys {
			state := "disabled"
			if k.State == kms.PendingDeletion {
				state = "pending deletion"
			}
			out = append(out, fmt.Sprintf("the KMS key %s of account %s is %s", k.ID, k.AccountID, state))
		}
		return err
	})
	return out, err
}
