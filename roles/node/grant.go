package node

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"eucad/roles/plan"
	"eucad/store/cloud"
)

// Grantors are those whom a host asks for its lease.
type Grantors struct {
	// Head asks a head of the zone, which may be this host.
	Head func(ctx context.Context, name string) (plan.Grant, error)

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
	var calls sync.WaitGroup
	defer calls.Wait()
	calls.Go(func() { a.net.gate.run(ctx) })
	ticks, stop := a.clock.Tick(plan.LeaseEvery)
	defer stop()
	askers := map[string]*asker{}
	for {
		sent := a.clock.Now()
		for _, name := range a.net.planned().grantors(a.opt.Name, g.Local) {
			if askers[name] == nil {
				askers[name] = &asker{}
			}
			if k := askers[name]; k.busy.TryLock() {
				calls.Go(func() {
					defer k.busy.Unlock()
					if err := a.ask(ctx, g, name, sent); ctx.Err() == nil && name != leader {
						k.log(a.log, name, err)
					}
				})
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		case <-a.net.gate.changed:
		}
	}
}

// An asker makes one call at a time to one grantor.
type asker struct {
	busy   sync.Mutex
	logged string // the last error
}

func (k *asker) log(log *slog.Logger, head string, err error) {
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
func (a *Agent) ask(ctx context.Context, g Grantors, name string, sent time.Time) error {
	call, cancel := a.clock.WithTimeout(ctx, plan.LeaseTime)
	defer cancel()
	var grant plan.Grant
	var err error
	if name == leader {
		grant, err = g.Leader(call, a.confirmed())
	} else if grant, err = g.Head(call, name); err == nil {
		a.Renewed(sent)
	}
	if err == nil {
		a.net.gate.granted(name, sent, grant.Term)
	}
	return err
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
