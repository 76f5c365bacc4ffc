package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/store/base/file"
)

// spareWorkDir is workDir in o.SpareDir, for a front end whose own disk is full. Other clouds may use it too.
func (out *Result) spareWorkDir(ctx context.Context, dir string, o Options, s scope, prefix string) (string, error) {
	owner, err := file.Identity(dir)
	if err != nil {
		return "", err
	}
	out.Notes = append(out.Notes, "the disk of "+dir+" lacks space, so temporary files were written to "+o.SpareDir)
	return workDir(ctx, s(dir), o.Database, o.SpareDir, prefix+shortHash(owner)+"-")
}

// sweepPlaintext removes the unencrypted work directories that killed runs of earlier releases left in a target.
func sweepPlaintext(dir, to string) error {
	owner, err := file.Identity(dir)
	if err != nil || strings.HasPrefix(to, scheme) {
		return err
	}
	return errors.Join(sweep(to, tempPrefix+shortHash(owner)+"-"), sweep(to, fullPrefix+shortHash(owner)+"-"))
}

// makeRecordsInSpareDir backs up to o.To without leaving a backup in Dir.
func makeRecordsInSpareDir(ctx context.Context, dir string, o Options, now time.Time) (out Result, err error) {
	backups, key, err := prepare(dir)
	if err != nil {
		return out, err
	}
	lock, err := lockBackups(backups)
	if err != nil {
		return out, err
	}
	defer lock.Close()
	tmp, err := out.spareWorkDir(ctx, dir, o, records, tempPrefix)
	if err != nil {
		return out, err
	}
	defer os.RemoveAll(tmp)
	f, err := sealRecords(ctx, dir, o.Database, key, tmp)
	if err != nil {
		return out, err
	}
	defer f.Close()
	path := filepath.Join(tmp, nameAt(now))
	if err := os.Rename(f.Name(), path); err != nil {
		return out, err
	}
	out.Path, err = CopyTo(ctx, path, o.To)
	return out, err
}

// fullWorkDir returns the work directory of a full backup, and its catalog. On a spare disk that is a copy, so the
// next backup does not know the packs that this one adds.
func (out *Result) fullWorkDir(ctx context.Context, dir, backups string, o Options) (tmp, catalog string, err error) {
	catalog = filepath.Join(backups, catalogFile)
	tmp, err = workDir(ctx, Databases(dir), o.Database, backups, fullPrefix)
	if !errors.Is(err, errNoSpace) || o.SpareDir == "" {
		return tmp, catalog, err
	}
	if tmp, err = out.spareWorkDir(ctx, dir, o, Databases, fullPrefix); err != nil {
		return "", "", err
	}
	for _, name := range []string{catalog, catalog + "-wal"} {
		if err := copyInto(tmp, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", "", errors.Join(err, os.RemoveAll(tmp))
		}
	}
	return tmp, filepath.Join(tmp, catalogFile), nil
}
