package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// MakeDir makes the directory path, and those above it that are missing. Path
// then has this mode, whatever the umask is and though it was there before.
func MakeDir(path string, mode fs.FileMode) error {
	err := os.Mkdir(path, mode)
	if errors.Is(err, fs.ErrNotExist) {
		if err = MakeDir(filepath.Dir(path), mode); err == nil {
			err = os.Mkdir(path, mode)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	fi, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case !fi.IsDir():
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.ENOTDIR}
	case fi.Mode().Perm() == mode:
		return nil
	}
	return os.Chmod(path, mode)
}

// Restrict takes from the regular files in dir all rights but those in most:
// earlier versions of eucad left some open to every user of the host.
func Restrict(dir string, most fs.FileMode) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, f := range files {
		fi, err := f.Info()
		if err != nil || !fi.Mode().IsRegular() || fi.Mode().Perm()&^most == 0 {
			continue // or it went meanwhile
		}
		errs = append(errs, os.Chmod(filepath.Join(dir, f.Name()), fi.Mode().Perm()&most))
	}
	return errors.Join(errs...)
}
