package libvirt

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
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

// A guest that runs gets a disk of a volume server, sees it grow, goes on when the
// server was away, and lets go of the disk again.
func TestDisksWhileRunning(t *testing.T) {
	dm := libvirttest.NewPrivate(t)
	guest := hypertest.NewGuest(t)
	dir := t.TempDir()
	s, err := block.Open(block.Options{Dir: filepath.Join(dir, "volumes")})
	if err != nil {
		t.Fatal(err)
	}
	d := open(t, dm)
	m := machine(dm.Dir)
	m.MemoryMiB, m.Kernel, m.Initrd, m.Cmdline = 96, guest.Kernel, guest.Initrd, guest.Cmdline
	var disks []hyper.Disk
	var stops []func()
	for i, id := range []string{"vol-00000000000000001", "vol-00000000000000002"} {
		if err := s.Make(t.Context(), block.Spec{ID: id, Size: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dm.Dir, id)
		stops = append(stops, serveVolume(t, s, id, path))
		disks = append(disks, hyper.Disk{ID: id, Path: path, Format: "raw", SizeBytes: 1 << 30, Epoch: 1,
			Target: "vd" + string(rune('b'+i)), Ops: hyper.Pace{Steady: 3000}})
	}
	m.Disks = disks[:1]
	if err := d.Apply(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Remove(context.Background(), m.ID) })
	hypertest.AwaitConsole(t, d, m.ID, hypertest.Ready, 1)
	set := func(disks ...hyper.Disk) {
		t.Helper()
		m.Disks = disks
		err := d.Apply(t.Context(), m)
		for until := time.Now().Add(time.Minute); errors.Is(err, errHoldsDisk) && time.Now().Before(until); {
			time.Sleep(100 * time.Millisecond)
			err = d.Apply(t.Context(), m)
		}
		if err != nil {
			t.Fatal(err)
		}
		dom, running, err := d.find(t.Context(), m.ID, m.UUID)
		if err != nil || !running {
			t.Fatalf("running: %v, %v", running, err)
		}
		if have, err := d.disks(t.Context(), dom); err != nil || len(have) != len(disks) {
			t.Errorf("disks = %v, %v; want %v", have, err, disks)
		}
	}
	set(disks...)
	disks[1].SizeBytes, disks[1].Ops.Steady = 3<<30, 6000
	if err := s.Make(t.Context(), block.Spec{ID: disks[1].ID, Size: 3 << 30}); err != nil {
		t.Fatal(err)
	}
	set(disks...)
	set(disks[0])
	set(disks...)

	// The server is away, and what the guest asks for meanwhile is answered when it is back.
	dom, _, err := d.find(t.Context(), m.ID, m.UUID)
	if err != nil {
		t.Fatal(err)
	}
	for i := range disks {
		stops[i]()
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
	for i, disk := range disks {
		stops[i] = serveVolume(t, s, disk.ID, disk.Path)
		defer stops[i]()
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
