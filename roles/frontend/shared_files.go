package frontend

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"eucad/roles/frontend/flowlog"
	"eucad/roles/loop"
	"eucad/store/base/clock"
	"eucad/store/object"
)

// With a database, any front end may lead next, so images, audit files and flow logs go to the object
// store. A front end on SQLite brings them back after a migration or a restore.

const (
	// uploadEvery limits how much of the audit trail and of flow logs is only on the leader's disk.
	uploadEvery = time.Minute

	// lastUploadTime limits how long an unreachable S3 backend can delay a handover.
	lastUploadTime = 5 * time.Second
)

// shareFiles returns when the object store has all images that are in use, and its external backend,
// if any, has all blobs. It works on both engines, and can be repeated.
func (f *FrontEnd) shareFiles(ctx context.Context) error {
	if err := f.objects.Store.MoveBlobs(ctx); err != nil {
		return fmt.Errorf("move objects to the --objects bucket: %w", err)
	}
	return f.uploadImages(ctx)
}

// fetchFiles returns when this host's directory has all images and audit files.
func (f *FrontEnd) fetchFiles(ctx context.Context) error {
	return errors.Join(f.downloadImages(ctx), f.calls.trail.Download(ctx))
}

// uploadImages uploads the images in use that only the directory has.
func (f *FrontEnd) uploadImages(ctx context.Context) error {
	stored, err := f.images.stored.List(ctx)
	if err != nil {
		return err
	}
	files, err := os.ReadDir(f.images.dir)
	for _, file := range files {
		hash, ok := object.ImageHash(file.Name())
		if _, has := stored[hash]; has || !ok {
			continue
		}
		keep, failed := f.keepsImage(ctx, hash)
		if keep && (failed == nil || errors.Is(failed, errBackupRuns)) {
			failed = f.images.stored.Put(ctx, filepath.Join(f.images.dir, file.Name()), nil)
		}
		if failed != nil && !errors.Is(failed, fs.ErrNotExist) { // it may have been collected
			err = errors.Join(err, fmt.Errorf("copy the image file %s to the object store: %w", file.Name(), failed))
		}
	}
	return err
}

// downloadImages downloads the images that the directory lacks.
func (f *FrontEnd) downloadImages(ctx context.Context) error {
	stored, err := f.images.stored.List(ctx)
	for hash, image := range stored {
		failed := f.images.fetch(ctx, hash)
		if _, ok := f.images.cached(hash); failed == nil && !ok {
			if _, still, _ := f.images.stored.Find(ctx, hash); still {
				failed = fmt.Errorf("the image file %s is damaged in the object store; import it again", image.File)
			}
		}
		err = errors.Join(err, failed)
	}
	return err
}

// syncImages puts the images where this engine keeps them, once after each start.
func (f *FrontEnd) syncImages(ctx context.Context) error {
	if f.opt.Term != nil {
		return f.untilDone(ctx, "the upload of images", f.uploadImages)
	}
	return f.untilDone(ctx, "the download of images", f.downloadImages)
}

// syncTrail completes the audit trail after a start, and then keeps the object store's copy current.
func (f *FrontEnd) syncTrail(ctx context.Context) error {
	c := f.calls
	if !c.archived {
		return nil
	}
	reconstruct := func(ctx context.Context) (err error) {
		if c.unchecked != nil {
			if err = c.trail.Mend(ctx, c.unchecked); err == nil {
				c.unchecked = nil
			}
		}
		return err
	}
	if f.opt.Term == nil {
		return f.untilDone(ctx, "the download of the audit trail", func(ctx context.Context) error {
			return errors.Join(c.trail.Drain(ctx), reconstruct(ctx))
		})
	}
	return loop.New(clock.System, f.db.Troubles(), "audit upload", uploadEvery, func(ctx context.Context) error {
		return errors.Join(reconstruct(ctx), c.trail.Upload(ctx))
	}).Run(ctx)
}

// untilDone repeats do until it succeeds or ctx ends, and reports its failures to the operator.
func (f *FrontEnd) untilDone(ctx context.Context, what string, do func(context.Context) error) error {
	for {
		err := do(ctx)
		if ctx.Err() != nil {
			return nil
		}
		f.db.Troubles().Note(what, err, "check the disk and the external S3 backend; eucad retries every minute")
		if err == nil || !clock.Sleep(ctx, clock.System, uploadEvery) {
			return nil
		}
	}
}

// flowLogInterval returns how often flow logs are delivered. With a database, short files go straight
// to their buckets: a second copy of an unfinished file could be delivered twice after a takeover.
func (f *FrontEnd) flowLogInterval() time.Duration {
	if f.opt.Term != nil {
		return uploadEvery
	}
	return flowlog.FinishEvery
}

// deliverLastLogs delivers the S3 access logs at a stop, and hands the end of the audit trail and of flow
// logs to the next leader.
func (f *FrontEnd) deliverLastLogs(ctx context.Context) {
	if f.opt.Term != nil {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, lastUploadTime)
		defer cancel()
	}
	if err := f.objects.DeliverLogs(ctx); err != nil { // first, because they are only in memory
		slog.Warn("the last S3 access log records were not delivered", "err", err)
	}
	if f.opt.Term == nil || f.opt.Term.Context().Err() != nil {
		return
	}
	if err := errors.Join(f.calls.trail.Upload(ctx), f.FlowLogs.Finish(ctx)); err != nil {
		slog.Warn("the last audit events or flow log records stay on this host until it leads again", "err", err)
	}
}
