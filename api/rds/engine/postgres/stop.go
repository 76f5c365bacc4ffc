package postgres

import (
	"context"
	"os"
	"strconv"
	"syscall"
	"time"
)

// Running implements engine.Engine.
func (e *Engine) Running() bool { return e.process.Running() }

// Stop implements engine.Engine. A fast shutdown disconnects the client of a waiting commit without an answer.
func (e *Engine) Stop(ctx context.Context) error {
	defer e.Kill()
	select {
	case <-e.process.Signal(syscall.SIGINT):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Kill implements engine.Engine.
func (e *Engine) Kill() {
	e.process.Signal(syscall.SIGKILL)
	for e.killAll() {
		time.Sleep(2 * time.Millisecond)
	}
	<-e.process.Signal(syscall.SIGKILL)
}

// killAll kills the server's processes, and reports whether there were any. Each leads a process group of its own, and
// would finish its query without its parent. What they have in common is their name and their working directory, which
// a process gives up only after it has closed its sockets.
func (e *Engine) killAll() (found bool) {
	data, err := os.Stat(e.data(""))
	if err != nil {
		return false
	}
	entries, _ := os.ReadDir("/proc") // PostgreSQL itself needs it
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		dir, err := os.Stat("/proc/" + entry.Name() + "/cwd")
		if err != nil || !os.SameFile(dir, data) {
			continue
		}
		name, _ := os.ReadFile("/proc/" + entry.Name() + "/comm") // empty if it has ended
		if string(name) == "postgres\n" && syscall.Kill(pid, syscall.SIGKILL) == nil {
			found = true
		}
	}
	return found
}
