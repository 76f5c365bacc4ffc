package linux

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"eucad/net/nft"
)

// repeats is how often a gated host announces an address again, once with each Renew. A router that misses the
// announcement after a takeover would keep sending to the old host.
const repeats = 3

// stall is how much longer than allowed the gate may stay open because writing it took so long. It must be less
// than the time between the end of a gateway's lease and its replacement.
const stall = 1500 * time.Millisecond

// A gate limits how long the host answers for public addresses; see fabric.Config.Gated.
type gate struct {
	on     atomic.Bool               // the kernel has it, or is to
	until  atomic.Pointer[time.Time] // never nil
	repeat map[netip.Addr]int        // announcements still due
}

// closed reports whether the host must be silent now. It needs no lock.
func (g *gate) closed() bool { return g.on.Load() && !time.Now().Before(*g.until.Load()) }

// adoptGate takes over the gate of an earlier process, so that a quick restart interrupts nothing.
func (f *Fabric) adoptGate() {
	now := time.Now()
	left, exists := f.table.Gate().Left()
	g := f.outside.gate
	g.until.Store(new(now.Add(left)))
	g.on.Store(exists)
}

// setGated installs or removes the gate.
func (f *Fabric) setGated(gated bool) error {
	g := f.outside.gate
	if gated && f.opt.PublicInterface != "" {
		g.on.Store(true)
		return f.putGate()
	}
	if !g.on.Load() {
		return nil
	}
	if err := f.table.Gate().Remove(); err != nil {
		return err
	}
	f.outside.unheard = f.outside.unheard || g.closed()
	g.on.Store(false)
	return nil
}

// putGate writes the gate to the kernel. If that fails, eucad itself stops answering.
func (f *Fabric) putGate() error {
	g := f.outside.gate
	if !g.on.Load() || !f.configured {
		return nil
	}
	what := nft.Gated{Device: f.opt.PublicInterface, IPv4: f.outside.public, Own: f.hostAddrs}
	if KernelHasIPv6() {
		what.IPv6 = f.last.IPv6Range
	}
	if err := openUntil(*g.until.Load(), func(d time.Duration) error { return f.table.Gate().Open(what, d) }); err != nil {
		g.until.Store(new(time.Time{}))
		return fmt.Errorf("limit the answers for public addresses: %w", err)
	}
	return nil
}

// openUntil opens a gate for the time that is left.
func openUntil(until time.Time, open func(time.Duration) error) error {
	for {
		start := time.Now()
		if err := open(until.Sub(start)); err != nil || time.Since(start) < stall || start.After(until) {
			return err
		}
		// The process stood still, so the kernel began to count too late.
	}
}

// Renew lets the host answer for public addresses for d from now on; see fabric.Network.
func (f *Fabric) Renew(_ context.Context, d time.Duration) error {
	until := time.Now().Add(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return errClosed
	}
	return errors.Join(f.renewPublic(until), f.renewSites(until))
}

func (f *Fabric) renewPublic(until time.Time) error {
	o := &f.outside
	was := o.gate.closed()
	o.gate.until.Store(&until)
	if !o.gate.on.Load() || !f.configured {
		return nil
	}
	err := f.putGate()
	if now := o.gate.closed(); now != was {
		o.unheard = !now
		return errors.Join(err, o.apply(f.routers))
	}
	o.announceAgain()
	return err
}

// announceAgain repeats recent announcements.
func (o *outside) announceAgain() {
	g := o.gate
	maps.DeleteFunc(g.repeat, func(a netip.Addr, due int) bool { return due == 0 || !o.proxy[a] || g.closed() })
	for a := range g.repeat {
		g.repeat[a]--
	}
	o.broadcast(slices.Collect(maps.Keys(g.repeat)))
}
