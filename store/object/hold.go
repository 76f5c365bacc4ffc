package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/clock"
	"eucad/store/base/platform"
)

// A backup runs in its own process and holds deletions with a shared lock on holdFile.
// The kernel releases the lock if that process dies.
//
// Code that deletes content first removes the record that names it, then tests the lock,
// then deletes. A backup that takes the lock after the test copies records that no longer
// name the content, so the deleter never has to take the lock itself.
const (
	holdFile = "backup.lock"
	holdPoll = 200 * time.Millisecond
)

// createHoldFile makes the file the store's own. It could not read one that root has created.
func createHoldFile(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, holdFile), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// Hold stops the store in dir, in any process, from deleting content until the result is closed.
func Hold(dir string) (io.Closer, error) {
	f, err := os.OpenFile(filepath.Join(dir, holdFile), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(f.Fd(), platform.SetLock, &unix.Flock_t{Type: unix.F_RDLCK}); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", f.Name(), err), f.Close())
	}
	return f, nil
}

// Held reports whether a backup may be running, so that content must not be deleted yet.
func (s *Store) Held() bool {
	held, err := s.held()
	return held || err != nil
}

func (s *Store) held() (bool, error) {
	if s.term != nil {
		if held, err := s.heldShared(); held || err != nil {
			return held, err
		}
	}
	f, err := os.Open(filepath.Join(s.dir, holdFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if err := unix.FcntlFlock(f.Fd(), platform.GetLock, &lock); err != nil {
		return false, fmt.Errorf("test the lock of %s: %w", f.Name(), err)
	}
	return lock.Type != unix.F_UNLCK, nil
}

// awaitBackups returns when no backup holds deletions.
func (s *Store) awaitBackups(ctx context.Context) error {
	for {
		if held, err := s.held(); !held {
			return err
		}
		if !clock.Sleep(ctx, clock.System, holdPoll) {
			return ctx.Err()
		}
	}
}
