package disk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// sandboxID is the user and group that work on strangers' files: of those that
// neither Debian (policy, 9.2) nor systemd (UIDS-GIDS) gives to anybody.
const sandboxID = 65531

// runConfined runs cmd, which takes a stranger's file in dir apart and may be
// taken over by it. It works in dir and may change files there; of all others it
// may read programs and libraries only. It has no network and few system calls.
// When the superuser starts it, it is a user of its own besides, and whatever it
// started has ended when runConfined returns.
func runConfined(cmd *exec.Cmd, dir string) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: sandboxID, Gid: sandboxID}
		cmd.SysProcAttr.Cloneflags = unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC
		if err := chownAll(dir, sandboxID); err != nil {
			return err
		}
		defer chownAll(dir, 0)
	}
	done := make(chan error, 1)
	go func() {
		// Never unlocked: the thread keeps what is done to it, hands it on to the
		// process that it starts, and ends with the goroutine.
		runtime.LockOSThread()
		err := confine(dir)
		if err == nil {
			err = cmd.Run()
		}
		done <- err
	}()
	return <-done
}

// chownAll gives dir and the files in it to a user.
func chownAll(dir string, id int) error {
	files, err := os.ReadDir(dir)
	errs := []error{err, os.Lchown(dir, id, id)}
	for _, f := range files {
		errs = append(errs, os.Lchown(filepath.Join(dir, f.Name()), id, id))
	}
	return errors.Join(errs...)
}

// confine bounds what the calling thread may do, and what it starts.
func confine(dir string) error {
	// A working directory of the thread's own, which others need not be able to search.
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return fmt.Errorf("sandbox: %w", err)
	}
	if err := unix.Chdir(dir); err != nil {
		return fmt.Errorf("sandbox: %w", err)
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("sandbox: %w", err)
	}
	if err := bindFiles(); err != nil {
		return fmt.Errorf("sandbox: landlock: %w", err)
	}
	if err := bindCalls(); err != nil {
		return fmt.Errorf("sandbox: seccomp: %w", err)
	}
	return nil
}

// fileRights is how many rights on files each version of Landlock knows
// (linux/landlock.h): they are bits, from the lowest on.
var fileRights = []int{0, 13, 14, 15, 15, 16}

const (
	toRead = unix.LANDLOCK_ACCESS_FS_EXECUTE | unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR
	toWork = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR |
		unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_TRUNCATE
	ofFile = unix.LANDLOCK_ACCESS_FS_EXECUTE | unix.LANDLOCK_ACCESS_FS_READ_FILE |
		unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE // what a file can have, and no directory needs
)

// CheckLandlock returns why the sandbox cannot hide this host's files.
func CheckLandlock() error {
	_, err := landlockVersion()
	return err
}

func landlockVersion() (uintptr, error) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0, errno
	}
	return version, nil
}

// bindFiles leaves the thread the files of its working directory, and programs
// to read. Without Landlock (Linux before 5.13, or not in its list of modules) a
// file's own mode has to do.
func bindFiles() error {
	version, err := landlockVersion()
	if err != nil {
		return nil
	}
	all := uint64(1)<<fileRights[min(int(version), len(fileRights)-1)] - 1
	rules := unix.LandlockRulesetAttr{Handled_access_fs: all}
	if version >= 4 {
		rules.Handled_access_net = unix.LANDLOCK_ACCESS_NET_BIND_TCP | unix.LANDLOCK_ACCESS_NET_CONNECT_TCP
	}
	if version >= 6 {
		rules.Scoped = unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET | unix.LANDLOCK_SCOPE_SIGNAL
	}
	set, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&rules)),
		unsafe.Sizeof(rules), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(set))
	may := map[string]uint64{".": toWork, "/dev/null": toWork & ofFile, "/etc/ld.so.cache": toRead & ofFile}
	for _, programs := range []string{"/usr", "/bin", "/lib", "/lib64", "/opt", "/nix/store"} {
		may[programs] = toRead
	}
	for path, rights := range may {
		fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err == unix.ENOENT {
			continue
		}
		if err != nil {
			return err
		}
		rule := unix.LandlockPathBeneathAttr{Allowed_access: rights & all, Parent_fd: int32(fd)}
		_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, set, unix.LANDLOCK_RULE_PATH_BENEATH,
			uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
		unix.Close(fd)
		if errno != 0 {
			return fmt.Errorf("%s: %w", path, errno)
		}
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, set, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// denied are system calls that an image needs nothing of, and an attacker of the
// kernel or of another process would begin with.
var denied = []uint32{
	unix.SYS_SOCKET, unix.SYS_PTRACE, unix.SYS_PROCESS_VM_READV, unix.SYS_PROCESS_VM_WRITEV, unix.SYS_PIDFD_GETFD,
	unix.SYS_UNSHARE, unix.SYS_SETNS, unix.SYS_MOUNT, unix.SYS_UMOUNT2, unix.SYS_PIVOT_ROOT, unix.SYS_CHROOT,
	unix.SYS_OPEN_TREE, unix.SYS_MOVE_MOUNT, unix.SYS_FSOPEN, unix.SYS_OPEN_BY_HANDLE_AT,
	unix.SYS_BPF, unix.SYS_PERF_EVENT_OPEN, unix.SYS_IO_URING_SETUP, unix.SYS_USERFAULTFD,
	unix.SYS_KEYCTL, unix.SYS_ADD_KEY, unix.SYS_REQUEST_KEY,
	unix.SYS_INIT_MODULE, unix.SYS_FINIT_MODULE, unix.SYS_KEXEC_LOAD,
}

// What a filter gets to see of a call (struct seccomp_data of linux/seccomp.h).
const (
	callNumber = 0
	callArch   = 4
	callFlags  = 16 // the lower half of the first argument, on little-endian machines
)

// x32Calls begin where a 64-bit x86 kernel takes calls under a second number.
const x32Calls = 0x40000000

// bindCalls takes the denied calls from the thread. clone3 is not there for it:
// its flags cannot be seen, and the C library then uses clone.
func bindCalls() error {
	arch, ok := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]
	if !ok {
		return nil
	}
	const refuse, absent = unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM), unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)
	program := []bpf.Instruction{
		bpf.LoadAbsolute{Off: callArch, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: arch, SkipTrue: 1},
		bpf.RetConstant{Val: refuse},
		bpf.LoadAbsolute{Off: callNumber, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: x32Calls, SkipTrue: 1},
		bpf.RetConstant{Val: refuse},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.SYS_CLONE3, SkipTrue: 1},
		bpf.RetConstant{Val: absent},
	}
	for _, call := range denied {
		program = append(program, bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: call, SkipTrue: 1},
			bpf.RetConstant{Val: refuse})
	}
	program = append(program,
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.SYS_CLONE, SkipTrue: 3},
		bpf.LoadAbsolute{Off: callFlags, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpBitsNotSet, Val: unix.CLONE_NEWUSER, SkipTrue: 1},
		bpf.RetConstant{Val: refuse},
		bpf.RetConstant{Val: unix.SECCOMP_RET_ALLOW})
	raw, err := bpf.Assemble(program)
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(raw))
	for i, r := range raw {
		filter[i] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	all := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&all)))
	if errno != 0 {
		return errno
	}
	return nil
}
