package link

import (
	"fmt"
	"net"
	"os"

	"github.com/jsimonetti/rtnetlink/v2"
	"golang.org/x/sys/unix"

	"eucad/store/base/crash"
)

// A Tap is what a tap device is like.
type Tap struct {
	Name  string
	MTU   int              // 0 for the kernel's default
	MAC   net.HardwareAddr // nil for one of the kernel's choice
	Alias string           // what its maker notes

	Several bool // queues: it can be opened several times at once
}

// Tap makes a tap device that stays until it is deleted, down, in the
// namespace of c. Who opens it becomes the far end of the cable; only root may
// (without an owner anybody could who may open /dev/net/tun).
//
// It is all there or not at all: until it has everything it is bound to our
// descriptor, and goes with the process.
func (c *Conn) Tap(t Tap) error {
	err := c.ns.Do(func() error {
		crash.Before("make", t.Name)
		f, err := openTap(t.Name, t.Several)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := c.Dress(t); err != nil {
			return err
		}
		if err := unix.IoctlSetInt(int(f.Fd()), unix.TUNSETOWNER, 0); err != nil {
			return err
		}
		crash.Before("keep", t.Name)
		err = unix.IoctlSetInt(int(f.Fd()), unix.TUNSETPERSIST, 1)
		crash.After("keep", t.Name)
		return err
	})
	if err != nil {
		return fmt.Errorf("create %s: %w", t.Name, err)
	}
	return nil
}

// Dress gives a device that is there what t says, in one step.
func (c *Conn) Dress(t Tap) error {
	d, ok, err := c.Device(t.Name)
	if err == nil && !ok {
		err = os.ErrNotExist
	}
	if err != nil {
		return err
	}
	a := &rtnetlink.LinkAttributes{MTU: uint32(t.MTU), Address: t.MAC}
	if t.Alias != "" {
		a.Alias = &t.Alias
	}
	return effect("describe", t.Name, func() error {
		return c.rt.Link.Set(&rtnetlink.LinkMessage{Index: d.Index, Attributes: a})
	})
}

// OpenTap opens the tap of that name in the namespace of the calling thread,
// made when it is not there: frames are read from and written to the file.
func OpenTap(name string) (*os.File, error) { return openTap(name, false) }

// OpenTun makes a tun device in the namespace of the calling thread. IP packets are read from and
// written to the file, and the device is removed when that is closed.
func OpenTun(name string) (*os.File, error) { return openTunTap(name, unix.IFF_TUN) }

func openTap(name string, several bool) (*os.File, error) {
	if several {
		return openTunTap(name, unix.IFF_TAP|unix.IFF_MULTI_QUEUE)
	}
	return openTunTap(name, unix.IFF_TAP)
}

func openTunTap(name string, flags uint16) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	req, err := unix.NewIfreq(name)
	if err == nil {
		req.SetUint16(flags | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
	}
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}
