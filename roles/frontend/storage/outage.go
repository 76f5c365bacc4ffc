package storage

import (
	"context"
	"maps"
	"time"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/module/ec2"
)

// A probe is one attempt to reach the volume servers of a zone.
type probe struct {
	zone   string
	sent   time.Time
	server volume.Server // nil if the zone has none
	stalls volume.Stalls // of the servers that have answered
	err    error
}

// outagesAfter returns which servers of a zone have not answered for downAfter. Only an answer ends a recorded outage,
// so it outlasts a restart of the front end.
func (k *Keeper) outagesAfter(p probe, recorded map[string]time.Time) map[string]time.Time {
	down := map[string]time.Time{}
	add := func(host string) {
		if down[host] = recorded[host]; down[host].IsZero() {
			down[host] = k.db.Now().Add(-downAfter)
		}
	}
	shared, isShared := p.server.(router)
	for _, host := range shared.pool.Servers {
		if shared.isDown(host) {
			add(host)
		}
	}
	if p.err == nil {
		k.failing.Delete(p.zone)
	} else {
		first, _ := k.failing.LoadOrStore(p.zone, p.sent)
		if isShared && len(down) == len(shared.pool.Servers) ||
			!isShared && k.db.Clock().Now().Sub(first.(time.Time)) >= downAfter {
			add(ec2.AllServers)
		}
		maps.Copy(down, recorded)
	}
	return down
}

// noteOutages records the servers of a zone that are down.
func (k *Keeper) noteOutages(ctx context.Context, zone string, down, recorded map[string]time.Time) error {
	if maps.EqualFunc(down, recorded, time.Time.Equal) {
		return nil
	}
	return k.db.Write(ctx, func(tx store.Tx) error { return ec2.PutOutages(ctx, tx, zone, down) })
}
