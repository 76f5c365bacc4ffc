package block

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// A pool on a local disk acknowledges writes from the page cache. They are lost if the host goes
// down before the next flush, or if the kernel fails to write them back. A guest that went on would
// commit its journal on top of missing data, and QEMU reconnects without telling it. So the leases
// of that time become stale, and are refused until their guests have been restarted.

// ErrWritesLost says that acknowledged writes were lost, and that the guest has to be restarted.
var ErrWritesLost = errors.New("acknowledged writes were lost: the guest is refused until it restarts")

const (
	// lostBoot is the about.Boot of a volume whose loss has been recorded in its leases, and
	// whose table has yet to be rebuilt.
	lostBoot = "lost"

	// flushedFile holds the byte 1 while a volume has no unflushed writes.
	flushedFile = "flushed"

	// A volume without writes for this long is flushed, so that its guest survives a crash of the host.
	idleFlush = 5 * time.Second
)

// tableValid reports whether the file "now" describes the volume. v.mu is held.
func (v *volume) tableValid() bool {
	if v.failed.Load() || v.about.Boot != "" && v.about.Boot != v.home().boot {
		return false
	}
	_, err := os.Stat(v.path("now"))
	return !errors.Is(err, fs.ErrNotExist)
}

// recordLoss makes the volume's leases stale if it was left with unflushed writes that are gone.
// v.mu is held, and the volume is not open.
func (v *volume) recordLoss() error {
	if v.about.Boot == "" || v.about.Boot == lostBoot || v.tableValid() {
		return nil
	}
	a := v.about
	a.Boot = lostBoot
	flushed, _ := os.ReadFile(v.path(flushedFile)) // without it, assume the worst
	lost := !a.WriteThrough && string(flushed) != "\x01"
	if lost {
		a.Stale, a.Guests = true, maps.Clone(a.Guests)
		for guest, l := range a.Guests {
			l.Stale = true
			a.Guests[guest] = l
		}
	}
	if err := v.home().pool.keep(a); err != nil {
		return err
	}
	if lost {
		slog.Warn("unflushed writes were lost: guests must restart before they use the volume", "volume", a.ID)
	}
	v.about.Boot, v.about.lease, v.about.Guests = a.Boot, a.lease, a.Guests
	v.failed.Store(false)
	return nil
}

// fail takes a volume out of service after a failed sync. Linux reports such a failure once and
// discards the data, so another sync would succeed without having written it.
func (v *volume) fail(cause error) error {
	if v.failed.CompareAndSwap(false, true) {
		// The absent table tells the next process, and removing it works on a full disk.
		cause = errors.Join(cause, os.Remove(v.path("now")))
		v.s.opt.Troubles.Set(flushTrouble+v.about.ID, fmt.Errorf("unflushed writes were lost, so the affected guests "+
			"are restarted: %w", cause), "check the disk and the free space of "+v.home().Dir)
	}
	return ErrWritesLost
}

const flushTrouble = "the last flush of volume "

// dropCache discards cached pages after a failed sync: they may hold data that the disk has not.
func dropCache(f *os.File) {
	if err := evictCached(f); err != nil {
		slog.Warn("cannot drop cached pages", "file", f.Name(), "err", err)
	}
}

// modify calls write for the part of n bytes from off on that is in each block, or else whole, if that is set and all
// blocks are prepared. Before the first write after an idle time it durably notes that the volume has unflushed writes.
func (v *volume) modify(ctx context.Context, off, n int64, whole func() error,
	write func(block, at, n int64) error) error {
	if err := v.dirty.Load().admit(ctx); err != nil {
		return err
	}
	v.gate.RLock()
	defer v.gate.RUnlock()
	if v.through && ctx.Err() != nil {
		return errSlow
	}
	if v.inDoubt {
		return notServed(v.id)
	}
	if v.failed.Load() {
		return ErrWritesLost
	}
	if !v.through && !v.unflushed.Load() {
		if err := v.markUnflushed(ctx); err != nil {
			return err
		}
	}
	defer v.busy.Store(true)
	if whole != nil && n > 0 && v.prepared(off, n) {
		return whole()
	}
	if !v.through || off%BlockSize+n <= BlockSize {
		return eachBlock(off, n, write)
	}
	// Each block costs a round trip to the pool.
	var g errgroup.Group
	g.SetLimit(parallelBlocks)
	_ = eachBlock(off, n, func(block, at, n int64) error { // which returns only our nil
		g.Go(func() error { return write(block, at, n) })
		return nil
	})
	return g.Wait()
}

// parallelBlocks covers a request of adviceMost bytes that is not aligned.
const parallelBlocks = adviceMost/BlockSize + 1

func (v *volume) markUnflushed(ctx context.Context) error {
	if ctx.Err() != nil {
		return errSlow
	}
	v.newMu.Lock()
	defer v.newMu.Unlock()
	if v.unflushed.Load() {
		return nil
	}
	v.settled.Store(false)
	if err := v.flushed.write(ctx, []byte{0}, 0); err != nil {
		return err
	}
	if err := v.flushed.sync(); err != nil {
		return err
	}
	v.unflushed.Store(true)
	return nil
}

// markFlushed notes that all writes are durable. No write is in progress. Losing the note only
// restarts a guest needlessly.
func (v *volume) markFlushed() {
	if !v.through {
		v.unflushed.Store(false)
		v.settled.Store(v.flushed.write(context.Background(), []byte{1}, 0) == nil)
	}
}

// flushIdle flushes idle volumes until the server closes.
func (s *Server) flushIdle() {
	tick := time.NewTicker(s.opt.idleFlush)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		for _, v := range s.all() {
			v.settle()
		}
	}
}

// all returns the server's volumes, sorted by ID.
func (s *Server) all() []*volume {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.volumes), func(a, b *volume) int { return strings.Compare(a.id, b.id) })
}

// settle flushes an open volume that has not been written since the last call.
func (v *volume) settle() {
	if v.settled.Load() || v.busy.Swap(false) || !v.mu.TryLock() {
		return
	}
	if v.users == 0 || v.through {
		v.mu.Unlock()
		return
	}
	v.users++
	v.mu.Unlock()
	defer v.leave()
	if v.trySync() != nil {
		return
	}
	v.gate.Lock()
	if !v.busy.Load() {
		v.markFlushed()
	}
	v.gate.Unlock()
	v.newMu.Lock() // so that markUnflushed sees its own failures
	defer v.newMu.Unlock()
	if !v.through && v.flushed.sync() != nil {
		v.settled.Store(false)
	}
}

// stale reports whether an attachment belongs to a guest that lost writes. v.mu is held.
func (v *volume) stale(a *attachment) bool {
	return v.about.admits(a) && (v.failed.Load() || v.about.leaseOf(a.guest).Stale)
}

// WritesLost reports whether Serve would refuse a host with ErrWritesLost.
func (s *Server) WritesLost(name, host string, epoch uint64) bool {
	id, guest, _ := strings.Cut(name, "/")
	v, err := s.find(id)
	if err != nil {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.refresh() == nil && v.stale(&attachment{holder: host, guest: guest, epoch: epoch})
}

// Restarted admits a lease (see Fence) again after lost writes. Its holder calls it when the guest
// is powered off.
func (s *Server) Restarted(_ context.Context, name, host string, epoch uint64) error {
	id, guest, _ := strings.Cut(name, "/")
	v, err := s.find(id)
	if errors.Is(err, ErrNoVolume) {
		return nil
	}
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.refresh(); err != nil {
		return err
	}
	if v.failed.Load() {
		return fmt.Errorf("%s is being closed after a failed flush: %w", id, ErrBusy)
	}
	if !v.stale(&attachment{holder: host, guest: guest, epoch: epoch}) {
		return nil
	}
	return v.replaceLease(guest, lease{Holder: host, Epoch: epoch})
}

// Invalidate makes a lease stale, for a volume whose content is about to be replaced.
func (s *Server) Invalidate(name, holder string, epoch uint64) error {
	id, guest, _ := strings.Cut(name, "/")
	v, err := s.add(id)
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.about.Size > 0 || epoch < v.about.leaseOf(guest).Epoch { // another caller was first
		return nil
	}
	return v.replaceLease(guest, lease{Holder: holder, Epoch: epoch, Stale: true})
}
