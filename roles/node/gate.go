package node

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"eucad/net/fabric"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// A gate decides how long the host may answer for public addresses; see plan.GatewayAfter. It follows the plan that
// the network has, and not the newest one: until a plan is applied, the kernel has the addresses of the one before.
type gate struct {
	me      string
	net     fabric.Network
	clock   clock.Clock
	log     *slog.Logger
	changed loop.Signal // the host's standing or the leader has changed, so HoldLease asks at once
	due     loop.Signal // a grant has arrived

	grantMu sync.Mutex       // never held while the network is called
	grants  map[string]grant // the last of each grantor

	mu        sync.Mutex
	applied   *standing // nil before the first plan
	until     time.Time // as the network was last told
	withdrawn bool
	shortFrom time.Time // zero while there are enough grants
	warned    bool      // of that shortage
	failed    bool      // the last call of the network
}

type grant struct {
	plan.Grant
	sent time.Time
}

// granted takes a lease that was asked for at sent. It does not wait for the network: a long Apply must not hold up
// the next lease, without which guests are paused.
func (g *gate) granted(from string, sent time.Time, got plan.Grant) {
	g.grantMu.Lock()
	defer g.grantMu.Unlock()
	if !sent.Before(g.grants[from].sent) { // calls for short leases overlap
		g.grants[from] = grant{got, sent}
		g.due.Wake()
	}
}

// run passes grants on to the network, until ctx ends.
func (g *gate) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.due:
		}
		g.flush(ctx)
	}
}

// flush passes the grants on now.
func (g *gate) flush(ctx context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.renew(ctx)
}

// follow takes the standing of the plan that the network has now.
func (g *gate) follow(ctx context.Context, s standing) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !reflect.DeepEqual(g.applied, &s) {
		g.applied = &s
		g.renew(ctx)
		g.changed.Wake()
	}
}

// inEffect returns what the host can confirm to the leader.
func (g *gate) inEffect() plan.Confirmed {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.applied == nil || g.failed {
		return plan.Confirmed{}
	}
	return plan.Confirmed{Term: g.applied.term, Growth: g.applied.growth}
}

// renew tells the network what has changed. g.mu is held.
func (g *gate) renew(ctx context.Context) {
	if g.applied == nil {
		return
	}
	now := g.clock.Now()
	g.grantMu.Lock()
	until, withdraw := g.applied.answers(g.me, g.grants, now)
	g.grantMu.Unlock()
	g.noteShortage(until.IsZero() && !withdraw && g.applied.public && g.applied.quorum() > 1, now)
	if withdraw == g.withdrawn && (until.IsZero() || until.Equal(g.until)) && !g.failed {
		return
	}
	if withdraw && !g.withdrawn {
		g.log.Info("this host is no longer its zone's gateway, and withdraws its public addresses")
	}
	err := g.net.Renew(ctx, max(until.Sub(g.clock.Now()), 0))
	if err != nil && !g.failed && ctx.Err() == nil {
		g.log.Error("cannot renew the public addresses of this host", "err", err)
	}
	g.until, g.withdrawn, g.failed = until, withdraw, err != nil
}

// noteShortage logs a lasting shortage of grants once. A brief one is normal after a start. g.mu is held.
func (g *gate) noteShortage(short bool, now time.Time) {
	switch {
	case !short:
		g.shortFrom, g.warned = time.Time{}, false
	case g.shortFrom.IsZero():
		g.shortFrom = now
	case !g.warned && now.Sub(g.shortFrom) > plan.LeaseEvery:
		g.warned = true
		g.log.Warn("too few of the zone's heads grant this host a lease, so its public addresses do not answer",
			"needed", g.applied.quorum())
	}
}

// quorum returns how many grants the host needs to answer. The leader gives its addresses to another host on the word
// of half of the heads, so one of those must be among the grantors.
func (s standing) quorum() int {
	switch {
	case s.local || len(s.heads) < cloud.RedundantHeads:
		return 1
	case s.head: // it is neither asked about itself nor its own grantor
		return len(s.heads) / 2
	}
	return len(s.heads)/2 + 1
}

// answers returns until when the host me may answer with these grants, or that it must stop at once.
func (s standing) answers(me string, grants map[string]grant, now time.Time) (until time.Time, withdraw bool) {
	replaceable := s.gateway && s.several()
	if replaceable && s.leaving {
		return time.Time{}, true
	}
	var ends []time.Time
	for from, g := range grants {
		end := g.sent.Add(g.AnswerFor())
		switch {
		case !end.After(now):
		case replaceable && g.Term > s.term:
			return time.Time{}, true
		case from == me && replaceable && !s.local:
		case from == leader && (!replaceable || len(s.heads) > 2):
		default:
			ends = append(ends, end)
		}
	}
	need := s.quorum()
	if len(ends) < need {
		return time.Time{}, false
	}
	slices.SortFunc(ends, time.Time.Compare)
	return ends[len(ends)-need], false
}
