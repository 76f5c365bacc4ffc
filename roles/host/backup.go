package host

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/backups"
	"eucad/roles/frontend/database"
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
	o.Database = db
	if err := backup.CheckTarget(ctx, c.Dir, o); err != nil {
		return backup.Result{}, err
	}
	if o.RecordsOnly {
		return backup.MakeRecords(ctx, c.Dir, o, time.Now())
	}
	blobs, err := externalBlobs(c)
	if err != nil {
		return backup.Result{}, err
	}
	return backups.BackUpFully(ctx, c.Dir, o, admin.NewClient(c.Dir), blobs)
}

// doctorBackup reports the last full backup, if a front end answers in dir. Doctor reports one that does not.
func doctorBackup(ctx context.Context, dir string) []admin.Finding {
	var last admin.LastBackup
	if admin.NewClient(dir).Call(ctx, "GET", "/last-backup", &last) != nil {
		return nil
	}
	f := last.Finding()
	if f.OK && !last.Overdue && filepath.IsAbs(last.Path) && !existsWithin(last.Path, 10*time.Second) {
		f.Note, f.What = true, f.What+", but this host cannot find that file"
		f.Fix = "unless it is on another host or a removable disk, " + last.Advice()
	}
	return []admin.Finding{f}
}

// existsWithin has a timeout, because stat hangs while an NFS server is down.
func existsWithin(path string, timeout time.Duration) bool {
	result := make(chan error, 1)
	go func() {
		_, err := os.Stat(path)
		result <- err
	}()
	select {
	case err := <-result:
		return err == nil
	case <-time.After(timeout):
		return false
	}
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
