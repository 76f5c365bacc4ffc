package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// LockWait is for the end of an eucad that was killed: the kernel takes its files from it one by one.
const LockWait = time.Second

// ErrLocked says that a state directory is in use.
var ErrLocked = errors.New("another eucad is running")

// LockStateDir makes this process the only eucad that works in dir, until the file
// that it returns is closed or the process ends. A second one would write to the
// store before it finds that the first one's addresses are taken, and the first
// one's nodes would miss changes.
func LockStateDir(ctx context.Context, dir string) (*os.File, error) {
	_, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = MakeDir(dir, 0o711) // QEMU's user has to search it
	}
	var f *os.File
	if err == nil {
		soon, cancel := context.WithTimeout(ctx, LockWait)
		defer cancel()
		f, err = Lock(soon, filepath.Join(dir, "eucad.lock"), func() {})
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: eucad keeps its state in %s; run it with sudo, or choose another --dir", err, dir)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%w in %s; stop it first, or choose another --dir", ErrLocked, dir)
	}
	return f, err
}
