package cluster

import (
	"context"
	"net/http"
	"sync"
	"time"

	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
)

// Codes of refusals.
const (
	isFenced  = "Fenced"    // the node gets no lease
	stillHere = "StillHere" // the node has asked for its lease just now
	isOlder   = "Older"     // a newer Fence is known
	noVolumes = "NoVolumes"
)

// Leases are what a head grants to the nodes of its zone; see plan.StopAfter.
//
// They are kept in memory only. A head that has just started takes every node
// for one that got its lease that very moment, from an earlier life of the head.
type Leases struct {
	// Term returns the zone's term in the head's own plan; nil: 0. It is set before the first Grant.
	Term func() uint64

	clock   clock.Clock
	volumes volume.Server
	start   time.Time

	mu    sync.Mutex
	nodes map[string]lease
	begun uint64 // a term that the front end has announced and the plan does not have yet
}

// A lease is what the head knows of one node's.
type lease struct {
	granted time.Time // last; zero: never since the head started
	number  uint64    // of the newest Fence
	fenced  bool

	last    plan.Grant
	ends    time.Time // when no grant lets the node answer as the gateway any more
	earlier time.Time // the same, for the grants before the first that stated last.Term
	probed  time.Time // when its kernel last answered a probe; see WatchGateway
}

// NewLeases returns the leases of a head that starts now, which are measured by
// c (nil: clock.System). A zone without a volume server has nil volumes.
func NewLeases(c clock.Clock, volumes volume.Server) *Leases {
	c = clock.Or(c)
	return &Leases{clock: c, volumes: volumes, start: c.Now(), nodes: map[string]lease{}}
}

// Volumes returns the zone's volume server, nil for none.
func (l *Leases) Volumes() volume.Server { return l.volumes }

// wait returns how long it takes, from now on, until a node with this lease,
// which is not renewed, has surely stopped what may be started elsewhere.
func (l lease) wait(start, now time.Time) time.Duration {
	last := l.granted
	if last.IsZero() {
		last = start
	}
	return max(plan.MoveAfter-now.Sub(last), 0)
}

// here reports whether the node is there: it asked for its lease just now.
func (l lease) here(now time.Time) bool {
	return !l.granted.IsZero() && now.Sub(l.granted) < plan.LeaseTime
}

// Grant renews the lease of a node, unless that is fenced off.
func (l *Leases) Grant(node string, r plan.GrantRequest) (plan.Grant, error) {
	var term uint64
	if l.Term != nil {
		term = l.Term()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.nodes[node]
	if now.fenced {
		metric.Leases.WithLabelValues("refused").Inc()
		return plan.Grant{}, peer.Errorf(http.StatusConflict, isFenced,
			"%s was declared lost and is fenced: it gets no lease until it has removed the instances that failed over", node)
	}
	metric.Leases.WithLabelValues("granted").Inc()
	if term >= l.begun { // from now on the plan counts, whose term goes back if the store is restored
		l.begun = 0
	}
	grant := plan.Grant{Term: max(term, l.begun), Short: r.Short}
	if grant.Term != now.last.Term {
		now.earlier = now.ends
	}
	now.last, now.granted = grant, l.clock.Now()
	if ends := now.granted.Add(grant.ReplaceAfter()); ends.After(now.ends) { // a short grant does not revoke a long one
		now.ends = ends
	}
	l.nodes[node] = now
	return grant, nil
}

// Fence does as a front end wants, and returns how long it takes until that
// may be done: whoever wants to know asks again. A node that is there is not
// fenced off, for then its guests are in no need, whatever the front end hears.
func (l *Leases) Fence(ctx context.Context, f plan.Fence) (time.Duration, error) {
	if f.Gateway {
		return l.gatewayWait(f), nil
	}
	if f.Node != "" {
		if wait, err := l.fence(f, l.clock.Now()); wait > 0 || err != nil {
			return wait, err
		}
	}
	for _, v := range f.Volumes {
		if l.volumes == nil {
			return 0, peer.Errorf(http.StatusConflict, noVolumes, "this zone has no volume server")
		}
		if err := l.volumes.Fence(ctx, v.Volume, v.Holder, v.Epoch); err != nil {
			return 0, peer.Errorf(http.StatusServiceUnavailable, noVolumes, "volume %s: %s", v.Volume, err)
		}
	}
	return 0, nil
}

// fence notes whether the node gets leases.
func (l *Leases) fence(f plan.Fence, now time.Time) (time.Duration, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.nodes[f.Node]
	if f.Number < n.number || f.Number == n.number && n.fenced == f.Lifted {
		return 0, peer.Errorf(http.StatusConflict, isOlder, "stale fence request for %s: number %d has superseded %d",
			f.Node, n.number, f.Number)
	}
	switch {
	case f.Lifted:
		n.number, n.fenced = f.Number, false
		l.nodes[f.Node] = n
		return 0, nil
	case !n.fenced && n.here(now):
		return 0, peer.Errorf(http.StatusConflict, stillHere,
			"the zone's head can still reach %s, so its guests keep running there", f.Node)
	case !n.fenced && n.granted.IsZero() && now.Sub(l.start) < plan.LeaseTime:
		return plan.LeaseTime - now.Sub(l.start), nil // it may be about to ask
	}
	n.number, n.fenced = f.Number, true
	l.nodes[f.Node] = n
	return n.wait(l.start, now), nil
}
