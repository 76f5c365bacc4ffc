package platform

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// SetLock and GetLock are F_OFD_SETLK and F_OFD_GETLK of sys/fcntl.h, which package unix lacks.
	SetLock, GetLock = 90, 92

	// BootClock runs during sleep, unlike the clock of the same name on Linux.
	BootClock = unix.CLOCK_MONOTONIC_RAW
)

// DisableCoreDumps also applies to child processes.
func DisableCoreDumps() error { return unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}) }

// Memory returns the size of the host's memory in bytes.
func Memory() (uint64, error) { return unix.SysctlUint64("hw.memsize") }

// RenameNew renames a file unless the new name exists. It returns EINVAL if the file system cannot do that.
func RenameNew(from, to string) error {
	err := unix.RenamexNp(from, to, unix.RENAME_EXCL)
	if err == unix.ENOTSUP {
		return unix.EINVAL
	}
	return err
}

// Birth returns a file's inode and creation time.
func Birth(path string) (inode uint64, created unix.Timespec, err error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, created, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return st.Ino, st.Btim, nil
}

// SyncData flushes the drive's cache too, which fsync does not do here.
func SyncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if err == unix.ENOTSUP { // on a file server; os.File.Sync does the same
		return unix.Fsync(fd)
	}
	return err
}

// SyncFileSystem fails, because sync(2) does not wait here. Only eucad restore needs it.
func SyncFileSystem(*os.File) error { return errors.ErrUnsupported }

// HintWriteback has no equivalent.
func HintWriteback(*os.File, int64, int64) {}

// HintSequential has no equivalent.
func HintSequential(*os.File, int64, int64) {}

// HintSendBuffer has no equivalent.
func HintSendBuffer(int, int) {}

// Accept takes a connection from a non-blocking listener. Child processes do not inherit it.
func Accept(listener int) (int, unix.Sockaddr, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, from, err := unix.Accept(listener)
	if err == nil {
		unix.CloseOnExec(fd)
	}
	return fd, from, err
}

// PeerHangup needs two calls, because POLLHUP here includes a peer that has only stopped sending.
func PeerHangup(fd int) Hangup {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	unix.Poll(fds, 0)
	if fds[0].Revents&(unix.POLLHUP|unix.POLLERR) == 0 {
		return 0
	}
	if _, err := unix.Getpeername(fd); err != nil {
		return Closed
	}
	return HalfClosed
}

// SinceLastData fails, because the kernel does not report it. A request then counts as arrived when it is read.
func SinceLastData(int) (time.Duration, error) { return 0, errors.ErrUnsupported }

// Unacknowledged returns the number of bytes in a TCP socket's send queue.
func Unacknowledged(fd int) (int, error) {
	return unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NWRITE)
}

// SetAckTimeout counts whole seconds.
func SetAckTimeout(fd int, d time.Duration) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, max(1, int(d.Seconds())))
}

// Allocate fails. Only a real cloud's databases have reserves.
func Allocate(int, int64, int64) error { return errors.ErrUnsupported }

// PunchHole fails, as Allocate does.
func PunchHole(int, int64, int64) error { return errors.ErrUnsupported }
