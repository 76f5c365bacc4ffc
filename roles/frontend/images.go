package frontend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/roles/frontend/storage"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/marker"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// collectEvery is how often unused image contents are looked for, and the age
// a file must have: an import keeps the file before it writes the row.
const collectEvery = time.Hour

// errBackupRuns ends a collection, because the backup may still need an unused image.
var errBackupRuns = errors.New("a backup is running")

// imageCollector returns collectImages as a pass that waits while deletions are paused. It repeats after a backup,
// because backups also come at a start and hourly, and could meet every pass.
func (f *FrontEnd) imageCollector() func(context.Context) error {
	pass := deletion.Gated(f.db, func(ctx context.Context) error { return f.db.Sweep(ctx, f.collectImages) })
	return func(ctx context.Context) error {
		for {
			if err := pass(ctx); !errors.Is(err, errBackupRuns) {
				return err
			}
			for held := true; held; held = f.objects.Store.Held() {
				if !clock.Sleep(ctx, clock.System, time.Second) {
					return ctx.Err()
				}
			}
		}
	}
}

// collectImages deletes the contents that no image, snapshot or volume needs
// any more.
func (f *FrontEnd) collectImages(ctx context.Context) error {
	then := time.Now().Add(-collectEvery)
	dir := filepath.Join(f.cfg.Dir, "images")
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
		keep, err := f.keepsImage(ctx, hash)
		if err != nil {
			return err
		}
		if !keep {
			if err := f.verifyStorage(ctx); err != nil {
				return err
			}
			slog.Info("removing an unused image file", "hash", hash)
			crash.Before("remove", file.Name())
			if err := errors.Join(os.Remove(filepath.Join(dir, file.Name())), f.objects.contents.forget(hash)); err != nil {
				return fmt.Errorf("remove an image file: %w", err)
			}
		}
	}
	return f.collectStoredImages(ctx, then)
}

// collectStoredImages deletes the unused contents that were put into the object store before then.
func (f *FrontEnd) collectStoredImages(ctx context.Context, then time.Time) error {
	all, err := f.images.stored.List(ctx)
	if err != nil {
		return err
	}
	for hash, image := range all {
		if image.Stored.After(then) {
			continue
		}
		keep, err := f.keepsImage(ctx, hash)
		if err == nil && !keep {
			slog.Info("removing an unused image from the object store", "hash", hash)
			err = f.images.stored.Delete(ctx, image)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keepsImage reports whether the content of an image must stay.
func (f *FrontEnd) keepsImage(ctx context.Context, hash string) (bool, error) {
	if used, err := f.imageRecorded(ctx, hash); err != nil || used {
		return true, err
	}
	// A restored store may not know every guest and volume.
	if f.opt.IsBase != nil && f.opt.IsBase(hash) || f.serversNeed(ctx, hash) {
		return true, nil
	}
	if f.objects.Store.Held() {
		return true, errBackupRuns
	}
	return false, nil
}

// imageRecorded reports whether the store needs the content of an image.
func (f *FrontEnd) imageRecorded(ctx context.Context, hash string) (used bool, err error) {
	err = f.db.Read(ctx, func(rx store.Rx) (err error) {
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
func (f *FrontEnd) serversNeed(ctx context.Context, hash string) bool {
	ctx, cancel := context.WithTimeout(ctx, poolTime)
	defer cancel()
	for _, zone := range f.clusters() {
		kept := false
		s, err := f.volumes(ctx, zone)
		if err == nil {
			kept, err = s.Keeps(ctx, hash)
		}
		if kept || err != nil && !errors.Is(err, storage.ErrNoHead) {
			return true
		}
	}
	return false
}
