package keeper

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	replyTime = 5 * time.Second
	startTime = 30 * time.Second // systemd may be busy
)

// A client is the connection to a keeper. It kills one that fails, which the Store then replaces. The methods of a nil
// client do nothing.
type client struct {
	conn   *net.UnixConn
	pidfd  int // -1 if the keeper is in another PID namespace
	synced chan struct{}
	gone   chan struct{} // closed with the connection
}

// start runs a new keeper that listens at path, from the file that open returns.
func start(path string, open func() (*os.File, error)) (*client, error) {
	if !canRun {
		return nil, errors.New("this program does not call keeper.Main")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	os.Remove(path)
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: path})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	socket, err := l.File()
	if l.Close(); err != nil {
		return nil, err
	}
	defer socket.Close()
	program, err := open()
	if err != nil {
		return nil, err
	}
	defer program.Close()

	var output bytes.Buffer
	cmd := keeperCommand()
	cmd.Dir, cmd.Env = "/", []string{"GOMAXPROCS=1", "GODEBUG=disablethp=1"}
	cmd.ExtraFiles, cmd.Stderr = []*os.File{socket, program}, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	socket.Close() // so that the keeper's exit ends the wait for its greeting
	var c *client
	conn, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: path})
	if err == nil {
		c, err = newClient(conn, cmd.Process.Pid, startTime, func(_ key, f *os.File) { f.Close() })
	}
	if err != nil {
		cmd.Process.Kill()
		cmd.Wait()
		return nil, fmt.Errorf("it did not start: %w: %s", err, bytes.TrimSpace(output.Bytes()))
	}
	go cmd.Wait()
	return c, nil
}

// ownProgram does not use eucad's path, whose file an upgrade may already have replaced.
func ownProgram() (*os.File, error) { return os.Open("/proc/self/exe") }

// copiedProgram returns a copy in memory. Linux refuses to overwrite the file of a running program.
func copiedProgram() (*os.File, error) {
	program, err := ownProgram()
	if err != nil {
		return nil, err
	}
	defer program.Close()
	fd, err := unix.MemfdCreate("eucad-sockets", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	copied := os.NewFile(uintptr(fd), "eucad-sockets")
	if _, err := io.Copy(copied, program); err != nil {
		return nil, errors.Join(err, copied.Close())
	}
	return copied, nil
}

// keeperCommand asks systemd for a scope, because it kills all that is left in eucad's own unit.
func keeperCommand() *exec.Cmd {
	binary := fmt.Sprint("/proc/self/fd/", binaryFD)
	// A PID namespace may see the host's /run, but that systemd would misread its process IDs.
	first, _ := os.ReadFile("/proc/1/comm")
	if string(first) == "systemd\n" && unix.Access("/run/systemd/system", unix.F_OK) == nil && os.Geteuid() == 0 {
		return exec.Command("systemd-run", "--scope", "--quiet", "--collect", "--unit=eucad-sockets-"+rand.Text()[:6],
			"--description=eucad keeper of listening sockets", binary, command)
	}
	cmd := exec.Command(binary, command)
	cmd.Args[0] = "eucad-sockets"
	return cmd
}

// connect passes each socket of the keeper at path to take.
func connect(path string, take func(key, *os.File)) (*client, error) {
	conn, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: path})
	if err != nil {
		return nil, err
	}
	var peer *unix.Ucred
	err = control(conn, func(fd int) (err error) {
		peer, err = unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
		return err
	})
	if err != nil {
		conn.Close()
		return nil, err
	}
	return newClient(conn, int(peer.Pid), replyTime, take)
}

// newClient reads a keeper's greeting.
func newClient(conn *net.UnixConn, pid int, timeout time.Duration, take func(key, *os.File)) (*client, error) {
	c := &client{conn: conn, pidfd: -1, synced: make(chan struct{}, 1), gone: make(chan struct{})}
	if fd, err := unix.PidfdOpen(pid, 0); err == nil {
		c.pidfd = fd
	}
	for {
		conn.SetReadDeadline(time.Now().Add(timeout))
		m, fd, err := read(conn)
		switch {
		case err != nil:
			c.kill()
			c.close()
			return nil, err
		case m.op == opKeep:
			take(m.key, os.NewFile(uintptr(fd), "socket"))
		case m.op == opSync:
			conn.SetReadDeadline(time.Time{})
			go c.readReplies()
			return c, nil
		}
	}
}

func (c *client) readReplies() {
	defer close(c.gone)
	for {
		if _, _, err := read(c.conn); err != nil {
			return
		}
		c.synced <- struct{}{}
	}
}

// send does not wait for the keeper: a descriptor stays open on its way there.
func (c *client) send(m message) {
	if c == nil {
		return
	}
	c.conn.SetWriteDeadline(time.Now().Add(replyTime))
	var err error
	if m.file != nil {
		err = control(m.file, func(fd int) error { return write(c.conn, m, fd) })
	} else {
		err = write(c.conn, m)
	}
	if err != nil {
		c.kill()
	}
}

// sync waits until the keeper has acted on all messages. If it returns false, no keeper runs.
func (c *client) sync() bool {
	if c == nil {
		return false
	}
	c.send(message{op: opSync})
	select {
	case <-c.synced:
		return true
	case <-c.gone:
	case <-time.After(replyTime):
	}
	c.kill()
	return false
}

// kill waits until the keeper has exited, which closes its sockets.
func (c *client) kill() {
	if c == nil || c.conn.Close() != nil || unix.PidfdSendSignal(c.pidfd, unix.SIGKILL, nil, 0) != nil {
		return
	}
	exited := []unix.PollFd{{Fd: int32(c.pidfd), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(exited, int(replyTime.Milliseconds())); err != unix.EINTR {
			return
		}
	}
}

// close leaves the keeper running.
func (c *client) close() {
	if c != nil {
		c.conn.Close()
		unix.Close(c.pidfd)
	}
}
