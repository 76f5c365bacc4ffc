package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"eucad/store/base/file"
	"eucad/store/base/lazy"
)

// tempPrefix begins the names of what is not whole yet.
const tempPrefix = ".new-"

var hashName = lazy.Regexp(`^[0-9a-f]{64}$`)

// sweep makes the directory if it must, and removes from it what an earlier
// process did not finish. QEMU's user may search it.
func sweep(dir string) error {
	if err := errors.Join(file.MakeDir(dir, 0o711), file.Restrict(dir, 0o640)); err != nil {
		return err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), tempPrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, f.Name())))
		}
	}
	return err
}

// publish gives f, which is whole, its final name, so that it is found there
// whole after a crash too. It is closed to others until a driver lets its
// hypervisor read it.
func publish(f *os.File, path string) error {
	if err := f.Chmod(0o600); err != nil {
		return err
	}
	return file.Publish(f, path)
}

// diskFull says what would mend err.
func diskFull(dir string, err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("the file system of %s is full: free some space there: %w", dir, err)
	}
	return err
}
