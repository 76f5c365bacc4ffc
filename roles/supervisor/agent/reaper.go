package agent

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// A reaper waits for all children, because init also inherits orphans. Package os/exec cannot be used beside it.
type reaper struct {
	mu      sync.Mutex
	waiting map[int]chan syscall.WaitStatus
}

func newReaper() *reaper {
	r := &reaper{waiting: map[int]chan syscall.WaitStatus{}}
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	go func() {
		for range exited {
			r.reap()
		}
	}()
	return r
}

func (r *reaper) reap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return
		}
		if c, ok := r.waiting[pid]; ok {
			c <- status
			delete(r.waiting, pid)
		}
	}
}

// watch returns the channel for the status of the process that start creates. Calls of start do not overlap.
func (r *reaper) watch(start func() (pid int, err error)) (<-chan syscall.WaitStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	pid, err := start()
	if err != nil {
		return nil, err
	}
	r.waiting[pid] = make(chan syscall.WaitStatus, 1)
	return r.waiting[pid], nil
}

func (r *reaper) spawn(args []string, attr *syscall.ProcAttr) (<-chan syscall.WaitStatus, error) {
	return r.watch(func() (int, error) {
		pid, err := syscall.ForkExec(args[0], args, attr)
		if err != nil {
			return 0, &fs.PathError{Op: "fork/exec", Path: args[0], Err: err}
		}
		return pid, nil
	})
}

// run runs one of the packs' programs as root.
func (r *reaper) run(env []string, args ...string) error {
	in, out, err := os.Pipe()
	if err != nil {
		return err
	}
	defer in.Close()
	exit, err := r.spawn(args, &syscall.ProcAttr{Env: env, Files: []uintptr{0, out.Fd(), out.Fd()}})
	out.Close()
	if err != nil {
		return err
	}
	text, _ := io.ReadAll(in)
	if status := <-exit; status != 0 {
		return fmt.Errorf("%s ended with wait status %#x: %s", args[0], status, text)
	}
	return nil
}
