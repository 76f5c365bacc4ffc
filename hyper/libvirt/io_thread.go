package libvirt

import (
	"context"
	"fmt"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/cpulist"
)

// A guest's virtio volumes share one I/O thread. A large request takes several turns of its event loop, which cost far
// more in QEMU's main loop. The guest cannot tell, so one that eucad 0.11.0 started gets the thread when it migrates.
const (
	ioThread     = 1
	ioThreadName = "iothread1" // libvirt's name for it in QEMU
)

// ioThreadOf returns the thread for a disk of a domain that has one, or nil for the main loop.
func ioThreadOf(d hyper.Disk) *uint {
	if d.Epoch == 0 || d.Drive != hyper.Virtio {
		return nil
	}
	return new(uint(ioThread))
}

// pinIOThread describes the CPUs of the I/O thread, which are those of QEMU's other threads.
func pinIOThread(cpus cpulist.List) []libvirtxml.DomainCPUTuneIOThreadPin {
	return []libvirtxml.DomainCPUTuneIOThreadPin{{IOThread: ioThread, CPUSet: cpus.String()}}
}

// repinQEMU moves the threads that work for a running guest. libvirt does not count I/O threads as the emulator's.
func repinQEMU(l *golibvirt.Libvirt, dom golibvirt.Domain, cpus cpulist.List) error {
	if err := l.DomainPinEmulator(dom, cpus.Bitmap(), golibvirt.DomainAffectLive); err != nil {
		return err
	}
	threads, _, err := l.DomainGetIothreadInfo(dom, golibvirt.DomainAffectLive)
	for _, t := range threads {
		if err == nil {
			err = l.DomainPinIothread(dom, t.IothreadID, cpus.Bitmap(), golibvirt.DomainAffectLive)
		}
	}
	return err
}

// inDeviceThread repeats use, which gives a block node to a device, until the node is in the device's thread. QEMU
// moves a device between the I/O thread and the main loop whenever the guest starts or resets it.
func (d *Driver) inDeviceThread(ctx context.Context, dom golibvirt.Domain, node string, use func() error) error {
	err := use()
	for _, thread := range []any{ioThreadName, nil} {
		if err == nil || !strings.Contains(err.Error(), "Different aio context") {
			break
		}
		if err := d.monitor(ctx, dom, "x-blockdev-set-iothread", map[string]any{"node-name": node, "iothread": thread},
			nil); err != nil {
			return fmt.Errorf("move its connection to the guest's I/O thread: %w", err)
		}
		err = use()
	}
	return err
}
