package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"eucad/hyper"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/block"
)

// shareTick is how long a guest can write beyond its account's share of the disk.
const shareTick = 250 * time.Millisecond

// A diskShare is the front end's restriction of instance store. QEMU writes those files itself, so the node pauses a
// guest that makes them grow, as QEMU does on a full disk.
type diskShare struct {
	current atomic.Pointer[restriction]
	changed loop.Signal
}

type restriction struct {
	block.Restriction
	until time.Time // monotonic
}

// InstanceStore measures the node's own disks, and takes the request's restriction. A restart forgets that.
func (a *Agent) InstanceStore(req plan.InstanceStoreRequest) (s plan.InstanceStore, err error) {
	if r := req.Restriction; r != nil {
		a.share.current.Store(&restriction{*r, a.clock.Now().Add(r.For)})
		a.share.changed.Wake()
	}
	if s.Used, s.Total, err = block.DirSpace(a.opt.Dir); err != nil {
		return s, err
	}
	s.Usage.Bytes = map[string]int64{}
	for id, disks := range a.localDisks() {
		for _, disk := range disks {
			s.Usage.Bytes[disk] = block.AllocatedBytes(a.diskPath(id, disk))
		}
	}
	s.Usage.FileSystem, err = block.FileSystemID(a.opt.Dir)
	return s, err
}

func isLocal(d hyper.Disk) bool { return d.Epoch == 0 }

// isConfined reports whether a machine has a disk on this node, and so cannot have failed over.
func isConfined(m plan.Machine) bool { return !m.Movable && slices.ContainsFunc(m.Disks, isLocal) }

// localDisks returns the IDs of the disks that are files on this node, by machine.
func (a *Agent) localDisks() map[string][]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := map[string][]string{}
	for id, m := range a.machines {
		for _, d := range m.want.Disks {
			if isLocal(d) {
				all[id] = append(all[id], d.ID)
			}
		}
	}
	return all
}

// keepShare enforces restrictions until ctx ends.
func (a *Agent) keepShare(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.share.changed:
		}
		for sizes := a.enforceShare(ctx, nil); len(sizes) > 0 && clock.Sleep(ctx, a.clock, shareTick); {
			sizes = a.enforceShare(ctx, sizes)
		}
	}
}

// enforceShare pauses the restricted guests whose disks have grown, and releases those that are no longer restricted.
// It takes and returns the allocated bytes of the guests that the restriction names.
func (a *Agent) enforceShare(ctx context.Context, before map[string]int64) map[string]int64 {
	r, sizes := a.share.current.Load(), map[string]int64{}
	used, total, err := block.DirSpace(a.opt.Dir)
	full := err == nil && total-used < r.Leave
	for id, disks := range a.localDisks() {
		for _, disk := range disks {
			if r.IDs[disk] && a.clock.Now().Before(r.until) {
				sizes[id] += block.AllocatedBytes(a.diskPath(id, disk))
			}
		}
		size, named := sizes[id]
		if was, known := before[id]; !named || !full {
			a.releaseFromShare(id)
		} else if known && size > was {
			a.pauseForShare(ctx, id)
		}
	}
	return sizes
}

func (a *Agent) pauseForShare(ctx context.Context, id string) {
	first := false
	a.update(id, func(m *machine) {
		first, m.overShare, m.paused, m.reboot = !m.overShare, true, true, reboot{}
		if first {
			a.reports.add(m.status())
		}
	})
	err := a.within(ctx, pauseTime, func(ctx context.Context) error { return a.opt.Driver.Pause(ctx, id) })
	if err != nil {
		a.log.Error("cannot pause a guest whose instance store fills the disk", "instance", id, "err", err)
	} else if first {
		a.log.Warn("guest is paused: its account has reached its share of the nearly full disk", "instance", id)
	}
}

func (a *Agent) releaseFromShare(id string) {
	a.update(id, func(m *machine) {
		if m.overShare && !a.stopped {
			m.overShare = false
			a.enqueue(id, m)
		}
	})
}
