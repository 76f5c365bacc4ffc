package libvirt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	golibvirt "github.com/digitalocean/go-libvirt"
	"golang.org/x/sys/unix"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/attach"
)

// Attach connects to a guest's serial port or screen; see hyper.Driver. It opens QEMU's terminal or socket itself:
// go-libvirt can only read from libvirt's streams, and a direct connection outlives a restart of libvirtd.
// It does not take the machine's lock, which a migration holds.
func (d *Driver) Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	return d.attach(ctx, id, port, func(dom golibvirt.Domain, x *libvirtxml.Domain) (io.ReadWriteCloser, error) {
		if port == attach.Serial {
			return d.openSerial(ctx, dom, x)
		}
		if port == attach.Control {
			return d.openControl(ctx, dom, x)
		}
		path := vncSocket(x)
		if path == "" {
			return nil, attach.Refusal("the instance has no screen")
		}
		return dialSocket(ctx, d.root+path)
	})
}

// attach makes a stream of the connection that open returns for a running machine.
func (d *machines) attach(
	ctx context.Context, id, port string, open func(golibvirt.Domain, *libvirtxml.Domain) (io.ReadWriteCloser, error),
) (io.ReadWriteCloser, error) {
	if err := cmp.Or(hyper.CheckID(id), attach.CheckPort(port)); err != nil {
		return nil, err
	}
	running := func() bool { return d.record(id).state.State == hyper.Running }
	gone := fmt.Errorf("machine %s: %w", id, attach.ErrNotRunning)
	dom, found, err := d.find(ctx, id, "")
	if err != nil {
		return nil, err
	}
	if !found || !running() {
		return nil, gone
	}
	var c io.ReadWriteCloser
	x, err := d.definition(ctx, dom)
	if err == nil {
		c, err = open(dom, x)
	}
	if isCode(err, golibvirt.ErrNoDomain) || err != nil && !running() {
		return nil, gone
	}
	if err != nil {
		return nil, fmt.Errorf("attach to the %s port of machine %s: %w", port, id, err)
	}
	s := d.streams.Add(ctx, id, port, c)
	if !running() { // its streams were ended before this one was added
		s.Close()
		return nil, gone
	}
	return s, nil
}

// openSerial opens the pseudoterminal of a domain's serial port, which QEMU has put in raw mode. QEMU continues
// logging the output. It notices a new reader within a second, and input waits until then.
func (d *Driver) openSerial(
	ctx context.Context, dom golibvirt.Domain, x *libvirtxml.Domain,
) (io.ReadWriteCloser, error) {
	path := serialTerminal(x)
	if filepath.Dir(path) != "/dev/pts" {
		return nil, attach.Refusal("the instance has no serial port that takes input")
	}
	// A stuck QEMU blocks the call below, which occupies one of the client's few slots and a worker of libvirtd.
	// So a machine gets one call at a time, and a caller that disconnects does not free it for the next one.
	unlock, err := d.attaching.lock(ctx, dom.Name)
	if err != nil {
		return nil, err
	}
	defer unlock()
	f, err := openTerminal(d.root + path)
	if err != nil {
		return nil, err
	}
	// When a QEMU exits, another guest's may get its terminal, even before libvirt notices. So the same QEMU
	// must still answer now that the terminal is open. This call goes to its monitor.
	err = d.client.call(context.WithoutCancel(ctx), callTime, func(l *golibvirt.Libvirt) error {
		if _, err := l.DomainMemoryStats(dom, 1, 0); err != nil {
			return err
		}
		now, err := l.DomainLookupByUUID(dom.UUID)
		if err == nil && now.ID != dom.ID {
			return attach.ErrNotRunning
		}
		return err
	})
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// openTerminal opens a terminal so that Close interrupts reads and writes.
func openTerminal(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK, 0)
}

// serialTerminal returns the path of a running domain's first serial port, or "".
func serialTerminal(x *libvirtxml.Domain) string {
	for _, s := range x.Devices.Serials {
		if s.Source != nil && s.Source.Pty != nil {
			return s.Source.Pty.Path
		}
	}
	return ""
}

// vncSocket returns the path of a running domain's VNC socket, or "".
func vncSocket(x *libvirtxml.Domain) string {
	for _, g := range x.Devices.Graphics {
		if g.VNC != nil {
			return g.VNC.Socket
		}
	}
	return ""
}

// dialSocket connects to a Unix socket, but not through a symbolic link. The socket is in a directory of QEMU's:
// with a link, a guest that has taken over its QEMU could have us connect its owner to any socket of the host.
func dialSocket(ctx context.Context, path string) (net.Conn, error) {
	f, err := os.OpenFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Mode().Type() != os.ModeSocket {
		return nil, errors.Join(fmt.Errorf("%s is not a socket", path), err)
	}
	c, err := new(net.Dialer).DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d", f.Fd()))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", path, err)
	}
	return c, nil
}
