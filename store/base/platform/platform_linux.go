package platform

import (
	"io/fs"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// SetLock and GetLock are fcntl's commands for locks that belong to an open file, not to a process.
	SetLock, GetLock = unix.F_OFD_SETLK, unix.F_OFD_GETLK

	// BootClock cannot be set, and runs while the host is suspended.
	BootClock = unix.CLOCK_BOOTTIME
)

// DisableCoreDumps keeps this process's memory out of core files.
func DisableCoreDumps() error { return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }

// Memory returns the size of the host's memory in bytes.
func Memory() (uint64, error) {
	var host unix.Sysinfo_t
	err := unix.Sysinfo(&host)
	return host.Totalram * uint64(host.Unit), err
}

// RenameNew renames a file unless the new name exists. It returns EINVAL if the file system cannot do that.
func RenameNew(from, to string) error {
	return unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
}

// Birth returns a file's inode and creation time. The time is zero if the file system does not record it.
func Birth(path string) (inode uint64, created unix.Timespec, err error) {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &st); err != nil {
		return 0, created, &fs.PathError{Op: "statx", Path: path, Err: err}
	}
	if st.Mask&unix.STATX_BTIME != 0 {
		created = unix.Timespec{Sec: st.Btime.Sec, Nsec: int64(st.Btime.Nsec)}
	}
	return st.Ino, created, nil
}

// SyncData makes a file's content and size durable.
func SyncData(fd int) error { return unix.Fdatasync(fd) }

// SyncFileSystem makes everything durable that was written to the file system of f.
func SyncFileSystem(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// HintWriteback asks the kernel to start writing a range to the disk.
func HintWriteback(f *os.File, off, n int64) {
	_ = unix.SyncFileRange(int(f.Fd()), off, n, unix.SYNC_FILE_RANGE_WRITE)
}

// HintSequential asks the kernel to double its read-ahead.
func HintSequential(f *os.File, off, n int64) {
	_ = unix.Fadvise(int(f.Fd()), off, n, unix.FADV_SEQUENTIAL)
}

// HintSendBuffer asks for a send buffer beyond the system's limit.
func HintSendBuffer(fd, n int) { _ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, n) }

// Accept takes a connection from a non-blocking listener. Child processes do not inherit it.
func Accept(listener int) (int, unix.Sockaddr, error) {
	return unix.Accept4(listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
}

// PeerHangup also sees a close behind data that has not been read. It returns 0 for an open connection.
func PeerHangup(fd int) Hangup {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	var now unix.Timespec // a signal interrupts it only if there is no event
	unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&fds[0])), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	switch events := fds[0].Revents; {
	case events&(unix.POLLHUP|unix.POLLERR) != 0:
		return Closed
	case events != 0:
		return HalfClosed
	}
	return 0
}

// SinceLastData returns the time since a TCP socket last received data.
func SinceLastData(fd int) (time.Duration, error) {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0, err
	}
	return time.Duration(info.Last_data_recv) * time.Millisecond, nil
}

// Unacknowledged returns the number of bytes in a TCP socket's send queue.
func Unacknowledged(fd int) (int, error) { return unix.IoctlGetInt(fd, unix.SIOCOUTQ) }

// SetAckTimeout makes a TCP connection fail when data stays unacknowledged for d.
func SetAckTimeout(fd int, d time.Duration) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// Allocate gives a file disk space for a range, and extends it if need be.
func Allocate(fd int, off, n int64) error { return unix.Fallocate(fd, 0, off, n) }

// PunchHole frees the disk space of a range, which then reads as zeros.
func PunchHole(fd int, off, n int64) error {
	return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
}
