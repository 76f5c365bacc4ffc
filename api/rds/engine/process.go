package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// Command returns one that runs as the engine's user, with a small environment.
func (h *Host) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, args...)
	c.Dir, c.Env = h.Run, []string{"PATH=/usr/bin:/bin", "LANG=en_US.UTF-8", "TZ=UTC", "HOME=" + h.Run}
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if h.UID != os.Getuid() {
		c.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(h.UID), Gid: uint32(h.GID)}
	}
	if h.Confine != nil {
		h.Confine(c.SysProcAttr)
	}
	return c
}

// WriteFile replaces a file that only the engine's user may read. The file and its name are on the disk afterwards.
func (h *Host) WriteFile(name string, content io.Reader) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = io.Copy(f, content)
	if err = errors.Join(err, f.Chown(h.UID, h.GID), f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(f.Name(), name), dir.Sync(), dir.Close())
}

// CopyTree copies a directory's content into another, for the engine's user. It does not flush.
func (h *Host) CopyTree(to, from string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	return filepath.WalkDir(to, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		mode := fs.FileMode(0o600)
		if d.IsDir() {
			mode = 0o700
		}
		return errors.Join(os.Chown(name, h.UID, h.GID), os.Chmod(name, mode))
	})
}

// A Process is an engine's main process, or none. Its methods may be called concurrently.
type Process struct {
	mu      sync.Mutex
	process *os.Process
	exited  chan struct{}
}

// Start starts c, whose context must not end.
func (p *Process) Start(c *exec.Cmd) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := c.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	p.process, p.exited = c.Process, exited
	go func() {
		c.Wait() // its log says why it has ended
		close(exited)
	}()
	return nil
}

// Signal sends one if there is a process, and returns a channel that is closed when there is none.
func (p *Process) Signal(s syscall.Signal) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil {
		none := make(chan struct{})
		close(none)
		return none
	}
	p.process.Signal(s) // fails only if it has ended
	return p.exited
}

// Running reports whether there is a process.
func (p *Process) Running() bool {
	select {
	case <-p.Signal(0):
		return false
	default:
		return true
	}
}
