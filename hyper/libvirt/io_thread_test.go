package libvirt

import (
	"slices"
	"testing"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
)

// A guest of eucad 0.11.0 has no I/O thread. It can get and grow volumes all the same, and be moved to other CPUs.
func TestVolumesUseTheIOThreadIfThereIsOne(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m, pool := open(t, dm), machine(dm.Dir), newPool(t, dm)
	boot(t, d, &m, watchingGuest(t, dm))
	dom, disk := domainOf(t, d, m), pool.disk(0)
	set := func(sees string, disks ...hyper.Disk) {
		t.Helper()
		m.Disks = slices.Clone(disks)
		applyDetaching(t, d, m)
		hypertest.AwaitConsole(t, d, m.ID, "sees "+sees, 1)
	}
	wantThread := func(want string) {
		t.Helper()
		var got string
		noError(t, d.monitor(t.Context(), dom, "qom-get",
			map[string]any{"path": "/machine/peripheral/virtio-disk0/virtio-backend", "property": "iothread"}, &got))
		if got != want {
			t.Errorf("the volume's thread is %q, want %q", got, want)
		}
	}
	set("1 disks, 1 GiB", disk)
	wantThread("/objects/" + ioThreadName)
	set("1 disks, 2 GiB", pool.grow(disk, 2))
	set("0 disks")

	noError(t, d.client.call(t.Context(), callTime, func(l *golibvirt.Libvirt) error {
		if err := l.DomainDelIothread(dom, ioThread, golibvirt.DomainAffectLive); err != nil {
			return err
		}
		return repinQEMU(l, dom, []int{0})
	}))
	set("1 disks, 3 GiB", pool.grow(disk, 3))
	wantThread("")
	set("1 disks, 4 GiB", pool.grow(disk, 4))
}
