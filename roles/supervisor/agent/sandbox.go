package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"eucad/api/lambda/worker"
)

const (
	firstUser = 1051
	group     = 990  // sbx_users in the pack base
	maxTasks  = 1024 // AWS's limit for processes and threads
)

// A sandbox gives each process its own user, cgroup and /tmp.
type sandbox struct {
	*reaper
	zygote *zygote // nil without Python

	mu    sync.Mutex
	users int
	free  []int
}

var _ worker.Sandbox = (*sandbox)(nil)

func newSandbox() *sandbox { return &sandbox{reaper: newReaper()} }

// takeUser returns a user that owns no process and no file.
func (s *sandbox) takeUser() (id int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.free) > 0 {
		id, s.free = s.free[0], s.free[1:]
		return id, nil
	}
	id = firstUser + s.users
	s.users++
	f, err := os.OpenFile(passwdFile, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return 0, err
	}
	_, err = fmt.Fprintf(f, "sbx_user%d:x:%[1]d:%d::/home/sbx_user%[1]d:/bin/sh\n", id, group)
	return id, errors.Join(err, f.Close())
}

func (s *sandbox) Start(cmd worker.Command) (worker.Child, error) {
	id, err := s.takeUser()
	if err != nil {
		return nil, err
	}
	name := "/" + strconv.Itoa(id)
	c := &cell{sandbox: s, id: id, root: rootsDir + name, cgroup: cgroupDir + name, tmp: scratchDir + name}
	if err = c.build(); err == nil {
		err = c.start(cmd)
	}
	if err != nil {
		go c.remove()
		return nil, err
	}
	return c, nil
}

// A cell is the sandbox of one process. Its root shows the guest's files, with another /tmp.
type cell struct {
	sandbox           *sandbox
	id                int // of its user and project
	root, cgroup, tmp string
	exit              <-chan syscall.WaitStatus

	mu      sync.Mutex
	peak    *os.File
	peakMiB int
	ended   bool // the names may be another cell's now
}

func (c *cell) build() (err error) {
	if err := errors.Join(os.Mkdir(c.root, 0o700), makeTmp(c.tmp, c.id), os.Mkdir(c.cgroup, 0o755)); err != nil {
		return err
	}
	c.peak, err = os.Open(c.cgroup + "/memory.peak")
	return errors.Join(err, bind("/", c.root), bind(c.tmp, c.root+"/tmp"),
		c.set("pids.max", maxTasks), c.set("memory.oom.group", 1))
}

func (c *cell) start(cmd worker.Command) (err error) {
	if err := cmd.Output.Chown(c.id, group); err != nil { // scripts open /dev/stderr
		return err
	}
	if z := c.sandbox.zygote; cmd.Forkable && z != nil {
		if c.exit, err = c.sandbox.watch(func() (int, error) { return z.fork(c, cmd) }); err == nil {
			return nil
		}
		slog.Error("zygote failed, starting another interpreter", "err", err)
	}
	cgroup, err := os.Open(c.cgroup)
	if err != nil {
		return err
	}
	defer cgroup.Close()
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close()
	c.exit, err = c.sandbox.spawn(cmd.Args, &syscall.ProcAttr{
		Dir: cmd.Dir, Env: cmd.Env, Files: []uintptr{null.Fd(), cmd.Output.Fd(), cmd.Output.Fd()},
		Sys: &syscall.SysProcAttr{Chroot: c.root, Setsid: true, UseCgroupFD: true, CgroupFD: int(cgroup.Fd()),
			Credential: &syscall.Credential{Uid: uint32(c.id), Gid: group}},
	})
	return err
}

func (c *cell) set(name string, value int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return nil
	}
	return write(c.cgroup+"/"+name, strconv.Itoa(value))
}

func (c *cell) Limit(memoryMiB, tmpMiB int) error {
	return errors.Join(c.set("memory.max", memoryMiB<<20), limitTmp(c.id, tmpMiB))
}

func (c *cell) Freeze(frozen bool) error {
	if frozen {
		return c.set("cgroup.freeze", 1)
	}
	return c.set("cgroup.freeze", 0)
}

func (c *cell) Kill() { c.set("cgroup.kill", 1) }

func (c *cell) MaxMemoryMiB() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		var text [32]byte
		n, _ := unix.Pread(int(c.peak.Fd()), text[:], 0)
		peak, _ := strconv.Atoi(strings.TrimSpace(string(text[:max(n, 0)])))
		c.peakMiB = (peak + 1<<20 - 1) >> 20
	}
	return c.peakMiB
}

func (c *cell) Wait() worker.Exit {
	status := <-c.exit
	events, _ := os.ReadFile(c.cgroup + "/memory.events")
	c.MaxMemoryMiB()
	c.Kill()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	go c.remove() // a full /tmp takes a while
	killed := status.Signal() == syscall.SIGKILL
	return worker.Exit{Status: status, OutOfMemory: killed && !strings.Contains(string(events), "oom_kill 0\n")}
}

// remove frees the user only if nothing of it is left.
func (c *cell) remove() {
	c.peak.Close()
	for unix.Rmdir(c.cgroup) == unix.EBUSY { // until the killed processes are gone
		time.Sleep(retryEvery)
	}
	if err := errors.Join(unix.Unmount(c.root, unix.MNT_DETACH), os.Remove(c.root), os.RemoveAll(c.tmp)); err != nil {
		slog.Error("sandbox not removed", "err", err)
		return
	}
	c.sandbox.mu.Lock()
	defer c.sandbox.mu.Unlock()
	c.sandbox.free = append(c.sandbox.free, c.id)
}
