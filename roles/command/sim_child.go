package command

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"
)

// stopSignals returns the signals that stop the simulator or its command. Under nohup, SIGHUP is not among them.
func stopSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// runChild runs the arguments as a command, passes signals on to it, and returns its status as a shell would.
func runChild(ctx context.Context, c *cli.Command, env []string, umask int) (status int, err error) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, stopSignals()...)
	defer signal.Stop(signals)
	if ctx.Err() != nil {
		return 0, errors.New("interrupted before the command started")
	}
	cmd := exec.Command(c.Args().First(), c.Args().Tail()...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, os.Stdin, c.Writer, c.ErrWriter
	ours := syscall.Umask(umask)
	err = cmd.Start()
	syscall.Umask(ours)
	if err != nil {
		warn(c, "eucad: %v", err)
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			return 127, nil
		}
		return 126, nil
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	for {
		select {
		case sig := <-signals:
			// The terminal has sent Ctrl-C to the command too, and a second one makes Terraform abandon its state.
			if sig != os.Interrupt || !inForeground() {
				cmd.Process.Signal(sig) // it may just have exited
			}
		case err := <-done:
			exit, ok := errors.AsType[*exec.ExitError](err)
			if !ok {
				return 0, err
			}
			if s := exit.Sys().(syscall.WaitStatus); s.Signaled() {
				return 128 + int(s.Signal()), nil
			}
			return exit.ExitCode(), nil
		}
	}
}

func inForeground() bool {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	group, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	return err == nil && group == syscall.Getpgrp()
}
