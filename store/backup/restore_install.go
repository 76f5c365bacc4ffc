package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// Finish finishes the restore that was decided in dir, if there is one.
func Finish(dir string) error {
	all, err := begunBy(dir, ready)
	if err != nil {
		return err
	}
	for _, from := range all {
		old := replaced + strings.TrimPrefix(filepath.Base(from), ready)
		if err := install(dir, from, filepath.Join(dir, old)); err != nil {
			return fmt.Errorf("finish the restore in %s: %w", from, err)
		}
	}
	return nil
}

// install moves what is in from to dir, and what was there to old.
func install(dir, from, old string) error {
	for _, m := range moves(dir, from, old) {
		if err := m.do(); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(from), file.SyncDir(dir))
}

// A rename moves a file to another directory.
type rename struct{ from, to string }

// moves returns what has yet to be moved, in order, and so what is left to do of
// what a process began that died. The log of the store that was there goes before
// it: beside another one it would spoil that.
func moves(dir, from, old string) (out []rename) {
	for _, name := range append(members(), KeyFile, poolMarkerFile, SettingsDir) {
		if !there(filepath.Join(from, name)) { // it is in its place, or was not in the backup
			continue
		}
		away := []string{name}
		if isDatabase(name) {
			away = []string{name + "-wal", name + "-shm", name}
		}
		for _, a := range away {
			if there(filepath.Join(dir, a)) {
				out = append(out, rename{filepath.Join(dir, a), filepath.Join(old, a)})
			}
		}
		out = append(out, rename{filepath.Join(from, name), filepath.Join(dir, name)})
	}
	return out
}

func (m rename) do() error {
	if err := os.MkdirAll(filepath.Dir(m.to), 0o711); err != nil {
		return err
	}
	crash.Before("restore", m.to)
	var err error
	if there(m.to) { // an interrupted move between file systems has copied it already
		err = os.Remove(m.from)
	} else if err = os.Rename(m.from, m.to); errors.Is(err, syscall.EXDEV) {
		err = m.copy()
	}
	if err != nil {
		return err
	}
	crash.After("restore", m.to)
	return errors.Join(file.SyncDir(filepath.Dir(m.to)), file.SyncDir(filepath.Dir(m.from)))
}

// copy moves the file to another file system. The folder objects may be a mount point.
func (m rename) copy() error {
	in, err := os.Open(m.from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := putFile(context.Background(), dirTarget(filepath.Dir(m.to)), filepath.Base(m.to), in); err != nil {
		return err
	}
	return os.Remove(m.from)
}
