package database

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/store/backup"
	"eucad/store/object"
	"eucad/store/schema"
)

// MigrateStopped moves the cloud in dir to PostgreSQL while no front end runs. The caller holds the directory's lock.
func MigrateStopped(ctx context.Context, dir string, to admin.DatabaseTarget) (report admin.DatabaseReport, err error) {
	c := config.Config{Dir: dir}
	if err := Prepare(ctx, &c); err != nil {
		return report, err
	}
	switch {
	case c.Database != "" && to.URL == "":
		return report, errors.New("start eucad first: only a running front end can fetch the images and audit files")
	case c.Database == "" && !hasStore(dir):
		return report, fmt.Errorf("there is no front end in %s; specify its state directory with --dir", dir)
	case c.Database != "" || to.URL == "":
		return report, AlreadyThere(c.Database)
	}
	m, err := ToPostgres(ctx, dir, to)
	if err != nil {
		return report, err
	}
	if err := upgradeStopped(ctx, dir); err != nil {
		return report, err
	}
	if report, err = m.Copy(ctx); err != nil {
		return report, err
	}
	if err := m.Commit(ctx); err != nil {
		return report, err
	}
	return report, finish(ctx, dir)
}

// AlreadyThere returns the error for a migration to the engine that the cloud uses. url is "" for SQLite.
func AlreadyThere(url string) error {
	if url == "" {
		return errors.New("the cloud is already in SQLite")
	}
	return fmt.Errorf("the cloud is already in PostgreSQL, at %s; to reach another database, migrate to sqlite first", url)
}

// upgradeStopped does what a start would do to both files, and checks the versions of the hosts.
func upgradeStopped(ctx context.Context, dir string) error {
	files := backup.Databases(dir)
	db, err := schema.Open(files.Store)
	if err != nil {
		return err
	}
	name, _ := os.ReadFile(filepath.Join(dir, "name")) // a simulated cloud has none
	err = CheckHosts(ctx, db, strings.TrimSpace(string(name)), config.Version)
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	index, err := object.OpenIndex(files.Index)
	if err != nil {
		return fmt.Errorf("%w; start eucad once, or restore a backup", err)
	}
	_, err = index.IsCopy() // a copied directory must not become the original
	return errors.Join(err, index.Close())
}
