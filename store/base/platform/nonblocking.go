//go:build !linux || race

package platform

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// These are ordinary system calls. The race detector needs them, because it orders a read after a write.

// Uptime reads BootClock.
func Uptime() time.Duration {
	var t unix.Timespec
	unix.ClockGettime(BootClock, &t)
	return time.Duration(t.Nano())
}

// ReadNow is read(2) for a descriptor in non-blocking mode.
func ReadNow(fd int, b []byte) (int, error) { return syscall.Read(fd, b) }

// WriteNow is write(2) for a descriptor in non-blocking mode.
func WriteNow(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }

// TryLock is fcntl(2) with F_SETLK, for a file on a local disk.
func TryLock(fd int, lock *unix.Flock_t) error {
	return unix.FcntlFlock(uintptr(fd), unix.F_SETLK, lock)
}
