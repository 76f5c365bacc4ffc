package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/node/lend"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

const (
	evictEvery = time.Second // between checks of a workstation's state and deadlines

	// frontEndGrace is how long after a workstation has closed the front end has to start migrations. Then the node
	// gives the other guests their notice.
	frontEndGrace = 10 * time.Second

	// evictionTime is how long after a workstation has closed its guests are asked to shut down at the latest.
	evictionTime = frontEndGrace + cloud.SpotNotice
)

const _ = uint(lend.EvictionTime - evictionTime - plan.ShutdownTime) // doesn't compile if a reclaim would cut in

// isSpot reports whether the plan describes a Spot instance that has not ended.
func isSpot(m *plan.Machine) bool { return m.Metadata != nil && m.Metadata.Spot != nil }

// evict follows the workstation's state until ctx ends, and makes Spot instances leave while it is closed.
func (a *Agent) evict(ctx context.Context) error {
	var awake sync.WaitGroup
	defer awake.Wait()
	awake.Go(func() { a.keepAwake(ctx) })
	ticks, stop := a.clock.Tick(evictEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		was := a.opt.Lender.State()
		a.opt.Lender.Update(ctx)
		now := a.opt.Lender.State()
		if was.State == cloud.LendingClosed && now.State != cloud.LendingClosed {
			a.enqueueAll() // starts may have been withheld
		}
		halt, changed := a.stepEvictions(now, a.clock.Wall())
		empty := a.ClosedAndEmpty()
		if a.opt.Lender.SetEmpty(empty); !empty && a.opt.Lender.Heartbeat() {
			a.cutAll(halt)
		}
		if changed {
			a.keepLater()
			_ = a.keepNow() // keepPlan reports errors, and a full disk must not keep the owner waiting
		}
		var wg sync.WaitGroup
		for id, force := range halt { // not by workers, which may be waiting for a volume server
			wg.Go(func() {
				err := a.within(ctx, pauseTime, func(ctx context.Context) error { return a.opt.Driver.Halt(ctx, id, force) })
				if err != nil && ctx.Err() == nil {
					a.log.Error("cannot shut down an evicted guest", "instance", id, "err", err)
				}
			})
		}
		wg.Wait()
	}
}

// cutAll adds all guests to those whose power is to be cut.
func (a *Agent) cutAll(halt map[string]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, m := range a.machines {
		if m.alive() {
			halt[id] = true
		}
	}
}

func (a *Agent) enqueueAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(a.machines)) {
		a.enqueue(id, a.machines[id])
	}
}

// stepEvictions issues and expires notices. It returns the guests to shut down, and whether to cut their power.
func (a *Agent) stepEvictions(s cloud.Lending, now time.Time) (halt map[string]bool, changed bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	halt = map[string]bool{}
	for _, id := range slices.Sorted(maps.Keys(a.machines)) {
		m := a.machines[id]
		if !isSpot(&m.want) || m.passed {
			continue
		}
		e := m.nextEviction(s, now)
		if e != m.eviction {
			a.log.Info("evicting a Spot instance", "instance", id, "reason", e.Reason, "deadline", e.Deadline,
				"expired", !e.Expired.IsZero())
			m.eviction, changed = e, true
			a.told++
			a.reports.add(m.status())
			if m.evicted() && m.leave != nil {
				m.leave()
			}
		}
		if m.evicted() && m.alive() {
			frozen := m.paused || m.known.State == hyper.Still // it cannot react to the request
			halt[id] = frozen || now.Sub(e.Expired) >= plan.ShutdownTime
		}
	}
	return halt, changed
}

// nextEviction returns the eviction that m should have now. It never modifies one, because reports share them.
func (m *machine) nextEviction(s cloud.Lending, now time.Time) *plan.Eviction {
	gone := !m.alive() && !m.busy
	if e := m.eviction; e != nil {
		next := *e
		switch {
		case e.Expired.After(now): // the clock was set back
			next.Expired = now
		case !e.Expired.IsZero():
			return e
		case gone, !now.Before(e.Deadline):
			next.Expired = now
		case e.Deadline.Sub(now) > evictionTime: // likewise
			next.Issued, next.Deadline = now, now.Add(cloud.SpotNotice)
		default:
			return e
		}
		return &next
	}
	grace := frontEndGrace
	if m.want.To != "" && m.stays == nil {
		grace = cloud.MigrationGrace
	}
	switch {
	case s.State != cloud.LendingClosed, m.want.From != "" && m.known.State != hyper.Running:
		return nil
	case !m.alive() && (m.want.Power != hyper.On || m.dead >= m.want.Boot): // it had ended anyway
		return nil
	case now.Sub(s.Closed) < grace:
		return nil
	}
	e := &plan.Eviction{Launched: m.want.Metadata.Launched, Issued: now, Deadline: s.Closed.Add(evictionTime),
		Reason: s.Reason}
	if grace == frontEndGrace && now.Sub(s.Closed) < grace+2*evictEvery {
		e.Deadline = now.Add(cloud.SpotNotice) // the wait for this tick must not shorten the notice
	}
	if gone || e.Deadline.Before(now) {
		e.Deadline, e.Expired = now, now
	}
	return e
}

// alive reports whether m has a guest that occupies the host.
func (m *machine) alive() bool { return isAlive(m.known) }

func isAlive(s hyper.Status) bool { return s.State == hyper.Running || s.State == hyper.Still }

// evicted reports whether the notice period of m's eviction is over.
func (m *machine) evicted() bool { return m.eviction != nil && !m.eviction.Expired.IsZero() }

// setEviction gives m an eviction, unless that is of another start than the one in its plan.
func (m *machine) setEviction(e *plan.Eviction) {
	if m.eviction = e; e != nil && !(isSpot(&m.want) && m.want.Metadata.Launched.Equal(e.Launched)) {
		m.eviction = nil
	}
}

// restoreEvictions takes the evictions that were saved with the plan.
func (a *Agent) restoreEvictions(all map[string]*plan.Eviction) {
	if a.opt.Lender == nil {
		return
	}
	for id, e := range all {
		a.update(id, func(m *machine) { m.setEviction(e) })
	}
}

// withheld reports whether a workstation refuses to start or reconfigure a guest. a.mu is held.
func (a *Agent) withheld(want *plan.Machine, known hyper.Status) bool {
	m := a.machines[want.ID]
	if m == nil || !isSpot(want) {
		return false
	}
	if known.State == hyper.Still && want.From == "" {
		return false // after a cancelled migration it resumes, so that it can shut down cleanly
	}
	if isAlive(known) {
		return m.evicted()
	}
	return m.eviction != nil || a.opt.Lender.State().State == cloud.LendingClosed
}

// metadata returns m's metadata with the workstation's own recommendation and notice, where they are earlier than
// the front end's.
func (m *machine) metadata(s cloud.Lending) cloud.Metadata {
	meta := *m.want.Metadata
	meta.Role = m.currentRole()
	if meta.Spot == nil {
		return meta
	}
	spot := *meta.Spot
	advance := func(t *time.Time, to time.Time) {
		if !to.IsZero() && (t.IsZero() || to.Before(*t)) {
			*t = to
		}
	}
	advance(&spot.Rebalance, s.Since)
	if e := m.eviction; e != nil {
		advance(&spot.Rebalance, e.Issued)
		advance(&spot.Deadline, e.Deadline)
	}
	meta.Spot = &spot
	return meta
}
