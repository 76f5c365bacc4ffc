package identity

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

const (
	indexKey = "index"
	mountFix = "mount the right disk, or restore a backup with eucad restore"
)

func (f FrontEnd) index(p *object.Probe) Storage {
	s := Storage{key: indexKey, id: p.ID, accept: Objects, fix: mountFix,
		what: "the object index " + filepath.Join(f.Dir, Objects, object.IndexFile)}
	if f.Term != nil {
		s.what = "the object index in " + f.Term.Database().String()
		s.fix = "load all schemas of the database, or restore a backup with eucad restore"
	}
	s.census = func(ctx context.Context, rx store.Rx) (census, error) {
		recorded, err1 := s.recorded(ctx, rx)
		had, err2 := f.hadIndex(ctx, rx)
		snapshots, err3 := ec2.Snapshots.All(ctx, rx)
		hasBlocks := slices.ContainsFunc(snapshots, func(s cloud.Snapshot) bool {
			return s.State == cloud.SnapshotCompleted && s.Hash == ""
		})
		// The store has no record of buckets, so without snapshots an empty index may be the right one.
		return census{expected: had || recorded != "", occupied: p.Occupied,
			present: had && recorded == "" && p.Exists && (p.Occupied || !hasBlocks)}, cmp.Or(err1, err2, err3)
	}
	return s
}

// hadIndex reports whether a release with an object index has served this store. Unlike the first release, those
// create a directory for flow logs when they start, and a usage ledger within an hour.
func (f FrontEnd) hadIndex(ctx context.Context, rx store.Rx) (bool, error) {
	if isNew, err := store.Accounts.None(ctx, rx); isNew || err != nil {
		return false, err
	}
	ledger, err := rx.UsageLedgerSize(ctx)
	_, absent := os.Stat(filepath.Join(f.Dir, "flow-logs"))
	return ledger > 0 || absent == nil, err
}

func (f FrontEnd) blobs(id string, p *object.Probe) Storage {
	dir := f.blobDir()
	return Storage{key: "blobs", id: id, what: "the object directory " + dir, accept: Objects, fix: mountFix,
		census: func(context.Context, store.Rx) (census, error) {
			names, err := p.SampleFiles()
			c := countFiles(names, func(name string) bool {
				_, err := os.Stat(filepath.Join(dir, name))
				return err == nil
			})
			c.occupied = c.present || object.HasFiles(dir)
			return c, err
		}}
}

func (f FrontEnd) images(id string) Storage {
	dir := f.imageDir()
	return Storage{key: Images, id: id, what: "the image directory " + dir, accept: Images, fix: mountFix,
		census: func(ctx context.Context, rx store.Rx) (census, error) {
			entries, err := os.ReadDir(dir)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return census{}, err
			}
			has := map[string]bool{}
			for _, e := range entries {
				if hash, ok := object.ImageHash(e.Name()); ok {
					has[hash] = true
				}
			}
			hashes, err := imageHashes(ctx, rx)
			c := countFiles(hashes, func(hash string) bool { return has[hash] })
			c.occupied = len(has) > 0
			return c, err
		}}
}

// imageHashes returns the image files that images, snapshots and volumes need.
func imageHashes(ctx context.Context, rx store.Rx) (hashes []string, _ error) {
	images, err1 := ec2.Images.All(ctx, rx)
	for _, m := range images {
		hashes = append(hashes, m.Hash)
	}
	snapshots, err2 := ec2.Snapshots.All(ctx, rx)
	for _, s := range snapshots {
		hashes = append(hashes, s.Hash)
	}
	volumes, err3 := ec2.Volumes.All(ctx, rx)
	for _, v := range volumes {
		hashes = append(hashes, v.Hash)
	}
	hashes = slices.DeleteFunc(hashes, func(hash string) bool { _, ok := object.ImageHash(hash); return !ok })
	return hashes, cmp.Or(err1, err2, err3)
}

// countFiles is the census of files that never change.
func countFiles(expected []string, has func(string) bool) census {
	found := 0
	for _, name := range expected {
		if has(name) {
			found++
		}
	}
	return census{expected: len(expected) > 0, present: found > 0, identical: found > 0 && found == len(expected)}
}
