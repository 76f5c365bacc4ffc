// Package recovery restores one resource or account into a running cloud.
//
// The command has the backup's key and its target's credentials, so it unpacks the item into a temporary directory
// (backup.ExtractItem). The leading front end copies it from there for its former owner, without decrypting it. It
// appears only when it is complete, and nothing that exists changes.
//
// A bucket or a volume becomes a new one, so its original may still exist. Any other item must be gone, and returns
// under its former ID, as its module's store.RevivalPolicy says (item.go).
package recovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/cloud"
	"eucad/store/module/kms"
	"eucad/store/object"
	"eucad/store/traffic"
)

// A Restorer restores items on a front end. All its fields are required.
type Restorer struct {
	DB      *store.DB
	Objects *object.Store
	Dir     string // the front end's state directory
	Zones   func() []string

	BucketSettings  func(from *object.Bucket, name string) (map[string]string, error)
	RevivedSettings func(*object.Bucket) map[string]string // of a bucket that returns with its account

	Databases    []*traffic.DB
	AddImageFile func(ctx context.Context, path string) error
	Suspended    func(context.Context) error // makes a new suspension take effect

	mu sync.Mutex // one import at a time
}

// A source is an unpacked backup.
type source struct {
	dir, storeFile string
	objects        *object.Store
}

// Clean frees the space of a restore during which the front end stopped.
func (r *Restorer) Clean(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.discard(ctx)
	return nil
}

func (r *Restorer) discard(ctx context.Context) {
	if err := r.Objects.DiscardImport(ctx); ctx.Err() == nil {
		r.DB.Troubles().Note("the data of an unfinished restore", err, "eucad frees it at its next start")
	}
}

// Restore restores one item.
func (r *Restorer) Restore(ctx context.Context, in admin.ItemRestore) (out admin.Outcome, err error) {
	if b, err := r.Objects.Bucket(cmp.Or(in.As, in.Bucket)); err == nil {
		return out, refuse("The bucket %s exists; choose another name with --as.", b.Name)
	}
	if in.Dir == "" {
		return out, nil
	}
	if !strings.HasPrefix(in.Dir, backup.ItemPrefix) || filepath.Base(in.Dir) != in.Dir {
		return out, refuse("%q is not an unpacked backup.", cloud.Clip(in.Dir))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	files := backup.Databases(filepath.Join(r.Dir, backup.Dir, in.Dir))
	objects, err := object.Inspect(ctx, filepath.Dir(files.Index), nil)
	if errors.Is(err, fs.ErrNotExist) {
		return out, refuse("Run this command on the leading front end; eucad frontend list shows it.")
	}
	if err != nil {
		return out, err
	}
	defer objects.Close()
	if err := r.Objects.DiscardImport(ctx); err != nil {
		return out, err
	}
	defer r.discard(context.WithoutCancel(ctx))
	switch from := (source{files.TrafficDir, files.Store, objects}); {
	case in.Deleted:
		out.Lines, err = r.deleted(ctx, from, in)
	case in.Noun != "":
		out.Lines, err = r.item(ctx, from, in)
	case in.Bucket != "":
		out.Lines, err = r.bucket(ctx, from, in, nil)
	default:
		out.Lines, err = r.volume(ctx, from, in)
	}
	return out, err
}

// prepare confirms that an owner exists, and takes lost KMS keys, by ID, from the backup. It returns lines to print.
func (r *Restorer) prepare(ctx context.Context, from source, owner string, lost map[string]bool) ([]string, error) {
	keys, err := kms.ReadSource(store.ReplacedFile(from.storeFile))
	if err != nil {
		return nil, err
	}
	keys.Outdated = true
	var merged kms.Merged
	err = r.DB.Write(ctx, func(tx store.Tx) (err error) {
		if err = checkOwner(ctx, tx, owner); err == nil {
			merged, err = kms.Merge(ctx, tx, keys.Select(func(k kms.Key) bool { return lost[k.ID] }))
		}
		return err
	})
	var lines []string
	for _, arn := range merged.Added {
		lines = append(lines, "Restored the lost KMS key "+arn+"; if it is customer managed, its owner must enable it.")
	}
	return lines, err
}

// checkOwner accepts an account that is not being deleted, and "" for the cloud.
func checkOwner(ctx context.Context, r store.Reader, owner string) error {
	a, found, err := store.Accounts.Find(ctx, r, owner)
	if err == nil && owner != "" && (!found || a.State != cloud.AccountActive) {
		err = refuse("The owner, account %s, no longer exists. Restore it with --account %[1]s.", owner)
	}
	return err
}

// checkTenant confirms that a tenant who asks for volumes owns them, and may have as many more.
func checkTenant(ctx context.Context, rx store.Rx, tenant string, volumes ...cloud.Volume) error {
	if tenant == "" {
		return nil
	}
	if a, _, err := store.Accounts.Find(ctx, rx, tenant); err != nil || a.Suspended {
		return cmp.Or(err, refuse("The account is suspended."))
	}
	more := map[string]int64{}
	for _, v := range volumes {
		if v.AccountID != tenant {
			return cloud.NotFound(v.ID)
		}
		quota := cloud.StorageQuota(v.Type)
		more[quota] += v.SizeGiB
		if err := rx.Allow(ctx, tenant, quota, more[quota]); err != nil {
			return err
		}
	}
	return nil
}

func refuse(format string, args ...any) error { return cloud.Faultf("IncorrectState", format, args...) }
