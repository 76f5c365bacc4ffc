package libvirt

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
	"eucad/store/block"
)

// serveVolume serves a volume at a socket, which it makes, until the returned stop.
func serveVolume(t *testing.T, s *block.Server, id, path string) (stop func()) {
	t.Helper()
	os.Remove(path)
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				if err := s.Serve(ctx, c, id, "n1", 1); err != nil {
					t.Log(err)
				}
			}()
		}
	}()
	return func() {
		cancel()
		l.Close()
		<-done
	}
}

// A pool is a volume server for the guests of one libvirtd.
type pool struct {
	t      *testing.T
	server *block.Server
	dir    string
	stop   map[string]func() // ends the serving of a volume
}

func newPool(t *testing.T, dm *libvirttest.Daemon) *pool {
	t.Helper()
	s, err := block.Open(block.Options{Dir: filepath.Join(t.TempDir(), "volumes")})
	if err != nil {
		t.Fatal(err)
	}
	p := &pool{t: t, server: s, dir: dm.Dir, stop: map[string]func(){}}
	t.Cleanup(func() {
		for _, stop := range p.stop {
			stop()
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// missing returns a guest's nth disk, whose volume the server does not have yet.
func (p *pool) missing(n int) hyper.Disk {
	id := fmt.Sprintf("vol-%017d", n)
	d := hyper.Disk{ID: id, Path: filepath.Join(p.dir, id), Format: "raw", Epoch: 1, Target: "vd" + string(rune('a'+n))}
	if n >= 26 {
		d.Target = "vda" + string(rune('a'+n-26))
	}
	p.serve(d)
	return d
}

// disk returns a guest's nth disk, of 1 GiB.
func (p *pool) disk(n int) hyper.Disk { return p.grow(p.missing(n), 1) }

func (p *pool) serve(d hyper.Disk) { p.stop[d.ID] = serveVolume(p.t, p.server, d.ID, d.Path) }

// grow makes or grows the volume of d.
func (p *pool) grow(d hyper.Disk, gib int64) hyper.Disk {
	p.t.Helper()
	d.SizeBytes = gib << 30
	if err := p.server.Make(p.t.Context(), block.Spec{ID: d.ID, Size: d.SizeBytes}); err != nil {
		p.t.Fatal(err)
	}
	return d
}

// watchingGuest returns a guest that says on its console whenever its devices change. It does no
// I/O, so it only learns what QEMU tells it.
func watchingGuest(t *testing.T, dm *libvirttest.Daemon) hypertest.Guest {
	return hypertest.NewGuest(t).With(t, dm.Dir, `while sleep 0.5; do
	disks=0 sectors=0 nics=0
	for f in /sys/block/vd*/size; do read -r n <"$f" && : $((disks += 1, sectors += n)); done 2>/dev/null
	for f in /sys/class/net/eth*; do [ -e "$f" ] && : $((nics += 1)); done
	now="sees $disks disks, $((sectors >> 21)) GiB, $nics interfaces."
	[ "$now" = "$was" ] || echo "$now"
	was=$now
done`, nil)
}

// applyDetaching applies m until its guest has released what m does not have, as a node would.
func applyDetaching(t *testing.T, d *Driver, m hyper.Machine) {
	t.Helper()
	holds := func(err error) bool { return errors.Is(err, errHoldsDisk) || errors.Is(err, errHolds) }
	err := d.Apply(t.Context(), m)
	for until := time.Now().Add(time.Minute); holds(err) && time.Now().Before(until); {
		time.Sleep(100 * time.Millisecond)
		err = d.Apply(t.Context(), m)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A running guest gets a disk of a volume server, sees it grow and releases it. A disk that
// fails blocks no other device. The guest waits while the server is away.
func TestDisksWhileRunning(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m, pool := open(t, dm), machine(dm.Dir), newPool(t, dm)
	disks := []hyper.Disk{pool.disk(0), pool.disk(1)}
	disks[0].Ops.Steady, disks[1].Ops.Steady = 3000, 3000
	m.Disks = slices.Clone(disks[:1]) // the driver keeps the slice
	boot(t, d, &m, watchingGuest(t, dm))
	set := func(disks ...hyper.Disk) {
		t.Helper()
		m.Disks = slices.Clone(disks)
		applyDetaching(t, d, m)
	}
	sees := func(what string) {
		t.Helper()
		hypertest.AwaitConsole(t, d, m.ID, "sees "+what, 1)
	}
	set(disks...)
	sees("2 disks, 2 GiB")
	disks[1] = pool.grow(disks[1], 3)
	disks[1].Ops.Steady = 6000
	set(disks...)
	sees("2 disks, 4 GiB")
	disks[0], disks[1] = pool.grow(disks[0], 2), pool.grow(disks[1], 4)
	set(disks...)
	sees("2 disks, 6 GiB")
	set(disks[0])
	sees("1 disks, 2 GiB")

	broken := pool.missing(2)
	broken.SizeBytes, disks[0] = 1<<30, pool.grow(disks[0], 3)
	dm.Tap(t, "tap1")
	m.Disks, m.NICs = []hyper.Disk{broken, disks[0], disks[1]}, []hyper.NIC{{Tap: "tap1", MAC: "02:00:00:00:00:01"}}
	err := d.Apply(t.Context(), m)
	if partial, ok := errors.AsType[*hyper.DeviceError](err); !ok || !strings.Contains(err.Error(), broken.ID) ||
		!slices.Equal(partial.Disks, []string{disks[0].ID, disks[1].ID}) || !slices.Equal(partial.Taps, []string{"tap1"}) {
		t.Fatalf("Apply with a broken disk = %#v (%[1]v); want a DeviceError that lists the other devices", err)
	}
	sees("2 disks, 7 GiB, 1 interfaces")
	set(disks...)

	// The server is away, and what the guest asks for meanwhile is answered when it is back.
	dom := domainOf(t, d, m)
	for _, disk := range disks {
		pool.stop[disk.ID]()
	}
	read := make(chan error, 1)
	go func() {
		read <- d.monitor(t.Context(), dom, "human-monitor-command",
			map[string]any{"command-line": "qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend \"read 0 512\""}, nil)
	}()
	select {
	case err := <-read:
		t.Fatalf("QEMU does not wait for the server: %v", err)
	case <-time.After(300 * time.Millisecond):
	}
	for _, disk := range disks {
		pool.serve(disk)
	}
	m.Boot++ // QEMU resets it only once it has its answer
	set(disks...)
	if err := <-read; err != nil {
		t.Error(err)
	}
	if now, _, err := d.find(t.Context(), m.ID, m.UUID); err != nil || now.ID != dom.ID {
		t.Errorf("it is domain %d, %v; it was %d, and that has its taps", now.ID, err, dom.ID)
	}
}

// libvirt stops listing a disk before QEMU has flushed and closed it. If the volume server is away at that moment,
// the disk must not count as detached: the node would remove its socket, and QEMU would wait for ever.
func TestDetachWaitsForFlush(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m, pool := open(t, dm), machine(dm.Dir), newPool(t, dm)
	root, data := pool.disk(0), pool.disk(1)
	m.Disks = []hyper.Disk{root, data}
	boot(t, d, &m, watchingGuest(t, dm))
	hypertest.AwaitConsole(t, d, m.ID, "sees 2 disks", 1)
	dom := domainOf(t, d, m)
	err := d.monitor(t.Context(), dom, "human-monitor-command",
		map[string]any{"command-line": `qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "write 0 512"`}, nil)
	if err != nil {
		t.Fatal(err)
	}
	pool.stop[data.ID]()
	if err := os.WriteFile(data.Path, nil, 0o600); err != nil { // refuses connections, like a node without a server
		t.Fatal(err)
	}

	m.Disks, m.Leaving = []hyper.Disk{root}, []hyper.Disk{data}
	apply := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		return d.Apply(ctx, m)
	}
	tier.WaitUntil(t, "libvirt drops the disk", func() bool {
		if err := apply(); err == nil {
			t.Fatal("the disk was detached without its volume server")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		have, err := d.disks(ctx, dom)
		// libvirt 11 does not describe the domain until the flush has ended.
		return err == nil && have[data.ID] == nil || errors.Is(err, context.DeadlineExceeded)
	})
	if err := apply(); err == nil {
		t.Error("the disk counts as detached while QEMU waits to flush it")
	}
	pool.serve(data)
	tier.Wait(t, 3*time.Minute, "the detachment", apply)
}
