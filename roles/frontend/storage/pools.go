package storage

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	probeTime = 3 * time.Second  // for a server to answer a probe
	downAfter = 20 * time.Second // of failed probes; a restart of eucad takes less
)

// A Dial returns the volume server on a host.
type Dial func(ctx context.Context, zone, host string) (volume.Server, error)

// Pools routes calls to the servers of shared pools, and moves volumes between them.
//
// A volume's row only says where to ask. Safety does not depend on it, nor on whether a server is really down: a server
// fences its predecessor in the pool before it answers.
type Pools struct {
	db   *store.DB
	dial Dial
	pass *loop.Loop

	mu      sync.Mutex
	failing map[string]time.Time // by host: when the first of its failed probes was sent
	down    map[string]bool
	tidied  map[string]bool // by zone: each server has taken exactly the volumes that are assigned to it
}

// NewPools returns Pools that move no volume before Run.
func NewPools(db *store.DB, dial Dial) *Pools {
	p := &Pools{db: db, dial: dial, failing: map[string]time.Time{}, down: map[string]bool{}, tidied: map[string]bool{}}
	p.pass = loop.New(db.Clock(), db.Troubles(), "volume servers", routine, p.look)
	return p
}

// Run keeps each volume at its best server until ctx ends.
func (p *Pools) Run(ctx context.Context) error { return p.pass.Run(ctx) }

// Zone returns the servers of a zone's shared pool as one.
func (p *Pools) Zone(zone string, pool cloud.VolumePool) volume.Server { return router{p, zone, pool} }

func (p *Pools) look(ctx context.Context) error {
	var clusters []cloud.Cluster
	err := p.db.Read(ctx, func(rx store.Rx) (err error) {
		clusters, err = ec2.Clusters.All(ctx, rx)
		return err
	})
	if err != nil {
		return err
	}
	errs := make([]error, len(clusters))
	var zones sync.WaitGroup
	for n, k := range clusters {
		if r := (router{p, k.Zone, k.Pool()}); r.pool.Shared != "" {
			zones.Go(func() { errs[n] = r.balance(ctx, r.probe(ctx)) })
		}
	}
	zones.Wait()
	return errors.Join(errs...)
}

// probe asks all servers of the zone, and returns those that answer.
func (r router) probe(ctx context.Context) (up map[string]bool) {
	p, up := r.pools, map[string]bool{}
	sent := p.db.Clock().Now()
	wrong := map[string]error{}
	var all sync.WaitGroup
	for _, host := range r.pool.Servers {
		all.Go(func() {
			err := r.ask(ctx, host, probeTime, func(ctx context.Context, s volume.Movable) error {
				_, err := s.Stalled(ctx)
				return err
			})
			p.mu.Lock()
			defer p.mu.Unlock()
			since, failing := p.failing[host]
			switch {
			case ctx.Err() != nil:
			case err == nil:
				up[host], p.tidied[r.zone] = true, p.tidied[r.zone] && !failing
				delete(p.failing, host)
				delete(p.down, host)
			case !failing:
				p.failing[host] = sent
			case sent.Sub(since) >= downAfter:
				if !p.down[host] {
					slog.Warn("volume server is unreachable: its volumes fail over", "node", host, "err", err)
				}
				p.down[host], wrong[host] = true, err
			}
		})
	}
	all.Wait()
	p.db.Troubles().Among("zone "+r.zone+": the volume server on ", wrong, "start eucad on that host, or remove the host")
	return up
}

// isDown reports whether a host has no volume server any more, or one that has long stopped answering.
func (r router) isDown(host string) bool {
	r.pools.mu.Lock()
	defer r.pools.mu.Unlock()
	return r.pools.down[host] || !r.pool.Has(host)
}

// ask calls f with the server on a host.
func (r router) ask(ctx context.Context, host string, limit time.Duration,
	f func(context.Context, volume.Movable) error) error {
	ctx, cancel := r.pools.db.Clock().WithTimeout(ctx, limit)
	defer cancel()
	s, err := r.server(ctx, host)
	if err != nil {
		return err
	}
	return f(ctx, s)
}

func (r router) server(ctx context.Context, host string) (volume.Movable, error) {
	s, err := r.pools.dial(ctx, r.zone, host)
	if err != nil {
		return nil, err
	}
	return volume.AsMovable(s)
}
