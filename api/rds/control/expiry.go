package control

import (
	"slices"
	"strings"
	"time"

	"eucad/api/serviceguest"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// keepBeforeUpgrade applies to those snapshots also without backups.
const keepBeforeUpgrade = 3 * rds.Day

// expireSnapshots deletes those that eucad has taken and no longer needs, and at last a deleted database's row.
func (p *pass) expireSnapshots() {
	d := &p.d
	retention := time.Duration(d.RetentionDays) * rds.Day
	if !d.Deleted.IsZero() && !d.KeepBackups {
		retention = 0
	}
	cutoff, held := p.doubts.Cutoff(retention)
	var kept []rds.Snapshot
	for n, s := range p.snapshots {
		spent := s.Purpose == rds.Seed || s.Failure != "" && p.now.Sub(s.Created) > failureRest
		needed := p.neededUntil(n, retention)
		if strings.HasPrefix(s.Name, upgradePrefix) && d.Deleted.IsZero() {
			needed = later(needed, s.Taken.Add(keepBeforeUpgrade-retention))
		}
		expired := !held && s.Failure == "" && !needed.After(cutoff)
		if s.IsManual() || !s.Done || !spent && !expired || p.inUse(&s) {
			kept = append(kept, s)
			continue
		}
		disk, err := s.Delete(p.ctx, p.tx)
		p.check(err)
		// What goes before its time may have been given up by mistake.
		p.check(serviceguest.DeleteSnapshot(p.ctx, p.tx, disk, spent || retention > 0))
		p.sweeps = true
	}
	if p.snapshots = kept; !held {
		p.trimLog()
	}
	if d.Log.Ended = slices.DeleteFunc(d.Log.Ended, func(c rds.Chain) bool {
		return !slices.ContainsFunc(kept, func(s rds.Snapshot) bool { return s.Chain == c.ID && !s.IsManual() })
	}); len(d.Log.Ended) == 0 {
		d.Log.Ended = nil
	}
	p.gone = !d.Deleted.IsZero() && !slices.ContainsFunc(kept, func(s rds.Snapshot) bool { return !s.IsManual() })
}

// neededUntil returns the last time that only the n-th snapshot can restore. A database always keeps its newest.
func (p *pass) neededUntil(n int, retention time.Duration) time.Time {
	s := &p.snapshots[n]
	if retention == 0 {
		return time.Time{}
	}
	newest := p.d.Deleted.IsZero()
	for _, next := range p.snapshots[n+1:] {
		if next.Purpose == rds.Automated && next.Usable() {
			if newest = false; s.Chain != "" && next.Chain == s.Chain {
				return next.Taken
			}
		}
	}
	if newest {
		return p.now.Add(time.Hour)
	}
	return later(s.Taken, chainOf(&p.d, p.log, s.Chain).Until)
}

// inUse reports whether a replica, an upgrade or a restore waits for a snapshot.
func (p *pass) inUse(s *rds.Snapshot) bool {
	restoring, err := rds.Restoring(p.ctx, p.tx.Rx, p.account)
	p.check(err)
	used := s.ARN == p.d.BeforeUpgrade ||
		slices.ContainsFunc(restoring, func(r rds.Source) bool { return r.Snapshot == s.ARN }) ||
		slices.ContainsFunc(p.d.Servers, func(r rds.Server) bool { return r.Seed == s.ARN && !r.Retired })
	if used {
		p.again(time.Minute)
	}
	return used
}

func (p *pass) overQuota() bool {
	err := p.tx.Allow(p.ctx, p.account, rds.QuotaLog, 1)
	if cloud.FaultCode(err) == "" {
		p.check(err)
	}
	return err != nil
}

// trimLog gives up the oldest restorable times while the account has too much log, because the newest matter most.
func (p *pass) trimLog() {
	var bases []*rds.Snapshot
	for n := range p.snapshots {
		if s := &p.snapshots[n]; isBase(s) && s.Done && !s.IsManual() {
			bases = append(bases, s)
		}
	}
	// The sweep must have had time to free the last one's log.
	if len(bases) < 2 || p.d.Log.Bytes == 0 || p.now.Sub(p.d.Log.Trimmed) < time.Minute || !p.overQuota() ||
		p.inUse(bases[0]) {
		return
	}
	bases[0].Chain, bases[0].Piece, p.d.Log.Trimmed, p.sweeps = "", 0, p.now, true
	p.check(rds.Snapshots.Put(p.ctx, p.tx, *bases[0]))
	p.event(p.d.ARN(), "backup", 0, "The account has reached its quota %s, so times before %s can no longer be restored. "+
		"The snapshots stay.", rds.QuotaLog, bases[1].Taken.UTC().Format(time.RFC3339))
	p.again(time.Minute)
}
