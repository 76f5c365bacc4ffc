package proxy

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"eucad/net/balancer"
)

// A group chooses among the targets of a target group.
type group struct {
	*balancer.TargetGroup
	key      uint64             // names it in cookies
	targets  map[uint64]*target // by key
	routable atomic.Pointer[[]*target]
	turn     *atomic.Uint64 // passes to the next config, so that changes favour no target
}

func newGroup(spec *balancer.TargetGroup, old *group, b *budget) *group {
	if old == nil {
		old = &group{turn: new(atomic.Uint64)}
	}
	g := &group{TargetGroup: spec, key: xxhash.Sum64String(spec.ID), targets: map[uint64]*target{}, turn: old.turn}
	inService := old.hasWarmTarget(time.Now())
	for _, t := range spec.Members() {
		key, to := g.targetKey(t), endpoint{t.Addr, encrypted(spec.Protocol)}
		if g.targets[key] = old.targets[key]; g.targets[key] == nil || g.targets[key].endpoint != to {
			g.targets[key] = &target{endpoint: to, id: t.ID, key: key, budget: b, latecomer: inService}
		}
	}
	return g
}

// targetKey is the same on all nodes, and for all listeners of a Classic Load Balancer.
func (g *group) targetKey(t balancer.Target) uint64 {
	return xxhash.Sum64String(cmp.Or(g.HealthFrom, g.ID) + " " + t.ID)
}

func (g *group) http2() bool { return g.Version == "HTTP2" || g.Version == "GRPC" }

func (g *group) hasWarmTarget(now time.Time) bool {
	for _, t := range g.targets {
		if t.state == balancer.Healthy && t.routable.Load() && g.weight(t, now) >= 1 {
			return true
		}
	}
	return false
}

// weight grows from 0 to 1 during a target's slow start.
func (g *group) weight(t *target, now time.Time) float64 {
	if warm := t.warmAt.Load(); warm != nil && g.SlowStart > 0 {
		return 1 - float64(warm.Sub(now))/float64(g.SlowStart)
	}
	return 1
}

func (g *group) setHealth(node *balancer.Node, h balancer.Health) {
	now := time.Now()
	slowStart := g.SlowStart > 0 && g.hasWarmTarget(now)
	results, chosen := h[cmp.Or(g.HealthFrom, g.ID)], node.Routable(g.TargetGroup, h)
	ids := make(map[string]bool, len(chosen))
	for _, spec := range chosen {
		ids[spec.ID] = true
	}
	routable := make([]*target, 0, len(chosen))
	for _, spec := range g.Members() {
		t, state := g.targets[g.targetKey(spec)], results[spec.ID].State
		switch {
		case state == t.state:
		case state == balancer.Healthy && slowStart && t.latecomer:
			t.warmAt.Store(new(now.Add(g.SlowStart)))
		case state == balancer.Unhealthy:
			t.latecomer = true
			t.warmAt.Store(nil)
		}
		failed := state == balancer.Unhealthy && !spec.Draining && !ids[spec.ID]
		if failed && !t.failed && g.CloseUnhealthy {
			t.evictions.Add(1)
		}
		t.state, t.failed = state, failed
		// A Classic Load Balancer is zonal by default, but its cookies must work at whichever node DNS names next.
		byCookie := node.Kind == balancer.Classic && state == balancer.Healthy && !spec.Draining
		if t.routable.Store(ids[spec.ID] || byCookie); ids[spec.ID] {
			routable = append(routable, t)
		} else if !byCookie {
			t.closeIdle(0)
		}
	}
	g.routable.Store(&routable)
}

// pick returns the target for a new request or connection, or nil.
func (g *group) pick(client netip.Addr, now time.Time) *target {
	targets := *g.routable.Load()
	n := uint64(len(targets))
	if n == 0 {
		return nil
	}
	if g.Stickiness.Type == "source_ip" {
		// Rendezvous hashing moves only the clients of a target that comes or goes.
		return slices.MaxFunc(targets, func(a, b *target) int {
			return cmp.Compare(hashAddr(client, a.key), hashAddr(client, b.key))
		})
	}
	turn := g.turn.Add(1)
	t := targets[turn%n]
	switch g.Algorithm {
	case "weighted_random":
		t = targets[rand.N(n)]
	case "least_outstanding_requests":
		for i := uint64(1); i < n && t.outstanding.Load() > 0; i++ {
			if other := targets[(turn+i)%n]; other.outstanding.Load() < t.outstanding.Load() {
				t = other
			}
		}
	default:
		for i := uint64(0); i < n && g.SlowStart > 0 && rand.Float64() >= g.weight(t, now); i++ {
			t = targets[g.turn.Add(1)%n]
		}
	}
	return t
}

func hashAddr(a netip.Addr, seed uint64) uint64 {
	var b [24]byte
	*(*[16]byte)(b[:]) = a.As16()
	binary.BigEndian.PutUint64(b[16:], seed)
	return xxhash.Sum64(b[:])
}
