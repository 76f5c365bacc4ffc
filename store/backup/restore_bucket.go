package backup

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/object"
)

// restrictRevived revokes the permissions of the deleted buckets that the merged index in tmp has taken from the
// backup, because their last permissions are unknown. Buckets that o.BringBack names get the backup's instead, and are
// removed from that list.
func (out *Restored) restrictRevived(own, backup *object.Index, tmp string, o *RestoreOptions) error {
	accounts, err := store.ReadReplacedRows(store.Accounts, store.ReplacedFile(filepath.Join(tmp, StoreFile)))
	if err != nil {
		return err
	}
	merged, err := object.OpenIndex(filepath.Join(tmp, indexFile))
	if err != nil {
		return err
	}
	named := func(name string) bool {
		return slices.ContainsFunc(o.BringBack, func(given string) bool { return strings.EqualFold(given, name) })
	}
	onlyBucket := map[string]bool{}
	err = merged.ReviseSettings(own, backup, func(saved *object.Bucket, deleted bool) map[string]string {
		switch onlyBucket[saved.Name] = true; {
		case named(saved.Name), named(saved.Owner), named(accounts[saved.Owner].Name):
			out.BucketsBroughtBack = append(out.BucketsBroughtBack, saved.Name)
			return saved.Settings
		case deleted:
			out.RevivedBuckets = append(out.RevivedBuckets, saved.Name)
			return o.Revived(saved)
		}
		return nil
	})
	for _, a := range accounts {
		onlyBucket[a.Name], onlyBucket[a.ID] = false, false
	}
	o.BringBack = slices.DeleteFunc(slices.Clone(o.BringBack), func(name string) bool { return onlyBucket[name] })
	return errors.Join(err, merged.Close())
}
