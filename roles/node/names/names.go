// Package names keeps a host's DNS data current, and runs a head's Route 53 health checks.
//
// An update takes effect in memory at once. It is then appended to a journal, from which a host answers after a restart
// without the front end, and then confirmed, which makes its Route 53 changes INSYNC.
package names

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"eucad/net/dns/hosted"
	"eucad/net/dns/record"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/trouble"
)

const (
	reportTimeout = 5 * time.Second
	retryAfter    = 2 * time.Second
)

// Options are what a Replica works with.
type Options struct {
	Catalog  *hosted.Catalog // nil makes one
	File     string          // the journal; "" keeps none
	Report   func(context.Context, plan.DNSReport) error
	Clock    clock.Clock
	Troubles *trouble.List
	Addrs    func() []netip.Addr // of a real host

	// Probe checks an endpoint once. An error says that this host cannot check now. Only heads have it.
	Probe func(context.Context, record.HealthCheck) (record.Observation, error)
}

// A Replica is one host's part of the cloud's DNS data.
type Replica struct {
	Catalog *hosted.Catalog

	opt                    Options
	journal                journal
	changed, checksChanged loop.Signal

	mu       sync.Mutex
	parts    []hosted.Data // of an incomplete update
	whole    bool          // that update replaces everything
	received bool          // an update; an older front end sends none, and takes no report
	unsaved  []hosted.Data
	replaced bool // since the last save
	state    plan.DNSReport
}

// Open returns a Replica with the data of its journal. If that is damaged, the front end will replace it.
func Open(opt Options) *Replica {
	opt.Clock = clock.Or(opt.Clock)
	r := &Replica{Catalog: cmp.Or(opt.Catalog, &hosted.Catalog{}), opt: opt, journal: journal{path: opt.File},
		changed: make(loop.Signal, 1), checksChanged: make(loop.Signal, 1)}
	if opt.File != "" {
		r.noteJournal(r.journal.replay(r.Catalog.Apply))
	}
	return r
}

// Deliver takes one part of an update, and returns without any I/O.
func (r *Replica) Deliver(u *plan.DNS) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u.Whole {
		r.parts, r.whole = nil, true
	}
	if r.parts = append(r.parts, u.Data); u.More {
		return
	}
	if r.whole {
		r.Catalog.Replace(r.parts...)
		r.replaced = true
	} else {
		r.Catalog.Apply(r.parts...)
		r.unsaved = append(r.unsaved, r.parts...)
	}
	if r.whole || slices.ContainsFunc(r.parts, func(d hosted.Data) bool { return len(d.Checks) > 0 }) {
		r.checksChanged.Wake()
	}
	r.parts, r.whole, r.received, r.state.Rev = nil, false, true, u.Rev
	r.changed.Wake()
}

// SetNameServer announces the address at which this host answers the public.
func (r *Replica) SetNameServer(addr netip.Addr) {
	r.Catalog.SetNameServer(addr)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state.NameServer = addr; r.received {
		r.changed.Wake()
	}
}

// AddressesChanged has the host's addresses reported again.
func (r *Replica) AddressesChanged() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.received {
		r.changed.Wake()
	}
}

// Run saves and confirms updates, and runs the health checks, until ctx ends.
func (r *Replica) Run(ctx context.Context) error {
	var checks sync.WaitGroup
	defer checks.Wait()
	if r.opt.Probe != nil {
		checks.Go(func() { newChecker(r).run(ctx) })
	}
	for {
		select {
		case <-ctx.Done():
			r.save()
			return nil
		case <-r.changed:
		}
		state, saved := r.save()
		if r.opt.Addrs != nil {
			state.Addrs = r.opt.Addrs()
		}
		if reported := r.report(ctx, state); !saved || !reported { // a host with a full disk still answers
			clock.Sleep(ctx, r.opt.Clock, retryAfter)
			r.changed.Wake()
		}
	}
}

// save writes what is new to the journal, and returns the state that it has tried to save.
func (r *Replica) save() (state plan.DNSReport, ok bool) {
	r.mu.Lock()
	state, changes, write := r.state, r.unsaved, r.journal.append
	keep := r.opt.File != "" && r.received
	if keep && (r.replaced || r.journal.needsRewrite()) {
		changes, write = []hosted.Data{r.Catalog.Data()}, r.journal.rewrite
	}
	r.unsaved, r.replaced = nil, false
	r.mu.Unlock()
	if !keep || len(changes) == 0 {
		return state, true
	}
	err := write(changes)
	r.noteJournal(err)
	return state, err == nil
}

func (r *Replica) noteJournal(err error) {
	r.opt.Troubles.Note("the saved DNS records", err,
		"check the disk and its free space; until then, a reboot without the front end gives old answers")
}

func (r *Replica) report(ctx context.Context, report plan.DNSReport) bool {
	ctx, cancel := r.opt.Clock.WithTimeout(ctx, reportTimeout)
	defer cancel()
	err := r.opt.Report(ctx, report)
	if err != nil {
		slog.Debug("cannot send a DNS report to the front end; will retry", "err", err)
	}
	return err == nil
}
