package disks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/storage"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/marker"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// CollectEvery is how often unused image contents are looked for, and the age
// a file must have: an import keeps the file before it writes the row.
const CollectEvery = time.Hour

// ErrBackupRuns ends a collection, because the backup may still need an unused image.
var ErrBackupRuns = errors.New("a backup is running")

// ImageCollector returns CollectImages as a pass that waits while deletions are paused. It repeats after a backup,
// because backups also come at a start and hourly, and could meet every pass.
func (d *Disks) ImageCollector() func(context.Context) error {
	pass := deletion.Gated(d.DB, func(ctx context.Context) error { return d.DB.Sweep(ctx, d.CollectImages) })
	return func(ctx context.Context) error {
		for {
			if err := pass(ctx); !errors.Is(err, ErrBackupRuns) {
				return err
			}
			for held := true; held; held = d.S3.Store.Held() {
				if !clock.Sleep(ctx, clock.System, time.Second) {
					return ctx.Err()
				}
			}
		}
	}
}

// CollectImages deletes the contents that no image, snapshot or volume needs
// any more.
func (d *Disks) CollectImages(ctx context.Context) error {
	then := time.Now().Add(-CollectEvery)
	dir := filepath.Join(d.Config.Dir, "images")
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		info, err := file.Info()
		if err != nil || !info.Mode().IsRegular() || info.ModTime().After(then) || file.Name() == marker.Name {
			continue
		}
		hash, _, _ := strings.Cut(file.Name(), ".")
		keep, err := d.keepsImage(ctx, hash)
		if err != nil {
			return err
		}
		if !keep {
			if err := d.Pools.VerifyStorage(ctx); err != nil {
				return err
			}
			slog.Info("removing an unused image file", "hash", hash)
			crash.Before("remove", file.Name())
			if err := errors.Join(os.Remove(filepath.Join(dir, file.Name())), d.Contents.forget(hash)); err != nil {
				return fmt.Errorf("remove an image file: %w", err)
			}
		}
	}
	return d.CollectStoredImages(ctx, then)
}

// CollectStoredImages deletes the unused contents that were put into the object store before then.
func (d *Disks) CollectStoredImages(ctx context.Context, then time.Time) error {
	all, err := d.Images.stored.List(ctx)
	if err != nil {
		return err
	}
	for hash, image := range all {
		if image.Stored.After(then) {
			continue
		}
		keep, err := d.keepsImage(ctx, hash)
		if err == nil && !keep {
			slog.Info("removing an unused image from the object store", "hash", hash)
			err = d.Images.stored.Delete(ctx, image)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keepsImage reports whether the content of an image must stay.
func (d *Disks) keepsImage(ctx context.Context, hash string) (bool, error) {
	if used, err := d.imageRecorded(ctx, hash); err != nil || used {
		return true, err
	}
	// A restored store may not know every guest and volume.
	if d.IsBase != nil && d.IsBase(hash) || d.serversNeed(ctx, hash) {
		return true, nil
	}
	if d.S3.Store.Held() {
		return true, ErrBackupRuns
	}
	return false, nil
}

// imageRecorded reports whether the store needs the content of an image.
func (d *Disks) imageRecorded(ctx context.Context, hash string) (used bool, err error) {
	err = d.DB.Read(ctx, func(rx store.Rx) (err error) {
		if used, err = ec2.CopyRepairDue(ctx, rx); err != nil || used { // it may be the source of an empty copy
			return err
		}
		used, err = ec2.HashUsed(ctx, rx, hash)
		return err
	})
	return used, err
}

// serversNeed reports whether a volume may be based on an image file, though a restored store does
// not know that volume. A server that does not answer may have one.
func (d *Disks) serversNeed(ctx context.Context, hash string) bool {
	ctx, cancel := context.WithTimeout(ctx, pools.CallTime)
	defer cancel()
	for _, zone := range d.Zones.Clusters() {
		kept := false
		s, err := d.Pools.Server(ctx, zone)
		if err == nil {
			kept, err = s.Keeps(ctx, hash)
		}
		if kept || err != nil && !errors.Is(err, storage.ErrNoHead) {
			return true
		}
	}
	return false
}
