package storage

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// lookForStalled notes which volumes are stalled or missing on their server, and which servers do not answer,
// for the status actions and the service levels.
func (k *Keeper) lookForStalled(ctx context.Context) error {
	var noted []cloud.Volume
	var outages ec2.Outages
	var aliases cloud.ZoneAliases
	err := k.db.Read(ctx, func(rx store.Rx) (err error) {
		if noted, err = ec2.VolumesStalled(ctx, rx); err == nil {
			outages, err = ec2.ReadOutages(ctx, rx)
		}
		if err == nil && len(noted) > 0 {
			aliases, err = ec2.ZoneAliases(ctx, rx)
		}
		return err
	})
	if err != nil {
		return err
	}
	byZone := map[string][]cloud.Volume{}
	for _, v := range noted {
		zone := aliases.Cluster(v.Zone)
		byZone[zone] = append(byZone[zone], v)
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, zone := range k.opt.Zones() {
		all.Go(func() { k.watchZone(ctx, zone, byZone[zone], outages[zone]) })
	}
	return nil
}

// watchZone probes the servers of a zone. noted and recorded are its impaired volumes and its outages in the store.
func (k *Keeper) watchZone(ctx context.Context, zone string, noted []cloud.Volume, recorded map[string]time.Time) {
	p := probe{zone: zone, sent: k.db.Clock().Now()}
	p.err = k.ask(ctx, zone, func(ctx context.Context, s volume.Server) (err error) {
		p.server = s
		p.stalls, err = volume.StallsOf(ctx, s)
		return err
	})
	down, downtime := k.outagesAfter(p, recorded), k.downtimeOf(zone)
	downtime.observe(p, noted, down)
	if err := k.noteOutages(ctx, zone, down, recorded); err != nil && ctx.Err() == nil {
		slog.Warn("cannot record the status of a volume server", "zone", zone, "err", err)
	}
	err := p.err
	if err == nil {
		err = k.noteStalled(ctx, p.stalls.Volumes, noted)
	}
	if err != nil && ctx.Err() == nil {
		slog.Debug("cannot list stalled volumes", "zone", zone, "err", err)
	}
	if err := downtime.book(ctx); err != nil && ctx.Err() == nil {
		slog.Debug("cannot record the downtime of stalled volumes; will retry", "zone", zone, "err", err)
	}
	if err := k.survey(ctx, zone); err != nil && ctx.Err() == nil {
		slog.Debug("cannot compare volumes with their server", "zone", zone, "err", err)
	}
}

// noteStalled makes Volume.Stalled agree with a server's answer.
func (k *Keeper) noteStalled(ctx context.Context, stalled map[string]block.StallCause, noted []cloud.Volume) error {
	change := map[string]bool{} // to whether it is stalled
	for id := range stalled {
		change[id] = true
	}
	for _, v := range noted {
		switch {
		case v.Stalled.IsZero():
		case change[v.ID]:
			delete(change, v.ID)
		default:
			change[v.ID] = false
		}
	}
	if len(change) == 0 {
		return nil
	}
	return k.db.Write(ctx, func(tx store.Tx) error {
		for _, id := range slices.Sorted(maps.Keys(change)) {
			v, ok, err := ec2.Volumes.Find(ctx, tx, id)
			if err != nil {
				return err
			}
			if !ok {
				continue
			}
			v.Stalled = time.Time{}
			if change[id] {
				v.Stalled = tx.Now()
			}
			if err := ec2.Volumes.Put(ctx, tx, v); err != nil {
				return err
			}
		}
		return nil
	})
}
