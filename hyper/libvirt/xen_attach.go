package libvirt

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	golibvirt "github.com/digitalocean/go-libvirt"
	"golang.org/x/sys/unix"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper/attach"
)

// Attach connects to the serial port or screen of an HVM guest, or to the Xen console (hvc0) of another guest;
// see hyper.Driver.
func (x *Xen) Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	unlock, err := x.locks.lock(ctx, id)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return x.attach(ctx, id, port, func(dom golibvirt.Domain, d *libvirtxml.Domain) (io.ReadWriteCloser, error) {
		hvm := d.OS.Type.Type == xenHVM
		if !hvm && port == attach.Screen {
			return nil, attach.Refusal("a paravirtual Xen instance has no screen; use its serial console")
		}
		if hvm {
			return x.dialEmulator(ctx, id, port)
		}
		return x.openConsole(ctx, dom)
	})
}

// dialEmulator connects to a port of an HVM guest's QEMU. QEMU starts without sockets for them, and is told to
// listen on first use, so this also works for a guest that an older eucad started. The machine's lock is held.
func (x *Xen) dialEmulator(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	path := x.runFile(id, port)
	c, err := dialSocket(ctx, path)
	if !errors.Is(err, os.ErrNotExist) && !errors.Is(err, unix.ECONNREFUSED) {
		return c, err
	}
	if port == attach.Serial {
		err = x.monitor(id)(ctx, "chardev-change", object{"id": "console", "backend": object{"type": "socket",
			"data": object{"addr": object{"type": "unix", "data": object{"path": path}}, "server": true, "wait": false,
				"logfile": filepath.Join(x.machineDir(id), consoleFile), "logappend": true}}}, nil)
	} else { // libxl starts QEMU with "-vnc none"
		err = x.monitor(id)(ctx, "display-update",
			object{"type": "vnc", "addresses": []object{{"type": "unix", "path": path}}}, nil)
	}
	if errors.Is(err, errQEMU) {
		x.log.Warn("QEMU cannot open a guest's port", "instance", id, "port", port, "err", err)
		return nil, attach.Refusal("the QEMU of the instance's Xen host does not support this console")
	}
	if err != nil {
		return nil, err
	}
	return dialSocket(ctx, path)
}

// openConsole connects to a guest's Xen console. Its tender is the only reader of the terminal, and passes
// on what it reads. The machine's lock is held.
func (x *Xen) openConsole(ctx context.Context, dom golibvirt.Domain) (io.ReadWriteCloser, error) {
	x.mu.Lock()
	t := x.tending[dom.Name]
	x.mu.Unlock()
	if t == nil {
		return nil, attach.ErrNotRunning
	}
	input, err := openXenTerminal(ctx, dom)
	if err != nil {
		return nil, err
	}
	c := &xenConsole{tender: t, input: input, output: attach.NewBuffer()}
	t.viewer.Store(c)
	return c, nil
}

// A xenConsole is a connection to a guest's Xen console.
type xenConsole struct {
	tender *tender
	input  *os.File
	output *attach.Buffer
}

func (c *xenConsole) Read(p []byte) (int, error)  { return c.output.Read(p) }
func (c *xenConsole) Write(p []byte) (int, error) { return c.input.Write(p) }

func (c *xenConsole) Close() error {
	c.tender.viewer.CompareAndSwap(c, nil)
	return errors.Join(c.output.Close(), c.input.Close())
}
