package pool

import (
	"log/slog"
	"slices"

	"eucad/api/serviceguest"
)

const evicted = "another function needed its capacity"

// idle returns the guests of an account or, for "", of all that have nothing to do: first the spares, and then those
// that have been idle longest. p.mu is held.
func (p *Pool) idle(account string) (all []*serviceguest.Guest) {
	for _, s := range p.spares {
		if isClosed(s.ready) && s.guest != nil {
			all = append(all, s.guest)
		}
	}
	var hosts []*host
	for _, g := range p.groups {
		for _, h := range g.hosts {
			if h.busy == 0 && g.waiting == 0 {
				hosts = append(hosts, h)
			}
		}
	}
	slices.SortFunc(hosts, func(a, b *host) int { return a.used.Compare(b.used) })
	for _, h := range hosts {
		all = append(all, h.guest)
	}
	return slices.DeleteFunc(all, func(g *serviceguest.Guest) bool {
		return g.Err() != nil || account != "" && g.Tenant != account
	})
}

// freeQuota ends an idle guest of a group's account, and reports whether there was one. Otherwise, a group that has no
// guest gets one of the account's largest group, once that has finished its calls. p.mu is held.
func (p *Pool) freeQuota(needy *group) bool {
	if idle := p.idle(needy.Account); len(idle) > 0 {
		idle[0].End(evicted)
		return true
	}
	if len(needy.hosts) > 0 {
		return false
	}
	largest := needy
	for _, g := range p.groups {
		if g.Account == needy.Account && len(g.hosts) > len(largest.hosts) {
			largest = g
		}
	}
	if len(largest.hosts) > 1 && !slices.ContainsFunc(largest.hosts, (*host).leaving) {
		largest.hosts[0].guest.Outdate()
	}
	return false
}

// freeCapacity ends the idle guests, of any account, whose end lets a new one fit. It releases p.mu meanwhile.
func (p *Pool) freeCapacity(spec serviceguest.Spec) {
	idle := p.idle("")
	p.mu.Unlock()
	victims, err := p.keeper.Victims(p.life, spec, idle)
	p.mu.Lock()
	if err != nil {
		slog.Debug("cannot choose idle guests to end", "err", err)
	}
	idle = p.idle("")
	for _, g := range victims {
		if slices.Contains(idle, g) {
			g.End(evicted)
		}
	}
}
