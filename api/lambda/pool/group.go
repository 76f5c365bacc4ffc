package pool

import (
	"context"
	"slices"
	"time"

	"eucad/api/serviceguest"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	maxStarting = 2                // guests of one function, so that a burst is served mostly by those that it has
	retryTime   = time.Second      // between attempts to start a guest
	loadTime    = 5 * time.Minute  // to send and unpack the code
	waitTime    = 30 * time.Second // for capacity; less than clients wait for an answer
)

type groupKey struct{ arn, revision string }

// A group is the guests of one Function, and the calls that wait for them. Pool.mu guards it.
type group struct {
	*Function
	slots int // of each guest
	hosts []*host

	waiting   int           // calls
	starting  int           // guests
	blocked   int           // of those, how many wait for capacity
	launching int           // and how many are being launched or loaded
	changed   chan struct{} // closed and replaced when waiting calls should look again
	failure   error         // of the last start that has failed
	failures  int           // counts those that were not for lack of capacity

	retired bool
	cold    bool // it has taken a guest, and no spare has been started since
}

// A host is a guest that has loaded its function.
type host struct {
	guest  *serviceguest.Guest
	worker Worker
	slots  []slot
	busy   int
	used   time.Time
}

func (h *host) leaving() bool { return h.guest.Err() != nil || isClosed(h.guest.Outdated()) }

// serves reports whether a guest of the group takes calls.
func (g *group) serves() bool {
	return slices.ContainsFunc(g.hosts, func(h *host) bool { return !h.leaving() })
}

func (g *group) broadcast() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// endIfUnused ends the idle guests that are to get no more calls.
func (g *group) endIfUnused() {
	for _, h := range g.hosts {
		switch {
		case h.busy > 0:
		case h.leaving():
			h.guest.End("its node is drained, its software is outdated, or another function needs its quota")
		case g.retired && g.waiting == 0:
			h.guest.End("its function was changed or deleted")
		}
	}
}

func (p *Pool) groupOf(f *Function) *group {
	key := groupKey{f.ARN, f.Revision}
	if p.groups[key] == nil {
		_, slots := sizeFor(f)
		p.groups[key] = &group{Function: f, slots: slots, changed: make(chan struct{})}
	}
	return p.groups[key]
}

// tidy follows each change after which a group may have less to do. p.mu is held.
func (p *Pool) tidy(g *group) {
	g.endIfUnused()
	if len(g.hosts)+g.waiting+g.starting == 0 {
		delete(p.groups, groupKey{g.ARN, g.Revision})
	}
}

// grow adds a guest. While there is no capacity, it evicts idle guests and tries again as long as calls wait.
func (p *Pool) grow(g *group) {
	h, release, err := p.startHost(g)
	for isShortage(err) && p.awaitCapacity(g, err) {
		h, release, err = p.startHost(g)
	}
	p.mu.Lock()
	if err == nil {
		g.hosts, g.cold = append(g.hosts, h), true
	} else if !isShortage(err) {
		g.failure = err
		g.failures++
	}
	if err != nil && g.serves() {
		p.pause() // the waiting calls would try again at once
	}
	g.starting--
	g.broadcast()
	p.tidy(g)
	p.mu.Unlock()
	if err == nil {
		defer release()
		p.keepHost(g, h)
	}
}

// pause releases p.mu for retryTime.
func (p *Pool) pause() {
	p.mu.Unlock()
	defer p.mu.Lock()
	clock.Sleep(p.life, p.clock, retryTime)
}

func isShortage(err error) bool {
	code := cloud.FaultCode(err)
	return code == serviceguest.OverQuota || code == serviceguest.NoCapacity
}

// awaitCapacity reports whether the guest is still needed.
func (p *Pool) awaitCapacity(g *group, shortage error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if cloud.FaultCode(shortage) == serviceguest.NoCapacity {
		p.freeCapacity(g.Spec())
	} else if p.freeQuota(g) { // that is free at once
		return true
	}
	g.failure = shortage
	g.blocked++
	g.broadcast()
	p.pause()
	g.blocked--
	return p.life.Err() == nil && g.waiting > (g.starting-1)*g.slots
}

func (p *Pool) startHost(g *group) (_ *host, release func(), _ error) {
	if _, err := g.Credentials(p.life); err != nil { // without them, the guest would start in vain
		return nil, nil, err
	}
	spec := g.Spec()
	spec.Resource = g.ARN
	p.mu.Lock()
	spec.Extra = g.serves() || g.launching > 0
	g.launching++
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		g.launching--
	}()
	guest, err := p.obtain(g.Function, spec)
	if err != nil {
		return nil, nil, err
	}
	guest.Assign(g.ARN)
	w, release := p.connect(guest)
	ctx, cancel := context.WithTimeout(p.life, loadTime)
	defer cancel()
	if err := g.Load(ctx, guest, w); err != nil {
		guest.End("it could not load its function: " + err.Error())
		release()
		return nil, nil, err
	}
	return &host{guest: guest, worker: w, slots: make([]slot, g.slots), used: p.clock.Now()}, release, nil
}

// keepHost returns when a guest has ended, which it does after idleTime.
func (p *Pool) keepHost(g *group, h *host) {
	idle := p.clock.NewTimer(idleTime)
	defer idle.Stop()
	for outdated, ended := h.guest.Outdated(), false; !ended; {
		select {
		case <-idle.C():
		case <-outdated:
			outdated = nil
		case <-h.guest.Done():
		case <-p.life.Done():
			h.guest.End("eucad has stopped")
		}
		p.mu.Lock()
		left := idleTime - clock.Since(p.clock, h.used)
		if left <= 0 && h.busy == 0 {
			h.guest.End("its function had no calls")
		}
		if ended = h.guest.Err() != nil; ended {
			g.hosts = slices.DeleteFunc(g.hosts, func(o *host) bool { return o == h })
		}
		g.broadcast()
		p.tidy(g)
		p.mu.Unlock()
		idle.Reset(max(left, time.Minute))
	}
}
