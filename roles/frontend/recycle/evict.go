package recycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rbin"
)

const (
	// The safety net leaves a tenth of its storage free, but needs no more than guests can fill in about a minute.
	reserveShare = 10
	maxReserve   = 100 << 30
	maxWriteRate = 2 << 30 // bytes per second

	// Storage is measured before guests can have used what exceeds the reserve, and at least this often.
	maxInterval    = time.Minute
	measureTimeout = 10 * time.Second

	// File systems and Ceph report freed space late, so evictions are a pass apart until half the reserve is used.
	urgentInterval = 250 * time.Millisecond

	// A shortage can last, and measuring what takes the space is costly in Ceph. It gets one part in so many of the time.
	restFactor = 20

	reportFor = 24 * time.Hour
)

// Reserve returns the bytes that the safety net leaves free in storage of that size.
func Reserve(total int64) int64 { return min(total/reserveShare, maxReserve) }

// NextMeasurement returns how long storage with so many spare bytes needs no attention.
func NextMeasurement(spare int64) time.Duration {
	return min(time.Duration(spare/maxWriteRate)*time.Second, maxInterval)
}

// WillFree reports whether the storage has entries to evict or data to delete.
func (s Shortage) WillFree(ctx context.Context, db *store.DB, measure UsageFunc) (soon bool, err error) {
	// This comes first, since an eviction turns its victims into deletions.
	if victims, err := s.victims(ctx, db, measure); err != nil || len(victims) > 0 {
		return err == nil, err
	}
	err = db.Read(ctx, func(rx store.Rx) (err error) {
		soon, err = hasDeletions(ctx, rx, s.Zone)
		return err
	})
	return soon, err
}

// hasDeletions reports whether a zone, or with "" the storage of snapshots, has data to delete.
func hasDeletions(ctx context.Context, rx store.Rx, zone string) (bool, error) {
	if zone == "" {
		snapshots, err := ec2.SnapshotsToCollect(ctx, rx)
		return len(snapshots) > 0, err
	}
	volumes, err1 := ec2.VolumesAtWork(ctx, rx)
	pending, err2 := ec2.SnapshotsAtWork(ctx, rx)
	aliases, err3 := ec2.ZoneAliases(ctx, rx)
	return slices.ContainsFunc(volumes, func(v cloud.Volume) bool {
		inUse := func(s cloud.Snapshot) bool { return s.VolumeID == v.ID }
		return aliases.Cluster(v.Zone) == zone && v.State == cloud.VolumeDeleting && !slices.ContainsFunc(pending, inUse)
	}), cmp.Or(err1, err2, err3)
}

// A place is a zone's volume storage, or with an empty zone the storage of snapshots.
type place struct {
	zone string
	pool string    // if the zone has several
	next time.Time // when it is measured again; monotonic

	evicted   []string // last
	evictedAt time.Time
	urgent    bool
}

func (p *place) String() string {
	if p.zone == "" {
		return "the front end's state directory"
	}
	return "the volume storage of " + p.zone
}

func (p *place) trouble() string {
	return strings.TrimSpace("the safety net in " + p.String() + " " + p.pool)
}

// evict serves all zones at once, so that one that does not answer holds up no other. Snapshots come last, because a
// zone that shares their file system decides on them too.
func (c *Collector) evict(ctx context.Context) error {
	places, err := c.allPlaces(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, len(places))
	var all sync.WaitGroup
	for _, snapshots := range []bool{false, true} {
		for i, p := range places {
			if (p.zone == "") != snapshots {
				continue
			}
			p.urgent = false
			if !c.db.Clock().Now().Before(p.next) {
				all.Go(func() { errs[i] = c.makeSpace(ctx, p) })
			}
		}
		all.Wait()
	}
	if slices.ContainsFunc(places, func(p *place) bool { return p.urgent }) &&
		loop.Pause(ctx, c.db.Clock(), urgentInterval) {
		c.loop.Wake()
	}
	return errors.Join(errs...)
}

func (c *Collector) allPlaces(ctx context.Context) (all []*place, err error) {
	zones := append([]string{""}, c.storage.Zones()...)
	err = c.db.Read(ctx, func(rx store.Rx) error {
		for _, zone := range zones {
			set, _, err := ec2.PoolSets.Find(ctx, rx, zone)
			if err != nil {
				return err
			}
			for _, pool := range set.IDs() {
				p := cmp.Or(c.places[zone+pool], &place{zone: zone, pool: pool})
				c.places[zone+pool], all = p, append(all, p)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for key, p := range c.places {
		if !slices.Contains(all, p) {
			delete(c.places, key)
			c.db.Troubles().Clear(p.trouble())
		}
	}
	return all, nil
}

func (c *Collector) measure(ctx context.Context, p *place) (used, total int64, err error) {
	if p.zone == "" {
		return c.storage.Snapshots()
	}
	ctx, cancel := c.db.Clock().WithTimeout(ctx, measureTimeout)
	defer cancel()
	return c.storage.Volumes(ctx, p.zone, p.pool)
}

func (c *Collector) makeSpace(ctx context.Context, p *place) error {
	// This comes first, so that the measurement includes the effect of the last eviction.
	if waiting, err := c.awaitsDeletion(ctx, p); waiting || err != nil {
		p.urgent = waiting
		return err
	}
	used, total, err := c.measure(ctx, p)
	if err != nil {
		slog.Debug("cannot measure storage for the Recycle Bin", "zone", p.zone, "err", err)
		p.next = c.db.Clock().Now().Add(maxInterval / 2)
		return nil
	}
	reserve, free := Reserve(total), total-used
	if free >= reserve {
		p.next = c.db.Clock().Now().Add(NextMeasurement(free - reserve))
		return c.warn(ctx, p, free, reserve)
	}
	if free > reserve/2 && c.db.Clock().Now().Sub(p.evictedAt) < passEvery {
		return nil
	}
	begun := c.db.Clock().Now()
	victims, err := Shortage{p.zone, p.pool, used, total}.victims(ctx, c.db, c.storage.Usage)
	if err != nil || len(victims) == 0 {
		p.next = begun.Add(min(restFactor*c.db.Clock().Now().Sub(begun), maxInterval/2))
		return errors.Join(err, c.warn(ctx, p, free, reserve))
	}
	p.evictedAt, p.urgent = c.db.Clock().Now(), true
	cause := fmt.Sprintf("%s had only %d MiB free", p, max(free, 0)>>20)
	for _, e := range victims {
		var evicted bool
		err := c.db.Write(ctx, func(tx store.Tx) (err error) {
			evicted, err = ec2.EvictBinEntry(ctx, tx, e.ID, cause)
			return err
		})
		if err != nil {
			return err
		}
		if evicted {
			p.evicted = append(p.evicted, e.ID)
			slog.Warn("purged early from the Recycle Bin", "account", e.AccountID, "id", e.ID, "cause", cause)
		}
	}
	return c.report(ctx)
}

// awaitsDeletion reports whether the data of the last evicted entries still takes space. It gives up after a while, so
// that one stuck deletion does not end all eviction.
func (c *Collector) awaitsDeletion(ctx context.Context, p *place) (waiting bool, err error) {
	if p.evicted != nil && c.db.Clock().Now().Sub(p.evictedAt) < maxInterval {
		err = c.db.Read(ctx, func(rx store.Rx) error {
			volumes, err1 := ec2.Volumes.Among(ctx, rx, p.evicted)
			snapshots, err2 := ec2.SnapshotsToCollect(ctx, rx)
			waiting = len(volumes) > 0 ||
				slices.ContainsFunc(p.evicted, func(id string) bool { return slices.Contains(snapshots, id) })
			return cmp.Or(err1, err2)
		})
	}
	if !waiting {
		p.evicted = nil
	}
	return waiting, err
}

// warn tells the operator while storage has no room for the safety net, whether or not that has entries there.
func (c *Collector) warn(ctx context.Context, p *place, free, reserve int64) error {
	var net rbin.SafetyNet
	var problem, err error
	if free < reserve {
		err = c.db.Read(ctx, func(rx store.Rx) (err error) {
			net, err = rbin.LoadSafetyNet(ctx, rx)
			return err
		})
	}
	if net.Retention > 0 {
		problem = fmt.Errorf("only %d MiB are free, and it needs more than %d MiB; what it keeps can be purged at any time",
			max(free, 0)>>20, reserve>>20)
	}
	c.db.Troubles().Note(p.trouble(), problem, "add storage or delete data; eucad recycle-bin list shows what it keeps, "+
		"and eucad recycle-bin purge deletes that")
	return err
}

// report shows the last eviction in eucad doctor.
func (c *Collector) report(ctx context.Context) error {
	return c.db.Read(ctx, func(rx store.Rx) error {
		net, err := rbin.LoadSafetyNet(ctx, rx)
		var problem error
		if e := net.Evictions; rx.Now().Sub(e.Last).Abs() < reportFor {
			problem = fmt.Errorf("entries were purged early at %s, because %s", e.Last.Format(time.RFC3339), e.Cause)
		}
		c.db.Troubles().Note("the Recycle Bin", problem, "add storage, or shorten the period with eucad recycle-bin set; "+
			"the log names the entries")
		return err
	})
}
