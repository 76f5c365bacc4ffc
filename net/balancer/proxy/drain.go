package proxy

import (
	"errors"
	"slices"
)

// errStale says that a request chose its target by a config that has been replaced since.
var errStale = errors.New("the target has just left the configuration")

// acquire counts a new request or connection, unless t is sealed. It counts first, and Idle reads the count after the
// seal, so at least one of them sees the other.
func (t *target) acquire() bool {
	t.outstanding.Add(1)
	if t.sealed.Load() {
		t.outstanding.Add(-1)
		return false
	}
	return true
}

// install replaces the config, and seals the targets that take nothing new. Whoever finds a target sealed thus also
// finds a config that avoids it.
func (p *Proxy) install(next *config) {
	open := map[*target]bool{}
	for _, g := range next.groups {
		for _, spec := range g.Members() {
			t := g.targets[g.targetKey(spec)]
			open[t] = !spec.Draining
			if !spec.Draining {
				t.sealed.Store(false)
			}
		}
	}
	for _, g := range p.config.Swap(next).groups {
		for _, t := range g.targets {
			if _, kept := open[t]; !kept {
				open[t], p.former = false, append(p.former, t)
			}
		}
	}
	for t, takes := range open {
		t.sealed.Store(!takes)
	}
	p.former = slices.DeleteFunc(p.former, func(t *target) bool { return t.outstanding.Load() == 0 })
}

// Idle returns the IDs of the configuration's Drains whose targets have no request or connection, and will get none.
func (p *Proxy) Idle() (ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.config.Load()
	if len(c.Drains) == 0 {
		return nil
	}
	busy := map[string]bool{}
	note := func(t *target) { busy[t.id] = busy[t.id] || !t.sealed.Load() || t.outstanding.Load() > 0 }
	for _, t := range p.former {
		note(t)
	}
	for _, g := range c.groups {
		for _, t := range g.targets {
			note(t)
		}
	}
	for _, d := range c.Drains {
		if !busy[d.Target] {
			ids = append(ids, d.ID)
		}
	}
	return ids
}
