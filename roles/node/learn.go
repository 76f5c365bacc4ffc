package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
)

// learn reads what machines the host has.
func (a *Agent) learn(ctx context.Context) error {
	a.learnMu.Lock()
	defer a.learnMu.Unlock()
	for wait := 100 * time.Millisecond; ; wait = backoff.Next(wait, 100*time.Millisecond, 5*time.Second) {
		a.mu.Lock()
		a.heard = map[string]bool{}
		a.mu.Unlock()
		all, err := a.opt.Driver.List(ctx)
		if err == nil {
			a.learned(all)
			return nil
		}
		a.log.Debug("cannot list guests", "err", err)
		if !clock.Sleep(ctx, a.clock, wait) {
			return ctx.Err()
		}
	}
}

// learned takes a list of all machines on the host. What an event or a worker
// said since it was asked for is newer.
func (a *Agent) learned(all []hyper.Status) {
	a.mu.Lock()
	defer a.mu.Unlock()
	has := make(map[string]hyper.Status, len(all))
	for _, s := range all {
		has[s.ID] = s
		if a.machines[s.ID] == nil && !a.heard[s.ID] {
			a.others[s.ID] = s
		}
	}
	for id := range a.others {
		if _, ok := has[id]; !ok && !a.heard[id] {
			delete(a.others, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.machines)) { // in one order, so that a simulation replays
		m := a.machines[id]
		if !a.heard[id] {
			s, ok := has[id]
			if !ok {
				s = hyper.Status{ID: id, State: hyper.Absent}
			}
			m.observe(s)
		}
		a.enqueue(id, m)
	}
	a.heard, a.looked = nil, true
}

// noteChange notes that there is news of a machine. a.mu is held.
func (a *Agent) noteChange(id string) {
	if a.heard != nil {
		a.heard[id] = true
	}
}

// watch follows the driver's events.
func (a *Agent) watch(ctx context.Context) error {
	for {
		err := a.opt.Driver.Events(ctx, func(s hyper.Status) {
			if s.ID == "" { // some may be lost
				a.learn(ctx)
				return
			}
			a.event(s)
		})
		if ctx.Err() != nil {
			return nil
		}
		a.log.Error("the hypervisor's event stream ended", "err", err)
		if !clock.Sleep(ctx, a.clock, time.Second) {
			return nil
		}
	}
}

// event notes what the driver saw a machine do, and reports it.
func (a *Agent) event(s hyper.Status) {
	a.mu.Lock()
	defer a.mu.Unlock()
	defer a.release() // this guest may have been what the network was held for
	m := a.machines[s.ID]
	if m == nil {
		if s.Boot >= a.others[s.ID].Boot {
			a.noteChange(s.ID)
			a.others[s.ID] = s
		}
		return
	}
	// It may have been on its way while the machine was started again, or ended.
	if s.Boot < m.known.Boot || m.ended {
		return
	}
	a.noteChange(s.ID)
	a.consoleDue(m, m.known, s)
	s.Paused = false // an event may trail the resume, and nothing would correct it
	m.observe(s)
	a.reports.add(m.status())
	if s.Due || m.want.Power == hyper.On && s.State != hyper.Running && s.Boot < m.want.Boot { // down for a reboot
		a.enqueue(s.ID, m)
	}
}
