// Package spill keeps a host's saved state current while its disk is full or broken.
//
// Workers and networks outlive eucad, so a restart from an outdated file would roll them back. What the disk refuses
// therefore goes to /run, which lasts as long as they do. Such a copy is named after the version of the file that it
// supersedes, so it is void once anybody replaces or removes that file.
package spill

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store/base/file"
)

const root = "/run/eucad-unsaved"

// Write is file.Write, but Read returns b even after an error, if the file exists and /run has room.
func Write(path string, b []byte) error {
	err := file.Write(path, b)
	if err == nil {
		removeCopies(path)
		return nil
	}
	if failed := writeCopy(path, b); failed != nil {
		return fmt.Errorf("%w; a restart of eucad would lose the change too: %v", err, failed)
	}
	return err
}

func writeCopy(path string, b []byte) error {
	name, err := copyOf(path)
	if err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(dirOf(path), 0o700), file.CheckRoom(root, int64(len(b)))); err != nil {
		return err
	}
	return file.Write(name, b)
}

// Read returns the latest content of path.
func Read(path string) ([]byte, error) {
	if name, err := copyOf(path); err == nil {
		if b, err := os.ReadFile(name); err == nil {
			return b, nil
		}
	}
	return os.ReadFile(path)
}

// RemoveAll deletes all copies on this host.
func RemoveAll() error { return os.RemoveAll(root) }

// removeCopies ignores errors, because a void copy does no harm.
func removeCopies(path string) {
	os.RemoveAll(dirOf(path))
	os.Remove(root) // unless other files have copies
}

func dirOf(path string) string { return fmt.Sprintf("%s/%.16x", root, sha256.Sum256([]byte(path))) }

func copyOf(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	return filepath.Join(dirOf(path), fmt.Sprint(info.ModTime().UnixNano(), "-", info.Size())), nil
}
