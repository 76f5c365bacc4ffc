package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	languageDir = "/var/lang"
	cgroupDir   = "/sys/fs/cgroup"

	rootUser = "root:x:0:0::/root:/bin/sh\n"

	restricted = unix.MS_NOSUID | unix.MS_NODEV
)

func mount(source, target, kind string, flags uintptr, options string) error {
	if err := unix.Mount(source, target, kind, flags, options); err != nil {
		return fmt.Errorf("mount %s: %w", target, err)
	}
	return nil
}

func bind(source, target string) error {
	return mount(source, target, "", unix.MS_BIND|unix.MS_REC, "")
}

func write(name, content string) error { return os.WriteFile(name, []byte(content), 0o644) }

// boot does all that needs no identity.
func boot() (service, error) {
	pack, err := mountRuntime()
	err = errors.Join(err,
		mount("proc", "/proc", "proc", restricted, ""),
		mount("cgroup", cgroupDir, "cgroup2", restricted, "favordynmods"), // else each move waits for RCU
		os.Symlink("/proc/self/fd", "/dev/fd"),
		os.Symlink("fd/0", "/dev/stdin"), os.Symlink("fd/1", "/dev/stdout"), os.Symlink("fd/2", "/dev/stderr"),
		write(passwdFile, rootUser),
	)
	if err != nil {
		return nil, err
	}
	if newEngine := engineOf(pack); newEngine != nil {
		return bootDatabase(newEngine)
	}
	return bootFunctions(pack)
}

// mountRuntime returns the name of the pack besides the base, or "".
func mountRuntime() (string, error) {
	disk, err := findDisk("runtime")
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err := mount(disk, languageDir, "erofs", restricted|unix.MS_RDONLY, ""); err != nil {
		return "", err
	}
	name, err := os.ReadFile(languageDir + "/runtime")
	return strings.TrimSpace(string(name)), err
}
