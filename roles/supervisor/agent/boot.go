package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"eucad/api/lambda/worker"
)

const (
	languageDir = "/var/lang"
	cgroupDir   = "/sys/fs/cgroup"
	rootsDir    = "/run/roots"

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

// boot brings the guest to the point at which it can become a template.
func (a *agent) boot() error {
	err := errors.Join(
		mount("proc", "/proc", "proc", restricted, ""),
		mount("cgroup", cgroupDir, "cgroup2", restricted, "favordynmods"), // else each move waits for RCU
		write(cgroupDir+"/cgroup.subtree_control", "+memory +pids"),
		mount("loaders", "/var/runtime", "tmpfs", restricted, "mode=755"),
		worker.WriteLoaders("/"),
		os.Symlink(languageDir+"/node_modules", "/var/runtime/node_modules"),
		os.Mkdir(rootsDir, 0o700),
		mount("roots", rootsDir, "tmpfs", restricted, "mode=700"),
		mount("", rootsDir, "", unix.MS_UNBINDABLE, ""), // so that no sandbox contains the others
		os.Symlink("/proc/self/fd", "/dev/fd"),
		os.Symlink("fd/0", "/dev/stdin"), os.Symlink("fd/1", "/dev/stdout"), os.Symlink("fd/2", "/dev/stderr"),
		write(passwdFile, "root:x:0:0::/root:/bin/sh\n"),
		trust(""), // Debian 13's boto3 cannot be imported without CAs
		a.mountRuntime(),
	)
	if err != nil {
		return err
	}
	// What runs once here is in the template's page cache.
	if err := a.sandbox.run(nil, mkfs, "-V"); err != nil || a.runtime == "" {
		return err
	}
	interpreter, err := a.interpreter(a.runtime)
	if err != nil {
		return err
	}
	env := a.config.Environment(a.runtime)
	if a.hasPython() {
		return a.sandbox.startZygote(interpreter, env)
	}
	return a.sandbox.run(env, interpreter, "-e", `require("node:net"), require("node:https"), new Date().toISOString()`)
}

func (a *agent) hasPython() bool { return strings.HasPrefix(a.runtime, "python") }

func (a *agent) mountRuntime() error {
	disk, err := findDisk("runtime")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := mount(disk, languageDir, "erofs", restricted|unix.MS_RDONLY, ""); err != nil {
		return err
	}
	name, err := os.ReadFile(languageDir + "/runtime")
	a.runtime = strings.TrimSpace(string(name))
	return err
}
