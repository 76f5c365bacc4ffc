package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/base/file"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// ItemPrefix begins the name of the directory in Dir into which ExtractItem unpacks.
const ItemPrefix = ".item-"

// ExtractItem unpacks the databases of a full backup, with the content of only o.Bucket, o.Volume or o.Item, and calls
// fn with the temporary directory that has them. For a volume, fn also gets its newest snapshot. The front end in dir
// may be running.
func ExtractItem(ctx context.Context, dir, at string, o RestoreOptions, fn func(tmp, snapshot string) error) error {
	var snapshot string
	choose := func(tmp string, index *object.Index) (_ []string, err error) {
		if o.Item.Noun == "" {
			snapshot, err = selectItem(ctx, tmp, index, o)
			return nil, err
		}
		plan, err := item.Read(ctx, filepath.Join(tmp, StoreFile), tmp, o.Item)
		if err != nil {
			return nil, err
		}
		return plan.Content.Images, index.Select(plan.Content)
	}
	err := extractPart(ctx, dir, at, o, choose, func(tmp string) error { return fn(tmp, snapshot) })
	return explainFullRestore(err, dir)
}

// A chooser reduces the index of the backup in tmp to what is needed, and returns the hashes of the needed image files.
type chooser func(tmp string, index *object.Index) (images []string, err error)

// extractPart unpacks the databases of a full backup and the chosen content, and calls fn with their directory.
func extractPart(ctx context.Context, dir, at string, o RestoreOptions, choose chooser, fn func(string) error) error {
	key, err := findKey(dir, o.KeyFile)
	if err != nil {
		return err
	}
	backups := filepath.Join(dir, Dir)
	if err := os.MkdirAll(backups, 0o700); err != nil {
		return err
	}
	lock, err := file.Lock(ctx, filepath.Join(backups, "item.lock"), func() {
		o.Progress.start("waiting for another restore", 0)
	})
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := sweep(backups, ItemPrefix); err != nil {
		return err
	}
	tmp := filepath.Join(backups, ItemPrefix+rand.Text())
	defer os.RemoveAll(tmp)
	o.Progress.start("reading the store and the object index", 0)
	files := Databases
	if o.Bucket != "" || o.Volume != "" {
		files = records
	}
	m, err := extractOwnFull(ctx, dir, at, key, tmp, files)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", at, err)
	}
	index, err := object.OpenIndex(Databases(tmp).Index)
	if err != nil {
		return err
	}
	u := &unpacker{manifest: &manifest{Packs: m.Packs}, index: index, dir: tmp, progress: o.Progress,
		spaceAdvice: "that is a temporary copy, and the object store then needs as much again"}
	var images []string
	if err = index.PrepareRestore(true); err == nil {
		images, err = choose(tmp, index)
	}
	if err == nil {
		u.manifest.Files = slices.DeleteFunc(m.Files, func(c content) bool { return !slices.Contains(images, c.sha256()) })
		u.repo, err = openRepository(placeOf(at), key)
	}
	if err == nil && !o.DryRun {
		err = u.run(ctx, o.Partial)
	}
	if err := errors.Join(err, index.Close()); err != nil {
		return err
	}
	if !o.DryRun {
		o.Progress.start("copying the data into the cloud", 0)
	}
	return fn(tmp)
}

// extractOwnFull is extract for a full backup of the cloud in dir. It migrates the store.
func extractOwnFull(ctx context.Context, dir, at string, key age.Identity, tmp string, files scope) (*manifest, error) {
	r, err := Open(ctx, at)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	l, err := extract(r, key, tmp, files)
	if err != nil {
		return nil, err
	}
	switch other, err := isOtherCloud(dir, tmp); {
	case err != nil:
		return nil, err
	case l.manifest == nil:
		return nil, errors.New("it holds no data, because it has only records; use a full backup")
	case other:
		return nil, errors.New("it is of another cloud")
	}
	return l.manifest, sound(ctx, filepath.Join(tmp, StoreFile))
}

// selectItem reduces the index in tmp to what o names.
func selectItem(ctx context.Context, tmp string, index *object.Index, o RestoreOptions) (snapshot string, err error) {
	if o.Bucket != "" {
		found, err := index.SelectBucket(o.Bucket)
		if err == nil && !found {
			err = fmt.Errorf("the backup has no bucket %q", o.Bucket)
		}
		return "", err
	}
	var newest cloud.Snapshot
	err = store.Inspect(ctx, filepath.Join(tmp, StoreFile), func(rx store.Rx) error {
		id, err := rx.FindInBackup(ctx, ec2.Volumes, "volume", o.Volume)
		if err != nil {
			return err
		}
		v, _, err1 := ec2.Volumes.Find(ctx, rx, id)
		all, err2 := item.NewestSnapshots(ctx, rx)
		if newest, err = all[id], cmp.Or(err1, err2); err == nil && newest.ID == "" && v.Recycled != nil {
			return fmt.Errorf("%s was already deleted; see eucad recycle-bin list, or use an earlier backup", v.ID)
		}
		return err
	})
	if err != nil || newest.ID == "" {
		return "", cmp.Or(err, fmt.Errorf("the backup has no snapshot of %s; use a full backup", o.Volume))
	}
	return newest.ID, index.Select(object.Selection{Disks: []string{newest.ID}})
}
