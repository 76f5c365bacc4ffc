package node

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/roles/plan"
	"eucad/store/cloud"
)

// Grantors are those whom a host asks for its lease.
type Grantors struct {
	// Head asks a head of the zone, which may be this host.
	Head func(ctx context.Context, name string, r plan.GrantRequest) (plan.Grant, error)

	// Leader posts to plan.ConfirmPath.
	Leader func(ctx context.Context, c plan.Confirmed) (plan.Grant, error)

	// Local says that the host is a head inside the front end. It can't be lost, so it grants its own lease.
	Local bool
}

// leader stands for Grantors.Leader among the names of heads.
const leader = ""

// A standing is the place of a host in its zone, as one plan has it.
type standing struct {
	heads                  []string
	head, gateway, leaving bool
	local                  bool // see Grantors
	public                 bool // it answers for public addresses
	term, growth           uint64
}

func newStanding(hosts *plan.Hosts, me string) standing {
	h := hosts.Hosts[me]
	z := hosts.Zones[h.Zone]
	return standing{heads: hosts.Heads(h.Zone), head: hosts.IsHead(me), gateway: hosts.IsGateway(me),
		leaving: z.Leaving, local: h.FrontEnd, term: z.Term, growth: z.Growth,
		public: z.Regime == plan.Edge || hosts.IsGateway(me)}
}

func (s standing) several() bool { return len(s.heads) > 1 }

// wantsShort reports whether the host asks for short leases. The gateway of two heads does not: its lease must last
// until a new leader renews it, if the other head's host had the leader.
func (s standing) wantsShort() bool {
	return s.gateway && !s.local && len(s.heads) >= cloud.RedundantHeads
}

// grantors returns whom the host me asks; see plan.StopAfter.
func (s standing) grantors(me string, local bool) []string {
	all := slices.DeleteFunc(slices.Clone(s.heads), func(name string) bool { return name == me })
	if local || s.head && len(s.heads) < cloud.RedundantHeads {
		all = append(all, me)
	}
	if s.head && s.several() {
		all = append(all, leader)
	}
	return all
}

// HoldLease keeps the host's lease until ctx ends. It asks all grantors at once, so one that hangs costs nothing.
func (a *Agent) HoldLease(ctx context.Context, g Grantors) error {
	defer a.extendLease(context.WithoutCancel(ctx), g)
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { a.net.gate.run(ctx) })
	longTicks, stopLong := a.clock.Tick(plan.LeaseEvery)
	defer stopLong()
	shortTicks, stopShort := a.clock.Tick(plan.ShortLeaseEvery)
	defer stopShort()
	askers := map[string]*asker{}
	for longDue, shortDue := true, true; ; {
		s, sent := a.net.planned(), a.clock.Now()
		for _, name := range s.grantors(a.opt.Name, g.Local) {
			if askers[name] == nil {
				askers[name] = &asker{}
			}
			k, r := askers[name], plan.GrantRequest{Short: s.wantsShort()}
			short := r.Short && k.grantsShort.Load()
			if short && shortDue || !short && longDue && k.calls.Load() == 0 {
				k.calls.Add(1)
				calls.Go(func() {
					defer k.calls.Add(-1)
					if grant, err := a.ask(ctx, g, name, r, sent); ctx.Err() == nil && name != leader {
						k.note(a.log, name, sent, grant, err)
					}
				})
			}
		}
		var often <-chan time.Time
		if s.wantsShort() {
			often = shortTicks
		}
		select {
		case <-ctx.Done():
			return nil
		case <-longTicks:
			longDue, shortDue = true, false
		case <-often:
			longDue, shortDue = false, true
		case <-a.net.gate.changed:
			longDue, shortDue = true, true
		}
	}
}

// extendLease takes a long lease for a gateway whose eucad stops, so that it stays the gateway through a restart.
func (a *Agent) extendLease(ctx context.Context, g Grantors) {
	a.mu.Lock()
	halting := a.halting
	a.mu.Unlock()
	s, sent := a.net.planned(), a.clock.Now()
	if halting || !s.wantsShort() {
		return
	}
	call, cancel := a.clock.WithTimeout(ctx, plan.ShortLeaseEvery)
	defer cancel()
	var calls sync.WaitGroup
	for _, name := range s.grantors(a.opt.Name, g.Local) {
		if name != leader {
			calls.Go(func() { a.ask(call, g, name, plan.GrantRequest{}, sent) }) // if all fail, the short lease stays
		}
	}
	calls.Wait()
	a.net.gate.flush(ctx)
}

// An asker is the state of the calls to one grantor. Only those for short leases overlap: such a lease cannot wait for
// a call whose packets were lost.
type asker struct {
	calls       atomic.Int32 // under way
	grantsShort atomic.Bool

	mu     sync.Mutex
	newest time.Time // when the newest call that has ended was sent
	logged string    // its error
}

// note takes the result of a call to a head.
func (k *asker) note(log *slog.Logger, head string, sent time.Time, grant plan.Grant, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if sent.Before(k.newest) {
		return
	}
	if k.newest = sent; err == nil {
		k.grantsShort.Store(grant.Short)
	}
	switch {
	case err != nil && err.Error() != k.logged:
		log.Warn("node cannot renew its lease with the zone's head", "head", head, "err", err)
		k.logged = err.Error()
	case err == nil && k.logged != "":
		log.Info("node regained its lease", "head", head)
		k.logged = ""
	}
}

// ask renews the lease with one grantor.
func (a *Agent) ask(ctx context.Context, g Grantors, name string, r plan.GrantRequest,
	sent time.Time) (grant plan.Grant, err error) {
	call, cancel := a.clock.WithTimeout(ctx, plan.LeaseTime)
	defer cancel()
	if name == leader {
		grant, err = g.Leader(call, a.confirmed())
	} else if grant, err = g.Head(call, name, r); err == nil {
		a.Renewed(sent)
	}
	if err == nil {
		a.net.gate.granted(name, sent, grant)
	}
	return grant, err
}

// confirmed returns what of the zone's state is in effect on this host. A restart must not bring the earlier rules
// for leases back, so Growth counts only once the plan is saved.
func (a *Agent) confirmed() plan.Confirmed {
	c := a.net.gate.inEffect()
	if a.keepNow() != nil { // keepPlan reports it
		c.Growth = 0
	}
	return c
}

// planned returns the host's standing in the newest plan.
func (n *network) planned() standing {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.standing
}

// Term returns the term of the host's zone in the newest plan; see cloud.Cluster.
func (a *Agent) Term() uint64 { return a.net.planned().term }

// Epoch returns the epoch of the newest plan.
func (a *Agent) Epoch() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.epoch
}

// Host returns one host of the newest plan, or the zero Host. It is cheaper than Hosts.
func (a *Agent) Host(name string) plan.Host {
	a.net.mu.Lock()
	defer a.net.mu.Unlock()
	return a.net.hosts.Hosts[name]
}
