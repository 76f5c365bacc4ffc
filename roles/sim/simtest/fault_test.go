package simtest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing/synctest"
	"time"

	"eucad/hyper"
	netsim "eucad/net/sim"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// headFails breaks something about a head, or mends it.
func (w *world) headFails(zone string) {
	switch n := w.rand.IntN(6); {
	case n == 0:
		w.heads.mu.Lock()
		w.heads.cut = !w.heads.cut
		w.logf("heads cut off from the front end: %v", w.heads.cut)
		w.heads.mu.Unlock()
	case n == 1:
		err := []error{nil, errors.New("simulated failure of the volume server")}[w.rand.IntN(2)]
		w.cloud.Volumes.SetDown(err)
		w.logf("volume server down: %v", err)
	case n == 2 && w.heads.up(zone):
		w.heads.stop(zone)
		w.logf("head of %s is down", zone)
	default:
		w.heads.start(zone)
		w.logf("head of %s starts", zone)
	}
}

// guestEnds has a guest power itself off, or die.
func (w *world) guestEnds(h *host) {
	all, err := h.Driver.List(context.Background())
	if err != nil || len(all) == 0 {
		return
	}
	id := all[w.rand.IntN(len(all))].ID
	how := h.Driver.ShutDown
	if w.rand.IntN(3) == 0 {
		how = h.Driver.Crash
	}
	w.logf("guest %s ends by itself: %v", id, how(id))
}

// crashAgent ends the process of a host or, when all is set, the host itself.
func (w *world) crashAgent(h *host, all bool) {
	if h.Agent() == nil {
		return
	}
	w.logf("%s crashes, the host too: %v", h.Name, all)
	h.kill()
	h.hangUp()
	if all {
		if err := h.Driver.RebootHost(); err != nil {
			w.t.Fatal(err)
		}
		h.net = netsim.New()
		h.net.SetFault(h.fault)
		h.SetNetwork(h.net)
	}
	if w.rand.IntN(2) == 0 {
		h.boot()
	}
}

// rebootHost shuts a host down in order, while messages keep moving. None of its guests may
// count as shut down by itself, or be left running.
func (w *world) rebootHost(h *host) {
	a := h.Agent()
	if a == nil {
		return
	}
	w.logf("%s shuts down", h.Name)
	done := make(chan error, 1)
	var down node.Shutdown
	go func() {
		var err error
		down, err = a.ShutDownGuests(context.Background())
		done <- err
	}()
	for synctest.Wait(); len(done) == 0 && !w.broken; {
		w.pass(time.Second)
	}
	if err := <-done; err != nil {
		w.failf("shutdown of %s: %v", h.Name, err)
	}
	all := h.machines()
	for _, id := range append(down.Clean, down.Forced...) {
		if s, ok := all[id]; ok && s.State != hyper.Stopped {
			w.failf("%s is %s after the shutdown of %s", id, s.State, h.Name)
		}
	}
	w.crashAgent(h, true)
}

// restartFrontEnd ends the front end and makes it anew on its store.
func (w *world) restartFrontEnd() {
	w.logf("front end restarts")
	for _, h := range w.hosts {
		h.session, h.left, h.stale = nil, nil, nil
	}
	w.late = nil // calls of the old process are over
	w.front = w.front.begin()
}

// A wallClock may be set. It never says the same twice, as real ones hardly do,
// though time stands still in a simulation while anybody works.
type wallClock struct{ ahead, reads atomic.Int64 }

func (c *wallClock) now() time.Time {
	return time.Now().Add(time.Duration(c.ahead.Load() + c.reads.Add(1)))
}

// setClock sets the clock of the host or of the front end, ahead or back.
func (w *world) setClock(h *host) {
	c, who := &h.clock, h.Name
	if w.rand.IntN(2) == 0 {
		c, who = &w.clock, "the front end"
	}
	ahead := w.upTo(24*time.Hour) - 12*time.Hour
	w.logf("clock of %s is %v ahead", who, ahead)
	c.ahead.Store(int64(ahead))
}

// networkFails breaks the network of a host, some of it or all, or mends it.
func (w *world) networkFails(h *host) {
	broken := errors.New("simulated failure of the network")
	odd := w.rand.IntN(2)
	switch what := w.rand.IntN(6); what {
	case 0:
		h.fault = func(string, string) error { return broken }
	case 1: // one VPC of two
		h.fault = func(op, id string) error {
			if op == "apply" && int(id[len(id)-1])%2 == odd {
				return broken
			}
			return nil
		}
	case 2, 3:
		fails := []string{"open", "plug"}[odd]
		h.fault = func(op, _ string) error {
			if op == fails {
				return broken
			}
			return nil
		}
	default:
		h.fault = nil
	}
	w.logf("network of %s fails: %v", h.Name, h.fault != nil)
	h.net.SetFault(h.fault)
}

// diskFails makes the host unable to keep its plan, or mends that.
func (w *world) diskFails(h *host) {
	from, to := filepath.Dir(h.keep), filepath.Dir(h.keep)+".away"
	if h.full {
		from, to = to, from
	}
	h.full = !h.full
	w.logf("%s can keep its plan: %v", h.Name, !h.full)
	if err := os.Rename(from, to); err != nil {
		w.t.Fatal(err)
	}
}

// cordon takes a node out of service, or into it again.
func (w *world) cordon(h *host) {
	w.front.write(func(tx store.Tx) error {
		n, ok, err := ec2.Nodes.Find(context.Background(), tx, h.Name)
		if err != nil || !ok {
			return err
		}
		n.Cordoned = !n.Cordoned
		n.Drain = ""
		if n.Cordoned {
			n.Drain = []cloud.Drain{"", cloud.DrainAll, cloud.DrainRestart}[w.rand.IntN(3)]
		}
		w.logf("%s cordoned: %v, drained: %q", n.Name, n.Cordoned, n.Drain)
		return ec2.Nodes.Put(context.Background(), tx, n)
	})
}

// cordoned returns the nodes that take no more instances.
func (w *world) cordoned() map[string]bool {
	out := map[string]bool{}
	for _, n := range w.table().nodes {
		out[n.Name] = n.Cordoned
	}
	return out
}

// removeNode lets a node out of the cloud, if it is no head and has nothing.
func (w *world) removeNode(h *host) {
	if h.removed || h.head {
		return
	}
	ctx := context.Background()
	w.front.write(func(tx store.Tx) error {
		all, err := ec2.Residents(ctx, tx.Rx, h.Name)
		if err != nil || len(all) > 0 {
			return err
		}
		strays, err := ec2.StraysOnNode(ctx, tx.Rx, h.Name)
		if err != nil || len(strays) > 0 {
			return err
		}
		h.removed = true
		return ec2.Nodes.Delete(ctx, tx, cloud.Node{Name: h.Name})
	})
	if h.removed {
		w.logf("%s is removed", h.Name)
		w.crashAgent(h, true)
	}
}

// moveHead has another host be the head of its zone, or meets the world
// otherwise: the network of all its hosts changes.
func (w *world) moveHead(h *host) {
	if h.removed {
		return
	}
	ctx := context.Background()
	w.front.write(func(tx store.Tx) error {
		k, _, err := ec2.Clusters.Find(ctx, tx, h.Zone)
		if err != nil {
			return err
		}
		k.Head, k.Net, k.Regime = h.Name, h.row.Net, string([]plan.Regime{plan.Edge, plan.Head}[w.rand.IntN(2)])
		return ec2.Clusters.Put(ctx, tx, k)
	})
	for _, o := range w.hosts {
		if o.Zone == h.Zone {
			o.head = o == h
		}
	}
	w.logf("%s is the head of %s", h.Name, h.Zone)
}

// addNode takes a node that was removed into the cloud again, as a new one.
func (w *world) addNode(h *host) {
	if !h.removed {
		return
	}
	w.logf("%s is added", h.Name)
	h.removed = false
	if err := os.Remove(h.keep); err != nil && !errors.Is(err, os.ErrNotExist) {
		w.t.Fatal(err)
	}
	if err := h.Register(context.Background()); err != nil {
		w.t.Fatal(err)
	}
	h.boot()
}

// mend makes all of a host work.
func (h *host) mend() {
	h.CutFrontEnd(false)
	h.CutHead(false)
	h.Driver.FailStarts(0, nil)
	h.Driver.SetMissingPCI()
	h.Driver.SetDelays(time.Second, time.Second)
	h.fault = nil
	h.net.SetFault(nil)
	if h.full {
		h.w.diskFails(h)
	}
	if h.Agent() == nil {
		h.boot()
	}
}
