// Package file writes files so that they are found whole or not at all.
package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"eucad/store/base/crash"
	"eucad/store/base/platform"
)

// Write replaces the file path by b, for its owner only. Whatever dies
// meanwhile, the process or the host, the file has all of b or is as before;
// when Write has returned nil it has b.
func Write(path string, b []byte) error {
	f, err := temp(path, b)
	if err != nil {
		return err
	}
	return errors.Join(move(f.Name(), path), f.Close())
}

// Make writes b to the file path, for its owner only, unless there is one, and
// returns what the file then has: of two that start at once, both get the same.
func Make(path string, b []byte) ([]byte, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	if have, err := os.ReadFile(path); !errors.Is(err, fs.ErrNotExist) {
		return have, err
	}
	f, err := temp(path, b)
	if err != nil {
		return nil, err
	}
	if err = moveNew(f.Name(), path); err != nil {
		os.Remove(f.Name())
	}
	if errors.Is(err, fs.ErrExist) { // another one was quicker
		err = nil
	}
	if err := errors.Join(err, f.Close(), SyncDir(filepath.Dir(path))); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// moveNew renames tmp to path unless that is there. It does so in one step: what
// is made so are secrets, of which no second name may be left.
func moveNew(tmp, path string) error {
	crash.Before("name", path)
	err := platform.RenameNew(tmp, path)
	if err == syscall.EINVAL { // ZFS before 2.2 cannot (rename(2))
		if err = os.Link(tmp, path); err == nil {
			err = os.Remove(tmp)
		}
	}
	crash.After("name", path)
	return err
}

// temp leaves b on the disk in a new file beside path, for its owner only. It is
// open and locked, by which others see that its maker lives; see removeStale.
func temp(path string, b []byte) (*os.File, error) {
	for {
		if err := removeStale(path); err != nil {
			return nil, err
		}
		crash.Before("write", path)
		f, err := os.CreateTemp(filepath.Dir(path), tempName(path)+"*") // its mode is 0600
		if err != nil {
			return nil, err
		}
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		if err == nil && !linked(f) { // another one took it for stale, before it was locked
			f.Close()
			continue
		}
		if err == nil {
			_, err = f.Write(b)
		}
		if err := errors.Join(err, f.Sync()); err != nil {
			return nil, errors.Join(err, os.Remove(f.Name()), f.Close())
		}
		crash.After("write", path)
		return f, nil
	}
}

// tempName begins the names of files that are to become path.
func tempName(path string) string { return "." + filepath.Base(path) + "-" }

// removeStale removes what a process left that died while it wrote path.
func removeStale(path string) error {
	left, err := filepath.Glob(filepath.Join(quote(filepath.Dir(path)), quote(tempName(path))+"[0-9]*"))
	if err != nil {
		return fmt.Errorf("find stale temporary files of %s: %w", path, err)
	}
	for _, name := range left {
		f, err := os.Open(name)
		if err != nil {
			continue // it became path meanwhile
		}
		if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil && linked(f) {
			err = os.Remove(name)
		}
		f.Close()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// quote has a path match itself only (path/filepath, Match).
func quote(path string) string {
	var out []byte
	for _, c := range []byte(path) {
		if c == '*' || c == '?' || c == '[' || c == '\\' {
			out = append(out, '\\')
		}
		out = append(out, c)
	}
	return string(out)
}

// linked reports whether the file still has a name.
func linked(f *os.File) bool {
	fi, err := f.Stat()
	if err != nil {
		return false
	}
	st, ok := fi.Sys().(*syscall.Stat_t)
	return ok && st.Nlink > 0
}

// Publish gives f, which has all it should have and lies in the same file
// system, the name path, as Write does. It leaves f open.
func Publish(f *os.File, path string) error {
	if err := f.Sync(); err != nil {
		return err
	}
	return move(f.Name(), path)
}

// move renames tmp, which is on the disk. It removes tmp when it can't.
func move(tmp, path string) error {
	crash.Before("rename", path)
	if err := os.Rename(tmp, path); err != nil {
		os.Remove(tmp)
		return err
	}
	crash.After("rename", path)
	return SyncDir(filepath.Dir(path))
}

// SyncDir returns when the names in dir are on the disk.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
