package keeper

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	command = "keep-sockets" // the keeper's only argument

	// The descriptors that it inherits.
	controlFD = 3
	binaryFD  = 4

	// The keeper exits after two minutes without eucad. No client waits that long, and a refusal sends the next ones to
	// their other servers sooner. It exits after two seconds beside a release that knows no keeper.
	pollEvery  = 500 * time.Millisecond
	alonePolls = 240
	rivalPolls = 4

	// It closes the API after 30 seconds. Its users then learn that eucad is down, and another program can have the port.
	apiPolls = 60
)

// canRun says that this program calls Main. Any other, such as a test, would run itself again instead of a keeper.
var canRun bool

// Main does not return if this process was started as a keeper. claimed reports whether an eucad manages this host.
// One that does so without fetching the sockets, as after a rollback, needs their addresses.
func Main(claimed func() bool) {
	if len(os.Args) != 2 || os.Args[1] != command {
		canRun = true
		return
	}
	if err := run(claimed); err != nil {
		fmt.Fprintln(os.Stderr, "eucad:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func run(claimed func() bool) error {
	_ = os.WriteFile("/proc/self/comm", []byte("eucad-sockets"), 0) // for ps
	closeInherited()
	// Listening again makes this process the one that SO_PEERCRED names.
	if err := unix.Listen(controlFD, 8); err != nil {
		return fmt.Errorf("only eucad itself can run %s: %w", command, err)
	}
	l, err := net.FileListener(os.NewFile(controlFD, "control"))
	if err != nil {
		return err
	}
	return keep(l.(*net.UnixListener), pollEvery, claimed)
}

// closeInherited closes what eucad's own parent left open, such as a script's lock or pipe.
func closeInherited() {
	entries, _ := os.ReadDir("/proc/self/fd")
	for _, e := range entries {
		fd, _ := strconv.Atoi(e.Name())
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags == 0 && fd > controlFD {
			unix.Close(fd)
		}
	}
}

// keep serves one client after another, until the sockets are no longer wanted.
func keep(l *net.UnixListener, poll time.Duration, claimed func() bool) error {
	fds := map[key]int{} // not files, or Go's poller would wake this process for each request
	for alone, rival := 0, 0; alone < alonePolls && rival < rivalPolls; {
		l.SetDeadline(time.Now().Add(poll))
		c, err := l.AcceptUnix()
		switch {
		case err == nil:
			if serve(c, fds); len(fds) == 0 {
				return nil
			}
			alone, rival = 0, 0
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case claimed():
			rival++
		default:
			if alone, rival = alone+1, 0; alone == apiPolls {
				closeAPI(fds)
			}
		}
	}
	return nil
}

func closeAPI(fds map[key]int) {
	for k, fd := range fds {
		if k.namespace == apiNamespace {
			unix.Close(fd)
			delete(fds, k)
		}
	}
}

// serve returns when the client has gone, which is also what a failed write means.
func serve(c *net.UnixConn, fds map[key]int) {
	defer c.Close()
	for k, fd := range fds {
		if write(c, message{op: opKeep, key: k}, fd) != nil {
			return
		}
	}
	_ = write(c, message{op: opSync})
	for {
		m, fd, err := read(c)
		if err != nil {
			return
		}
		if old, ok := fds[m.key]; ok && (m.op == opKeep || m.op == opDrop) {
			unix.Close(old)
			delete(fds, m.key)
		}
		switch m.op {
		case opKeep:
			fds[m.key] = fd
		case opSync:
			_ = write(c, m)
		}
	}
}
