package node

import (
	"net"
	"os"
	"slices"
	"testing"

	"eucad/hyper"
	"eucad/net/keeper"
	"eucad/roles/plan"
	"eucad/store/base/trouble"
)

func TestKeptSocketsAreServedOrRemoved(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "kept") // short, for the paths of sockets
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := keeper.Open(dir, &trouble.List{Quiet: true}) // which outlives both agents, and so needs no process
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	v := &farVolumes{served: make(chan hyper.Disk, 1)}
	opt := Options{Sockets: dir, SocketKeeper: store, Volumes: v}
	running := hyper.Machine{ID: one, Boot: 1, Disks: []hyper.Disk{{ID: "vol-1", Epoch: 1}}}
	ended := hyper.Machine{ID: two, Boot: 1, Disks: []hyper.Disk{{ID: "vol-2", Epoch: 1}}}

	before := New(opt)
	for _, m := range []*hyper.Machine{&running, &ended} {
		if err := before.sockets.open(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	before.sockets.close()
	qemu, err := net.Dial("unix", running.Disks[0].Path)
	if err != nil {
		t.Fatalf("between two agents: %v", err)
	}
	defer qemu.Close()

	a := New(opt) // without workers
	defer a.sockets.close()
	a.learned([]hyper.Status{{ID: one, State: hyper.Running, Boot: 1}, {ID: two, State: hyper.ShutDown, Boot: 1}})
	a.removeDeadSockets()
	if err := a.Deliver(plan.Batch{Full: true, Machines: []plan.Machine{{Machine: running}}}); err != nil {
		t.Fatal(err)
	}
	if d := <-v.served; d.ID != "vol-1" {
		t.Errorf("served %s", d.ID)
	}
	if got := store.UnixPaths(); !slices.Equal(got, []string{running.Disks[0].Path}) {
		t.Errorf("kept %q, want only the running guest's", got)
	}
	a.sockets.keep(one, nil)
	if left, _ := os.ReadDir(dir); len(left)+len(store.UnixPaths()) > 0 {
		t.Errorf("after its end, %v and %q remain", left, store.UnixPaths())
	}
}
