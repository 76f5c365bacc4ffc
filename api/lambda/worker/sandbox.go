package worker

import (
	"os"
	"syscall"
)

// A Sandbox starts the processes of a function.
type Sandbox interface {
	// Start returns a *fs.PathError with the Op "fork/exec" if the program cannot be executed.
	Start(Command) (Child, error)
}

// A Command is a process to start.
type Command struct {
	Args, Env []string
	Dir       string
	Output    *os.File // a pipe for stdout and stderr, which the caller closes after Start

	// Forkable means that Args runs the Python loader, and that a fork of a running interpreter would do as well.
	Forkable bool
}

// A Child is a process with all its descendants. Its methods may be called concurrently, and after it has exited.
type Child interface {
	Limit(memoryMiB, tmpMiB int) error
	Freeze(frozen bool) error
	MaxMemoryMiB() int
	Kill()

	// Wait is called once. It waits for the first process, kills the others, and releases their resources.
	Wait() Exit
}

// An Exit is how a Child ended.
type Exit struct {
	Status      syscall.WaitStatus
	OutOfMemory bool
}
