package libvirt

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

// A volume server that does not answer holds QEMU in its start, as pinning does.
func TestSlowStartWithDevices(t *testing.T) {
	t.Parallel()
	ctx, dm := t.Context(), libvirttest.NewPrivate(t)
	d, pool := open(t, dm), newPool(t, dm)
	// interrupt returns a machine whose start has lost its caller, and QEMU's connection for its disk.
	interrupt := func(n int) (hyper.Machine, net.Conn) {
		m, disk := machine(dm.Dir), pool.disk(n)
		m.PCI, m.Disks = []string{"0000:01:00.0"}, []hyper.Disk{disk}
		pool.stop[disk.ID]()
		l, err := net.Listen("unix", disk.Path)
		if err := errors.Join(err, d.prepare(ctx, m), d.lend(ctx, m)); err != nil {
			t.Fatal(err)
		}
		call, cancel := context.WithCancel(ctx)
		ended := make(chan error)
		go func() {
			err := d.create(call, qemuDomain("qemu", m, d.machineDir(m.ID)), m)
			l.Close()
			ended <- err
		}()
		c, _ := l.Accept()
		cancel()
		if err := <-ended; c == nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		pool.serve(disk)
		return m, c
	}

	m, c := interrupt(0)
	first := domainOf(t, d, m)
	if all, err := d.List(ctx); err != nil || all[0].State != hyper.Stopped {
		t.Fatalf("while it starts, List = %v, %v", all, err)
	}
	if err := d.Apply(ctx, m); !errors.Is(err, errPinning) {
		t.Fatalf("while it starts, Apply = %v", err)
	}
	go pool.server.Serve(ctx, c, m.Disks[0].ID, "n1", 1)
	tier.WaitUntil(t, "libvirt has started it", func() bool {
		pinning, err := d.isPinning(ctx, m.ID, first)
		return !pinning && err == nil
	})
	var status struct{ Running bool }
	err := errors.Join(d.Apply(ctx, m), d.monitor(ctx, first, "query-status", nil, &status))
	if err != nil || !status.Running || domainOf(t, d, m).ID != first.ID {
		t.Errorf("the first domain does not run: %v", err)
	}

	m, _ = interrupt(1)
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	d.abortStart(cancelled, m)
	if _, found, err := d.findByID(ctx, m.ID); found || err != nil {
		t.Errorf("a cancelled start goes on: %v", err)
	}
}

func TestDevicesWithManyCPUs(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m := open(t, dm), machine(dm.Dir)
	m.CPUs, m.Disks = 256, nil
	x := qemuDomain("qemu", m, dm.Dir)
	if err := addHostdevs(x, []string{"0000:01:00.0"}); err != nil {
		t.Fatal(err)
	}
	x.Devices.Hostdevs = nil // this host need not have VFIO
	var command string
	err := d.client.call(t.Context(), createTime, func(l *golibvirt.Libvirt) error {
		xml, err := x.Marshal()
		if err == nil {
			command, err = l.ConnectDomainXMLToNative("qemu-argv", xml, 0)
		}
		return err
	})
	if err != nil || !strings.Contains(command, `"caching-mode":true`) || !strings.Contains(command, `"aw-bits":48`) {
		t.Errorf("%v; want an IOMMU for VFIO in: %s", err, command)
	}
}
