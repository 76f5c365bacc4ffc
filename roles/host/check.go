package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/database"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/pools"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/content"
	"eucad/store/backup/identity"
	"eucad/store/base/marker"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
	s3 "eucad/store/object/remote"
	"eucad/store/schema"
)

// Check examines the databases of the front end on this host, which may run.
func Check(ctx context.Context, c config.Config) (out []admin.Finding, err error) {
	db, err := database.Find(c)
	if err != nil {
		return nil, err
	}
	problems, err := backup.CheckAll(ctx, c.Dir, db)
	if err == nil && len(problems) == 0 {
		out = append(out, admin.Finding{OK: true, What: "the database is consistent: pages, secrets, rows and references"})
	}
	for _, p := range problems {
		out = append(out, admin.Finding{What: p.Text, Fix: p.Fix})
	}
	return out, err
}

// inspect calls fn with a directory that has the current databases of the front end as SQLite files.
func inspect(ctx context.Context, c config.Config, fn func(dir string) error) error {
	db, err := database.Find(c)
	if err != nil {
		return err
	}
	return backup.Inspect(ctx, c.Dir, db, fn)
}

// CheckContent compares the records of the front end on this host with the stored content; deep
// also reads all of it. A running eucad does the work, because it reaches the volume servers and
// has the credentials of an external S3 backend. Otherwise the directory is read directly.
func CheckContent(ctx context.Context, c config.Config, deep bool) []admin.Finding {
	var found []admin.Finding
	conn, err := net.Dial("unix", filepath.Join(c.Dir, "eucad.sock"))
	if err == nil {
		conn.Close()
		err = admin.NewClient(c.Dir).Call(ctx, "GET", "/content?deep="+strconv.FormatBool(deep), &found)
	} else {
		err = inspect(ctx, c, func(dir string) (err error) {
			found, err = checkStopped(ctx, c, dir, deep)
			return err
		})
	}
	if err != nil {
		return []admin.Finding{{Skipped: errors.Is(err, errors.ErrUnsupported),
			What: "could not check the content of volumes, snapshots, images and objects: " + err.Error()}}
	}
	return found
}

// doctorContent is the part of the doctor's findings that is about content. It is empty on a host
// without a front end.
func doctorContent(ctx context.Context, c config.Config) []admin.Finding {
	if !database.HasFrontEnd(c.Dir) {
		return nil
	}
	found := CheckContent(ctx, c, false)
	if ctx.Err() != nil {
		return []admin.Finding{{Skipped: true, What: "the content check takes longer than doctor waits", Fix: "eucad check"}}
	}
	return slices.DeleteFunc(found, func(f admin.Finding) bool { return f.Note }) // doctor lists orphans itself
}

// checkStopped checks a front end whose databases are in dir, without changing it.
func checkStopped(ctx context.Context, c config.Config, dir string, deep bool) (_ []admin.Finding, err error) {
	err = store.Inspect(ctx, filepath.Join(dir, frontend.StoreFile), func(rx store.Rx) error {
		return identity.FrontEnd{Dir: c.Dir, IndexDir: dir}.Verify(ctx, rx)
	})
	if err != nil {
		return pools.StorageFindings(err)
	}
	var external object.Blobs
	if c.Objects != "" {
		if external, err = s3.Open(c.Objects, os.Getenv); err != nil {
			return nil, fmt.Errorf("--objects: %w", err)
		}
	}
	objects, err := object.Inspect(ctx, filepath.Join(dir, "objects"), external)
	switch {
	case err == nil:
		defer objects.Close()
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	read := schema.Inspector(filepath.Join(dir, frontend.StoreFile))
	checker := &content.Checker{Read: read, Objects: objects, ImageDir: filepath.Join(c.Dir, "images"),
		Pools: stoppedPools{c, read}}
	return disks.CheckContent(ctx, checker, deep)
}

// stoppedPools reach the volume directory of this host while no volume server runs on it.
type stoppedPools struct {
	c    config.Config
	read func(context.Context, func(store.Rx) error) error
}

var errStopped = content.Skip("eucad is not running; start it and check again")

// List implements content.Pools.
func (p stoppedPools) List(ctx context.Context, zone string) ([]block.Info, error) {
	var k cloud.Cluster
	var set ec2.PoolSet
	err := p.read(ctx, func(rx store.Rx) (err error) {
		if set, err = ec2.PoolsOf(ctx, rx, zone); err == nil {
			k, _, err = ec2.Clusters.Find(ctx, rx, zone)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	name, _ := os.ReadFile(filepath.Join(p.c.Dir, "name")) // without it, this host heads no zone
	if server := k.Pool().First(); server == "" || server != strings.TrimSpace(string(name)) ||
		strings.HasPrefix(p.c.Volumes, "rbd:") || set.Several() {
		return nil, errStopped
	}
	dir := cmp.Or(p.c.Volumes, filepath.Join(p.c.Dir, "volumes"))
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && p.c.Volumes == "" {
		return nil, content.Skip(dir + " does not exist; name the volume directory with --volumes, or start eucad")
	}
	id, err1 := marker.Read(dir)
	all, err2 := block.List(dir)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	pool := identity.Pool(zone, block.Listing{ID: id, Volumes: all})
	return all, p.read(ctx, func(rx store.Rx) error { return pool.Verify(ctx, rx) })
}

// Verify implements content.Pools.
func (stoppedPools) Verify(context.Context, string, string, int64) (int64, error) {
	return 0, errStopped
}
