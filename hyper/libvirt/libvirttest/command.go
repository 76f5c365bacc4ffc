package libvirttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// outputTime is how long a command's output is waited for after it was killed:
// what it started may hold the other end.
const outputTime = 5 * time.Second

// Command returns a command that runs in the namespaces of the daemon, as on
// a machine of its own.
//
// When ctx ends it is killed by way of what nsenter started. Were nsenter
// killed, its child would go to process 1 of the test's own namespace, and when
// that reaps nobody, the child stays a zombie, and the daemon's namespace can't
// end before the last of its processes is reaped (pid_namespaces(7)).
func (d *Daemon) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	in := []string{"-t", strconv.Itoa(d.cmd.Process.Pid), "-m", "-n", "-p", "--", name}
	c := exec.CommandContext(ctx, "nsenter", append(in, args...)...)
	c.Cancel = func() error { return killEntered(c.Process.Pid) }
	c.WaitDelay = outputTime
	return c
}

// Root returns the directory where this process finds the daemon's file system, with its own mounts.
func (d *Daemon) Root() string { return fmt.Sprintf("/proc/%d/root", d.cmd.Process.Pid) }

// killEntered kills what an nsenter runs, and thereby has nsenter end.
func killEntered(nsenter int) error {
	// Stopped it can't fork between our look at its children and our signal.
	if err := syscall.Kill(nsenter, syscall.SIGSTOP); err != nil {
		return err
	}
	defer syscall.Kill(nsenter, syscall.SIGCONT)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", nsenter))
	if err != nil {
		return err
	}
	children := strings.Fields(string(b))
	if len(children) == 0 {
		return syscall.Kill(nsenter, syscall.SIGKILL)
	}
	for _, child := range children {
		pid, err := strconv.Atoi(child)
		if err != nil {
			return err
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			return err
		}
	}
	return nil
}

// processNS returns the name of a process's process namespace; zombies have one too.
func processNS(pid int) string {
	name, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", pid))
	return name
}

// processes lists what is still in the daemon's namespaces, for people.
func (d *Daemon) processes() string {
	var out []string
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil || d.ns == "" || processNS(pid) != d.ns {
			continue
		}
		if b, err := os.ReadFile(dir + "/stat"); err == nil {
			// "pid (name) state parent …", proc(5).
			name, rest, _ := strings.Cut(string(b), ") ")
			if f := strings.Fields(rest); len(f) > 1 {
				out = append(out, fmt.Sprintf("%s), state %s, child of %s", name, f[0], f[1]))
			}
		}
	}
	return strings.Join(out, "; ")
}
