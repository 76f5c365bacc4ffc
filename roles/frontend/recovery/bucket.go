package recovery

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup/datakey"
	"eucad/store/object"
)

// bucket leaves out the versions that skip accepts, unless it is nil.
func (r *Restorer) bucket(
	ctx context.Context, from source, in admin.ItemRestore, skip func(*object.Version) bool,
) (lines []string, err error) {
	b, err := from.objects.Bucket(in.Bucket)
	if err != nil {
		return nil, err
	}
	job := object.BucketImport{From: from.objects, Source: b, Name: cmp.Or(in.As, b.Name), Skip: skip}
	if job.Settings, err = r.BucketSettings(b, job.Name); err != nil {
		return nil, err
	}
	if in.DryRun {
		return []string{fmt.Sprintf("Would restore the bucket %s as %s for account %s.", b.Name, job.Name, b.Owner)},
			r.DB.Read(ctx, func(rx store.Rx) error { return checkOwner(ctx, rx, b.Owner) })
	}
	lost := map[string]bool{}
	err = datakey.CheckObjects(ctx, r.DB.Read, from.objects, func(f datakey.Failure) { lost[f.KeyID] = !f.Deleted })
	if err != nil {
		return nil, err
	}
	if lines, err = r.prepare(ctx, from, b.Owner, lost); err != nil {
		return nil, err
	}
	job.Check = func(v *object.Version) error {
		e := object.EncryptionOf(v.Meta)
		if e == nil || len(lost) == 0 {
			return nil
		}
		return r.DB.Read(ctx, func(rx store.Rx) error { return datakey.CheckObject(ctx, rx, e) })
	}
	missing, err := r.importBucket(ctx, job, in.Partial)
	if err != nil {
		return nil, err
	}
	lines = append(lines, missing...)
	return append(lines, fmt.Sprintf("Restored the bucket %s as %s for account %s.", b.Name, job.Name, b.Owner),
		"Only that account's root user has access, until it replaces or deletes the bucket policy."), nil
}

// importBucket returns a line for each unreadable version that partial lets it leave out.
func (r *Restorer) importBucket(ctx context.Context, job object.BucketImport, partial bool) (lines []string, _ error) {
	var mu sync.Mutex
	var omitted int
	job.Damaged = func(v *object.Version, why error) error {
		if !partial {
			return refuse("The object %s (version %s) is unreadable: %v. Use --partial to restore the rest.", v.Name, v.ID, why)
		}
		mu.Lock()
		defer mu.Unlock()
		if omitted++; omitted <= object.NamedObjectsMax {
			lines = append(lines, fmt.Sprintf("MISSING: %s (version %s): %v.", v.Name, v.ID, why))
		}
		return nil
	}
	if err := r.Objects.ImportBucket(ctx, job); err != nil {
		return nil, err
	}
	if omitted > object.NamedObjectsMax {
		lines = append(lines, fmt.Sprintf("MISSING: %d versions in total.", omitted))
	}
	return lines, nil
}
