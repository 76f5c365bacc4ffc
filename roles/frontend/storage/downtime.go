package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	// Booking the stalls that continue is linear work, so it is done less often the more there is of it.
	bookPerVolume = 10 * time.Millisecond
	bookShare     = 100 // it takes at most this part of the time
	bookMax       = 5 * time.Minute

	bookBatch = 1000    // volumes in one transaction
	maxEnded  = 100_000 // stalls that wait for a store that cannot be written
)

// Causes that the front end finds by itself, beside those that servers report.
const (
	stallOnServer  block.StallCause = "server"
	stallOnMissing block.StallCause = "missing"
	stallOnLease   block.StallCause = "lease"
)

// stallTexts follow the ID of a volume in the cause of an incident.
var stallTexts = map[block.StallCause]string{
	block.StallOnSpace: "waited for space in its full pool",
	block.StallOnShare: "waited for space: its pool was nearly full, and the account over its disk-share",
	block.StallOnBase:  "waited for a block of its snapshot",
	block.StallOnPool:  "waited for its pool, which was full or did not answer",
	stallOnMissing:     "was unusable, because its data or its pool was missing",
	stallOnLease:       "was refused by its server, whose lease is newer than the restored records",
}

// A stall is a reason why the I/O of one volume cannot proceed, or that of all volumes of a server.
type stall struct {
	cause  block.StallCause
	volume string
	server string // with stallOnServer: a host, or ec2.AllServers
}

// A stallPeriod is a stall and when it lasted, by the wall clock.
type stallPeriod struct {
	stall
	from, to time.Time
}

// meter books the period against the instances that hold v, whose server is on host.
func (p stallPeriod) meter(tx store.Tx, v *cloud.Volume, host string) {
	text := cmp.Or(stallTexts[p.cause], "waited for space or for a block of its snapshot")
	if p.cause == stallOnServer {
		text = "waited while its volume server was down or unreachable"
		if host != "" {
			text = "waited while its volume server on " + host + " was down or unreachable"
		}
	}
	ec2.MeterStall(tx, v, p.from, p.to, v.ID+" "+text)
}

// downtime books the stalls of one zone for the service levels. It keeps nothing across restarts: the store has the
// start of each stall that continues, servers repeat their gaps, and the ledger counts no time twice.
type downtime struct {
	db   *store.DB
	zone string

	open     map[stall]time.Time // and since when
	ended    []stallPeriod       // that are not booked yet
	answered time.Time           // when the servers last did, by the monotonic clock
	next     time.Time           // when the open stalls are booked again, by the same
}

func (k *Keeper) downtimeOf(zone string) *downtime {
	d, _ := k.downtimes.LoadOrStore(zone, &downtime{db: k.db, zone: zone})
	return d.(*downtime)
}

// observe takes the result of a probe, and what the store says of the zone's volumes and servers.
func (d *downtime) observe(p probe, impaired []cloud.Volume, outages map[string]time.Time) {
	now, open := d.db.Now(), map[stall]time.Time{}
	for host, since := range outages {
		open[stall{cause: stallOnServer, server: host}] = since
	}
	for id, cause := range p.stalls.Volumes {
		open[stall{cause: cause, volume: id}] = now.Add(-cause.Delay())
	}
	for _, v := range impaired {
		if cause, ok := p.stalls.Volumes[v.ID]; ok && !v.Stalled.IsZero() {
			open[stall{cause: cause, volume: v.ID}] = v.Stalled.Add(-cause.Delay())
		}
		if !v.Missing.IsZero() && isHeld(&v) {
			open[stall{cause: stallOnMissing, volume: v.ID}] = v.Missing
		}
		if !v.Refused.IsZero() && isHeld(&v) {
			open[stall{cause: stallOnLease, volume: v.ID}] = v.Refused
		}
	}
	for s, since := range d.open {
		if _, continues := open[s]; continues {
			open[s] = since
		} else {
			d.end(stallPeriod{s, since, now})
		}
	}
	d.open = open
	if p.err == nil {
		d.observeGaps(p.sent, p.stalls.Gaps, now)
	}
}

func isHeld(v *cloud.Volume) bool {
	return slices.ContainsFunc(v.Attachments(), func(a cloud.VolumeAttachment) bool { return a.Holder != "" })
}

// observeGaps takes the gaps that are new since the last answer.
func (d *downtime) observeGaps(sent time.Time, gaps []volume.Gap, now time.Time) {
	for _, g := range gaps {
		if d.answered.IsZero() || g.Ago < sent.Sub(d.answered) {
			s := stall{cause: stallOnServer, server: cmp.Or(g.Host, ec2.AllServers)}
			began := g.Ago + g.Length
			if !d.answered.IsZero() { // whatever the server's clock says, it was running then
				began = min(began, clock.Since(d.db.Clock(), d.answered))
			}
			d.end(stallPeriod{s, now.Add(-began), now.Add(-g.Ago)})
		}
	}
	d.answered = d.db.Clock().Now()
}

func (d *downtime) end(p stallPeriod) {
	if len(d.ended) < maxEnded {
		d.ended = append(d.ended, p)
	}
}

// book stores the stalls that have ended, and those that continue if it is time.
func (d *downtime) book(ctx context.Context) error {
	begun, due := d.db.Clock().Now(), slices.Clone(d.ended)
	withOpen := len(d.open) > 0 && !begun.Before(d.next)
	if withOpen {
		for s, since := range d.open {
			due = append(due, stallPeriod{s, since, d.db.Now()})
		}
	}
	if len(due) == 0 {
		return nil
	}
	volumes, err := d.write(ctx, due)
	if err != nil {
		return err
	}
	d.ended = nil
	if withOpen {
		rest := max(time.Duration(volumes)*bookPerVolume, bookShare*clock.Since(d.db.Clock(), begun))
		d.next = begun.Add(min(rest, bookMax))
	}
	return nil
}

// write books periods, and returns how many volumes it has read.
func (d *downtime) write(ctx context.Context, periods []stallPeriod) (int, error) {
	// Where causes overlap, the ledger keeps the first that it is given.
	slices.SortFunc(periods, func(a, b stallPeriod) int {
		return cmp.Or(a.from.Compare(b.from), cmp.Compare(a.cause, b.cause))
	})
	byVolume, byServer := map[string][]stallPeriod{}, map[string][]stallPeriod{}
	for _, p := range periods {
		if p.volume == "" {
			byServer[p.server] = append(byServer[p.server], p)
		} else {
			byVolume[p.volume] = append(byVolume[p.volume], p)
		}
	}
	var volumes []cloud.Volume
	var cluster cloud.Cluster
	err := d.db.Read(ctx, func(rx store.Rx) (err error) {
		if cluster, _, err = ec2.Clusters.Find(ctx, rx, d.zone); err != nil {
			return err
		}
		if len(byServer) > 0 {
			volumes, err = ec2.VolumesServedIn(ctx, rx, d.zone)
		} else {
			volumes, err = ec2.VolumesServedAmong(ctx, rx, d.zone, slices.Collect(maps.Keys(byVolume)))
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	read, pool := len(volumes), cluster.Pool()
	periodsOf := func(v *cloud.Volume) []stallPeriod {
		return slices.Concat(byServer[ec2.AllServers], byServer[pool.ServerOf(v)], byVolume[v.ID])
	}
	volumes = slices.DeleteFunc(volumes, func(v cloud.Volume) bool { return !isHeld(&v) || len(periodsOf(&v)) == 0 })
	for batch := range slices.Chunk(volumes, bookBatch) {
		if batch, err = d.withoutStopped(ctx, batch); err != nil {
			return 0, err
		}
		if len(batch) == 0 {
			continue
		}
		err = d.db.Write(ctx, func(tx store.Tx) error {
			for _, v := range batch {
				for _, p := range periodsOf(&v) {
					p.meter(tx, &v, pool.ServerOf(&v))
				}
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return read, nil
}

// withoutStopped drops the volumes of instances that stopped before the last booking. The ledger would ignore their
// stalls, but a missing volume can stay attached to one for years.
func (d *downtime) withoutStopped(ctx context.Context, all []cloud.Volume) ([]cloud.Volume, error) {
	var ids []string
	for _, v := range all {
		ids = append(ids, v.InstanceID)
	}
	var instances map[string]*cloud.Instance
	err := d.db.Read(ctx, func(rx store.Rx) (err error) {
		instances, err = ec2.Instances.Among(ctx, rx, ids)
		return err
	})
	return slices.DeleteFunc(all, func(v cloud.Volume) bool {
		i := instances[v.InstanceID]
		return len(v.Others) == 0 && i != nil && i.State == cloud.Stopped && d.db.Now().Sub(i.Since) > bookMax
	}), err
}

// meterFailover books the time for which v has waited for a server that is down. It is called just before v gets
// another one, which usually happens before the Keeper has seen the outage.
func (r router) meterFailover(tx store.Tx, v *cloud.Volume) {
	host := r.pool.ServerOf(v)
	r.pools.mu.Lock()
	since, failing := r.pools.failing[host]
	r.pools.mu.Unlock()
	if failing {
		waited := clock.Since(r.pools.db.Clock(), since)
		stallPeriod{stall{cause: stallOnServer}, tx.Now().Add(-waited), tx.Now()}.meter(tx, v, host)
	}
}
