package worker

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"eucad/store/base/platform"
)

// The limits of one worker.
const (
	maxMemory  = 512 << 20
	maxCPUs    = 2
	maxThreads = 128
	maxFiles   = 1 << 17
)

// firstUID plus its process ID is a worker's user and group, so that no two share one. Neither Debian nor systemd
// (UIDS-GIDS) assigns this range.
const firstUID = 0x7000_0000

// confine limits this process, makes its working directory its root, and gives up root's user and capabilities. After
// chroot, the kernel also refuses it user namespaces.
func confine() error {
	// These two help operators, and containers may refuse them.
	_ = os.WriteFile("/proc/self/comm", []byte("eucad-balancer"), 0)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("500"), 0) // a worker comes back, unlike a guest

	self, err := procfs.Self()
	if err != nil {
		return err
	}
	status, err := self.NewStatus()
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(maxMemory * 3 / 4)
	id := firstUID + os.Getpid()
	err = errors.Join(
		setLimit(unix.RLIMIT_NOFILE, maxFiles), setLimit(unix.RLIMIT_NPROC, maxThreads),
		setLimit(unix.RLIMIT_DATA, status.VmData+2*maxMemory), // for hosts without cgroups; it counts freed pages too
		unix.Chroot("."), syscall.Setgroups(nil), syscall.Setgid(id), syscall.Setuid(id), platform.DisableCoreDumps())
	if err != nil {
		return fmt.Errorf("drop privileges to user %d: %w", id, err)
	}
	return nil
}

// setLimit settles for the inherited hard limit if it may not raise that.
func setLimit(resource int, n uint64) error {
	limit := unix.Rlimit{Cur: n, Max: n}
	err := unix.Setrlimit(resource, &limit)
	if err == unix.EPERM && unix.Getrlimit(resource, &limit) == nil {
		return unix.Setrlimit(resource, &unix.Rlimit{Cur: limit.Max, Max: limit.Max})
	}
	return err
}
