package lead

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"eucad/api/admin"
	"eucad/roles/loop"
	"eucad/store/sql/postgres"
)

// A roster is the registered front ends, as last read from the database.
type roster struct {
	changed loop.Signal // a front end has come, gone or moved

	mu      sync.Mutex
	entries []entry // by name
}

type entry struct {
	postgres.Member
	seen time.Time // by this host's clock, because the clocks of hosts and database may differ
}

func (r *roster) update(all []postgres.Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var entries []entry
	for _, m := range all {
		e := entry{m, time.Now().Add(-m.Age)}
		for _, was := range r.entries {
			if was.Name == m.Name && was.Beats == m.Beats {
				e.seen = was.seen
			}
		}
		entries = append(entries, e)
	}
	r.replace(entries)
}

func (r *roster) remove(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replace(slices.DeleteFunc(slices.Clone(r.entries), func(e entry) bool { return e.Name == name }))
}

// replace requires r.mu.
func (r *roster) replace(entries []entry) {
	same := func(a, b entry) bool { return a.Name == b.Name && a.Address == b.Address && a.API == b.API }
	if !slices.EqualFunc(entries, r.entries, same) {
		r.changed.Wake()
	}
	r.entries = entries
}

// list returns the front ends while the named one leads in a term; "" if nobody does.
func (r *roster) list(leader string, term int64) []admin.FrontEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]admin.FrontEnd, 0, len(r.entries))
	for _, e := range r.entries {
		f := admin.FrontEnd{Name: e.Name, Address: e.Address, Version: e.Version, Problem: e.Problem,
			Alive: !e.Stopped && time.Since(e.seen) < leaseTime, LastSeen: e.seen.UTC()}
		if e.Name == leader {
			f.Leader, f.Alive, f.Term, f.Problem = true, true, uint64(term), ""
		}
		all = append(all, f)
	}
	return all
}

// apis returns where guests reach the front ends' APIs.
func (r *roster) apis() (all []netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if at, err := netip.ParseAddrPort(e.API); err == nil {
			all = append(all, at)
		}
	}
	return all
}
