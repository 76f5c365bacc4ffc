package disks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/roles/frontend/gate"
	"eucad/roles/loop"
	"eucad/store/base/clock"
	"eucad/store/object"
)

// With a database, any front end may lead next, so images, audit files and flow logs go to the object
// store. A front end on SQLite brings them back after a migration or a restore.

// ShareFiles returns when the object store has all images that are in use, and its external backend,
// if any, has all blobs. It works on both engines, and can be repeated.
func (d *Disks) ShareFiles(ctx context.Context) error {
	if err := d.S3.Store.MoveBlobs(ctx); err != nil {
		return fmt.Errorf("move objects to the --objects bucket: %w", err)
	}
	return d.uploadImages(ctx)
}

// FetchFiles returns when this host's directory has all images and audit files.
func (d *Disks) FetchFiles(ctx context.Context) error {
	return errors.Join(d.downloadImages(ctx), d.Gate.Trail.Download(ctx))
}

// uploadImages uploads the images in use that only the directory has.
func (d *Disks) uploadImages(ctx context.Context) error {
	stored, err := d.Images.stored.List(ctx)
	if err != nil {
		return err
	}
	files, err := os.ReadDir(d.Images.dir)
	for _, file := range files {
		hash, ok := object.ImageHash(file.Name())
		if _, has := stored[hash]; has || !ok {
			continue
		}
		keep, failed := d.keepsImage(ctx, hash)
		if keep && (failed == nil || errors.Is(failed, ErrBackupRuns)) {
			failed = d.Images.stored.Put(ctx, filepath.Join(d.Images.dir, file.Name()), nil)
		}
		if failed != nil && !errors.Is(failed, fs.ErrNotExist) { // it may have been collected
			err = errors.Join(err, fmt.Errorf("copy the image file %s to the object store: %w", file.Name(), failed))
		}
	}
	return err
}

// downloadImages downloads the images that the directory lacks.
func (d *Disks) downloadImages(ctx context.Context) error {
	stored, err := d.Images.stored.List(ctx)
	for hash, image := range stored {
		failed := d.Images.fetch(ctx, hash)
		if _, ok := d.Images.cached(hash); failed == nil && !ok {
			if _, still, _ := d.Images.stored.Find(ctx, hash); still {
				failed = fmt.Errorf("the image file %s is damaged in the object store; import it again", image.File)
			}
		}
		err = errors.Join(err, failed)
	}
	return err
}

// syncImages puts the images where this engine keeps them, once after each start.
func (d *Disks) syncImages(ctx context.Context) error {
	if d.Term != nil {
		return d.untilDone(ctx, "the upload of images", d.uploadImages)
	}
	return d.untilDone(ctx, "the download of images", d.downloadImages)
}

// syncTrail completes the audit trail after a start, and then keeps the object store's copy current.
func (d *Disks) syncTrail(ctx context.Context) error {
	c := d.Gate
	if !c.Archived {
		return nil
	}
	if d.Term == nil {
		return d.untilDone(ctx, "the download of the audit trail", func(ctx context.Context) error {
			return errors.Join(c.Trail.Drain(ctx), c.Reconstruct(ctx))
		})
	}
	return loop.New(clock.System, d.DB.Troubles(), "audit upload", gate.UploadEvery, func(ctx context.Context) error {
		return errors.Join(c.Reconstruct(ctx), c.Trail.Upload(ctx))
	}).Run(ctx)
}

// untilDone repeats do until it succeeds or ctx ends, and reports its failures to the operator.
func (d *Disks) untilDone(ctx context.Context, what string, do func(context.Context) error) error {
	for {
		err := do(ctx)
		if ctx.Err() != nil {
			return nil
		}
		d.DB.Troubles().Note(what, err, "check the disk and the external S3 backend; eucad retries every minute")
		if err == nil || !clock.Sleep(ctx, clock.System, gate.UploadEvery) {
			return nil
		}
	}
}
