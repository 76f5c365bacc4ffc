package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/database"
	"eucad/store/backup"
	s3 "eucad/store/object/remote"
)

// Backup backs up the front end on this host, which may be running. If the backup was
// written but lacks something, it returns both a result and an error.
func Backup(ctx context.Context, c config.Config, o backup.Options) (backup.Result, error) {
	db, err := database.Find(c)
	if err != nil {
		return backup.Result{}, err
	}
	if err := backup.CheckTarget(ctx, c.Dir, db, o.To); err != nil {
		return backup.Result{}, err
	}
	if !o.All {
		path, err := backup.Make(ctx, c.Dir, db, time.Now())
		if err == nil && o.To != "" {
			path, err = backup.CopyTo(ctx, path, o.To)
		}
		if err != nil {
			return backup.Result{}, err
		}
		return backup.Result{Path: path}, nil
	}
	blobs, err := externalBlobs(c)
	if err != nil {
		return backup.Result{}, err
	}
	var unprotected error
	var snapshots admin.SnapshotReport
	if o.SnapshotVolumes {
		snapshots, err = admin.NewClient(c.Dir).SnapshotVolumes(ctx, func(done, total int64) {
			if o.Progress != nil {
				o.Progress("snapshotting volumes", done, total)
			}
		})
		if err != nil {
			return backup.Result{}, fmt.Errorf("--snapshot-volumes: %w", err)
		}
		if len(snapshots.Failures) > 0 {
			unprotected = fmt.Errorf("the backup has no current snapshot of these volumes:\n  %s",
				strings.Join(snapshots.Failures, "\n  "))
		}
	}
	o.Database = db
	result, err := backup.MakeFull(ctx, c.Dir, o, blobs, time.Now())
	result.Notes = snapshots.Notes
	return result, errors.Join(err, unprotected)
}

// externalBlobs returns the way to the blobs in the front end's external S3 backend, should
// it have one. A running front end has the credentials, which leaves the environment free
// for those of the backup's target.
func externalBlobs(c config.Config) (backup.BlobReader, error) {
	if conn, err := net.Dial("unix", filepath.Join(c.Dir, "eucad.sock")); err == nil {
		conn.Close()
		return admin.NewClient(c.Dir).ReadBlob, nil
	}
	if c.Objects == "" {
		return nil, nil
	}
	b, err := s3.Open(c.Objects, os.Getenv)
	if err != nil {
		return nil, fmt.Errorf("--objects: %w", err)
	}
	return b.Read, nil
}
