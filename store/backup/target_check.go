package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"eucad/store/base/file"
	"eucad/store/object"
)

// CheckTarget returns an error if o.To is mistyped or unmounted, or a bucket of the cloud in dir itself. The access key
// identifies the cloud under any of its addresses.
func CheckTarget(ctx context.Context, dir string, o Options) error {
	if o.SpareDir != "" {
		if _, err := os.Stat(o.SpareDir); err != nil {
			return fmt.Errorf("--work-dir: %w; mount or create it", err)
		}
	}
	if !strings.HasPrefix(o.To, scheme) {
		return checkDirTarget(o)
	}
	if err := Settled(dir); err != nil {
		return err
	}
	own, err := hasAccessKey(ctx, dir, o.Database, targetEnv("AWS_ACCESS_KEY_ID"))
	if own {
		return fmt.Errorf("%s is in this cloud itself, so the backup would be lost with it; set AWS_ENDPOINT_URL_S3, "+
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for another S3 service", o.To)
	}
	return err
}

func checkDirTarget(o Options) error {
	if strings.Contains(o.To, "://") || strings.HasPrefix(strings.ToLower(o.To), "s3:") {
		return fmt.Errorf("%q is neither a directory nor s3://BUCKET/PREFIX", o.To) // it would become a local directory
	}
	if _, err := os.Stat(filepath.Dir(filepath.Clean(o.To))); err != nil {
		return fmt.Errorf("the parent of the target %s must exist: %w; correct the path, or mount or create it", o.To, err)
	}
	if o.SpareDir != "" && within(o.SpareDir, o.To) {
		return errors.New("--work-dir cannot be in the target, because its files are not encrypted")
	}
	return nil
}

// within reports whether path is the existing directory dir, or is below it.
func within(path, dir string) bool {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	path, _ = filepath.Abs(path) // without a working directory, path is unusable
	for !sameFile(path, dir) {
		if path == filepath.Dir(path) {
			return false
		}
		path = filepath.Dir(path)
	}
	return true
}

func sameFileSystem(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}

// protect keeps the backup that was just written to a target usable after the loss of dir, and notes what only the
// operator can do about that.
func (out *Result) protect(dir, to string) {
	if sameFileSystem(dir, to) {
		out.Notes = append(out.Notes, to+" is on the same file system as the cloud, and would be lost with its disk")
	}
	if !within(spareKeyDir(dir), to) { // the key must not travel with the backups
		if _, err := KeepSpareKey(dir); err != nil {
			out.Notes = append(out.Notes, err.Error())
		}
	}
	if !KeyCopyConfirmed(dir) {
		out.Notes = append(out.Notes, "only this host has the key that decrypts the backup; "+KeyAdvice)
	}
}

// checkRoom returns an error if a directory target cannot take the content that it lacks. total is the size of all.
func (p *packer) checkRoom(files []content, index *object.Index, total int64) error {
	target, isDir := p.repo.target.(dirTarget)
	if !isDir {
		return nil
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(string(target), &disk); err != nil || total <= file.Room(disk) {
		return err
	}
	var needs int64
	err := eachContent(files, index, func(c *content) error {
		for s := range c.segments {
			if have, err := p.catalog.has(s); err != nil {
				return err
			} else if !have {
				needs += s.size
			}
		}
		return nil
	})
	if err != nil || needs <= file.Room(disk) {
		return err
	}
	return fmt.Errorf("it needs %d MiB, and has %d beyond the disk's reserve: %w", (needs+1<<20-1)>>20,
		file.Room(disk)>>20, syscall.ENOSPC)
}
