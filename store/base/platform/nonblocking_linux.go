//go:build !race

package platform

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The calls in this file cannot block, so they bypass Go's scheduler. In a process that was idle, an ordinary system
// call wakes the runtime's monitor thread, which then polls every 20 µs. That is a tenth of a short API call. Until
// an ordinary call, a collection or the next timer wakes that thread, no goroutine is preempted.

// Uptime reads BootClock.
func Uptime() time.Duration {
	var t unix.Timespec
	unix.RawSyscall(unix.SYS_CLOCK_GETTIME, BootClock, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

// ReadNow is read(2) for a descriptor in non-blocking mode.
func ReadNow(fd int, b []byte) (int, error) { return transfer(unix.SYS_READ, fd, b) }

// WriteNow is write(2) for a descriptor in non-blocking mode.
func WriteNow(fd int, b []byte) (int, error) { return transfer(unix.SYS_WRITE, fd, b) }

func transfer(call uintptr, fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}

// TryLock is fcntl(2) with F_SETLK, for a file on a local disk.
func TryLock(fd int, lock *unix.Flock_t) error {
	_, _, errno := unix.RawSyscall(unix.SYS_FCNTL, uintptr(fd), unix.F_SETLK, uintptr(unsafe.Pointer(lock)))
	if errno != 0 {
		return errno
	}
	return nil
}
