package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const invalidRestore = "InvalidRestoreFault"

// Refresh brings the archived logs of databases up to date, as far as that takes a moment. Call it outside any
// transaction, before Restorable or SourceAt.
func (m *Manager) Refresh(ctx context.Context, ids ...string) {
	var all sync.WaitGroup
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if c := m.controller(id); c != nil {
			all.Go(func() { c.refresh(ctx) })
		}
	}
	all.Wait()
}

// A span is the times to which one snapshot and its chain lead.
type span struct {
	base rds.Snapshot
	from time.Time
	rds.Chain
}

// usableFrom returns the first time to which a snapshot leads. By its guest's clock, it may have later commits than
// Taken.
func usableFrom(s *rds.Snapshot) time.Time { return s.Taken.Add(2 * maxSkew) }

func isBase(s *rds.Snapshot) bool { return s.Chain != "" && !s.Taken.IsZero() && s.Failure == "" }

// chainOf returns a chain of d, which is zero if d no longer has it.
func chainOf(d *rds.Database, current archive, id string) rds.Chain {
	if at := slices.IndexFunc(d.Log.Ended, func(c rds.Chain) bool { return c.ID == id }); at >= 0 {
		return d.Log.Ended[at]
	}
	switch id {
	case current.chain:
		return rds.Chain{ID: id, Pieces: current.pieces, Until: current.until}
	case d.Log.Chain:
		return rds.Chain{ID: id, Pieces: d.Log.Pieces, Until: d.Log.Until}
	}
	return rds.Chain{}
}

// spans returns those of d, oldest first.
func (m *Manager) spans(ctx context.Context, rx store.Rx, d *rds.Database) (all []span, _ error) {
	var current archive
	if c := m.controller(d.ID); c != nil {
		c.mu.Lock()
		current = c.archive
		c.mu.Unlock()
	}
	snapshots, err := rds.SnapshotsOf(d.AccountID, d.ID).All(ctx, rx)
	for _, s := range snapshots {
		if chain := chainOf(d, current, s.Chain); isBase(&s) && !s.IsManual() && !chain.Until.Before(usableFrom(&s)) {
			all = append(all, span{s, usableFrom(&s), chain})
		}
	}
	slices.SortFunc(all, func(a, b span) int { return a.from.Compare(b.from) })
	return all, err
}

// Restorable returns the first and the last time to which d can be restored, or zero times.
func (m *Manager) Restorable(ctx context.Context, rx store.Rx, d *rds.Database) (earliest, latest time.Time, _ error) {
	all, err := m.spans(ctx, rx, d)
	if len(all) == 0 {
		return earliest, latest, err
	}
	// Clients get milliseconds, and must be able to name both times.
	return all[0].from.Add(time.Millisecond - 1).Truncate(time.Millisecond),
		all[len(all)-1].Until.Truncate(time.Millisecond), nil
}

// SourceAt returns the backup with d's state at a time, which is zero for the latest, and its snapshot. It returns a
// Fault with AWS's code if there is none.
func (m *Manager) SourceAt(
	ctx context.Context, rx store.Rx, d *rds.Database, t time.Time,
) (source rds.Source, base rds.Snapshot, _ error) {
	all, err := m.spans(ctx, rx, d)
	switch {
	case err != nil:
		return source, base, err
	case len(all) == 0 && d.RetentionDays == 0:
		return source, base, cloud.Faultf("PointInTimeRestoreNotEnabled", "%s has no automated backups, because its "+
			"backup retention period is 0.", d.Identifier())
	case len(all) == 0:
		return source, base, cloud.Faultf(invalidRestore, "%s has no automated backup yet.", d.Identifier())
	case t.IsZero():
		t = all[len(all)-1].Until
	}
	var best *span
	for n := range all {
		// A snapshot that is still being copied would make the restore wait.
		if s := &all[n]; !t.Before(s.from) && !t.After(s.Until) && (best == nil || s.base.Done) {
			best = s
		}
	}
	if best == nil {
		return source, base, outside(all, t)
	}
	base = best.base
	source = rds.Source{Snapshot: base.ARN, SizeGiB: base.SizeGiB, Database: d.ID, Pieces: best.Pieces, Until: t.UTC()}
	if primary := d.Server(d.Primary); primary != nil { // the log may add as much as the source has grown
		source.SizeGiB = max(source.SizeGiB, primary.SizeGiB)
	}
	return source, base, nil
}

func outside(all []span, t time.Time) error {
	const layout = "2006-01-02T15:04:05.000Z"
	switch next := slices.IndexFunc(all, func(s span) bool { return s.from.After(t) }); next {
	case 0:
		return cloud.Faultf(invalidRestore, "The time is before the earliest restorable time, %s.",
			all[0].from.UTC().Format(layout))
	case -1:
		return cloud.Faultf(invalidRestore, "The time is after the latest restorable time, %s.",
			all[len(all)-1].Until.UTC().Format(layout))
	default:
		return cloud.Faultf(invalidRestore, "The archived log has a gap from %s to %s, such as a failover leaves. "+
			"Choose another time.", all[next-1].Until.UTC().Format(layout), all[next].from.UTC().Format(layout))
	}
}
