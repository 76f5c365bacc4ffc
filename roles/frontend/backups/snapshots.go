package backups

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
)

const (
	snapshotPoll     = 100 * time.Millisecond
	snapshotsAtOnce  = 8                // each takes memory and I/O on its head
	snapshotStartMax = 2 * time.Minute  // for a volume server to begin a snapshot
	snapshotStallMax = 30 * time.Minute // for it to copy one more percent
	snapshotHold     = 10 * time.Minute // for the backup to copy the store; it ends the hold of a killed one
)

// ReadBlob implements admin.Backups.
func (b *Backups) ReadBlob(ctx context.Context, id, start, n int64) (io.ReadCloser, error) {
	return b.Objects.ReadBlob(ctx, id, start, n)
}

// SnapshotVolumes implements admin.Backups.
func (b *Backups) SnapshotVolumes(
	ctx context.Context, progress func(done, total int64),
) (admin.SnapshotReport, error) {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return admin.SnapshotReport{}, ctx.Err()
	}
	if err := b.checkSnapshotRoom(ctx); err != nil {
		return admin.SnapshotReport{}, err
	}
	r := &snapshotRun{db: b.DB, running: map[string]cloud.Snapshot{}, fresh: map[string]string{},
		advanced: map[string]advance{}, unanswered: map[string]int{}}
	err := b.DB.Read(ctx, func(rx store.Rx) (err error) {
		if r.aliases, err = ec2.ZoneAliases(ctx, rx); err == nil {
			r.waiting, err = ec2.VolumeGroups(ctx, rx)
		}
		return err
	})
	var total int64
	for _, group := range r.waiting {
		total += bytesOf(group)
	}
	var held time.Time
	for err == nil && len(r.waiting)+len(r.running) > 0 {
		if now := b.DB.Now(); now.Sub(held).Abs() > snapshotHold/10 {
			held, err = now, b.hold(ctx, snapshotHold)
		}
		if err == nil {
			err = r.step(ctx)
		}
		if err == nil {
			progress(total-r.remaining(), total)
			clock.Sleep(ctx, b.DB.Clock(), snapshotPoll)
			err = ctx.Err()
		}
	}
	ctx = context.WithoutCancel(ctx) // interrupted runs must not pile up snapshots either
	expired := b.DB.Write(ctx, func(tx store.Tx) error { return ec2.ExpireBackupSnapshots(ctx, tx, r.fresh) })
	if err = cmp.Or(err, expired); err != nil {
		_ = b.ReleaseSnapshots(ctx) // the hold expires otherwise
	}
	return admin.SnapshotReport{Completed: slices.Sorted(maps.Keys(r.fresh)), Failures: r.failures, Notes: r.notes}, err
}

// ReleaseSnapshots implements admin.Backups.
func (b *Backups) ReleaseSnapshots(ctx context.Context) error { return b.hold(ctx, 0) }

func (b *Backups) hold(ctx context.Context, d time.Duration) error {
	return b.DB.Write(ctx, func(tx store.Tx) error { return ec2.HoldBackupSnapshots(ctx, tx, d) })
}

// A snapshotRun snapshots all volumes, a few groups at a time.
type snapshotRun struct {
	db       *store.DB
	aliases  cloud.ZoneAliases
	waiting  [][]cloud.Volume
	running  map[string]cloud.Snapshot // by id
	fresh    map[string]string         // completed snapshots, by volume
	failures []string
	notes    []string

	advanced   map[string]advance // by snapshot, including those of users that we wait for
	unanswered map[string]int     // snapshots in a row that a zone's server did not begin
}

// An advance is the last progress of a pending snapshot.
type advance struct {
	frozen  bool
	percent int64
	at      time.Time
}

func bytesOf(group []cloud.Volume) (n int64) {
	for _, v := range group {
		n += v.SizeGiB << 30
	}
	return n
}

func (r *snapshotRun) remaining() (n int64) {
	for _, group := range r.waiting {
		n += bytesOf(group)
	}
	for _, s := range r.running {
		n += s.SizeBytes / 100 * (100 - s.Percent)
	}
	return n
}

func (r *snapshotRun) fail(volume, why string) { r.failures = append(r.failures, volume+": "+why) }

// stalled reports whether a pending snapshot has made no progress for too long.
func (r *snapshotRun) stalled(s cloud.Snapshot) bool {
	now := r.db.Clock().Now()
	last, ok := r.advanced[s.ID]
	if !ok || last.frozen != s.Frozen || last.percent != s.Percent {
		r.advanced[s.ID] = advance{s.Frozen, s.Percent, now}
		return false
	}
	return now.Sub(last.at) > snapshotStallMax || !s.Frozen && now.Sub(last.at) > snapshotStartMax
}

// step collects the snapshots that have ended, and starts more.
func (r *snapshotRun) step(ctx context.Context) error {
	pending := map[string]cloud.Snapshot{} // by volume
	err := r.db.Read(ctx, func(rx store.Rx) error {
		for id, was := range r.running {
			s, ok, err := ec2.Snapshots.Find(ctx, rx, id)
			if err != nil {
				return err
			}
			v, exists, err := ec2.Volumes.Find(ctx, rx, was.VolumeID)
			if err != nil {
				return err
			}
			delete(r.running, id)
			switch {
			case !exists || v.State == cloud.VolumeDeleting: // it needs no backup any more
			case !ok:
				r.fail(was.VolumeID, "its snapshot was deleted")
			case s.State == cloud.SnapshotCompleted:
				r.fresh[s.VolumeID], r.unanswered[r.aliases.Cluster(s.Zone)] = id, 0
			case s.State == cloud.SnapshotError:
				r.fail(s.VolumeID, s.Why)
			case r.stalled(s):
				r.fail(s.VolumeID, "its snapshot is stalled")
				r.unanswered[r.aliases.Cluster(s.Zone)]++
			default:
				r.running[id] = s
			}
		}
		all, err := ec2.SnapshotsAtWork(ctx, rx)
		for _, s := range all {
			if first, ok := pending[s.VolumeID]; !ok || s.Created.Before(first.Created) { // the others are queued
				pending[s.VolumeID] = s
			}
		}
		return err
	})
	r.waiting = slices.DeleteFunc(r.waiting, func(group []cloud.Volume) (done bool) {
		if err == nil && len(r.running) < snapshotsAtOnce {
			done, err = r.start(ctx, group, pending)
		}
		return done
	})
	return err
}

// start begins the snapshots of a group or gives it up. It returns false if the group must
// wait, because one of its volumes has a pending snapshot.
func (r *snapshotRun) start(
	ctx context.Context, group []cloud.Volume, pending map[string]cloud.Snapshot,
) (bool, error) {
	why, busy := "", false
	for _, v := range group {
		s, ok := pending[v.ID]
		if busy = busy || ok; ok && r.stalled(s) {
			why = fmt.Sprintf("the earlier snapshot %s of %s is stalled", s.ID, v.ID)
		}
		if r.unanswered[r.aliases.Cluster(v.Zone)] >= snapshotsAtOnce {
			why = fmt.Sprintf("the volume server of zone %s does not answer", v.Zone)
		}
	}
	if why != "" {
		for _, v := range group {
			r.fail(v.ID, why)
		}
		return true, nil
	}
	if busy {
		return false, nil
	}
	var started ec2.BackupSnapshots
	err := r.db.Write(ctx, func(tx store.Tx) (err error) {
		started, err = ec2.AddBackupSnapshots(ctx, tx, group)
		for _, s := range started.Added {
			err = cmp.Or(err, dlm.RequestFreeze(ctx, tx, s))
		}
		return err
	})
	if err != nil {
		return false, err
	}
	for _, s := range started.Added {
		r.running[s.ID] = s
	}
	r.failures = append(r.failures, started.Skipped...)
	r.notes = append(r.notes, started.Keyless...)
	return !started.Busy, nil
}

// checkSnapshotRoom refuses to snapshot volumes whose data would fill the front end's disk, which guests may share.
// It counts first snapshots only: a later one replaces the blocks of its predecessor.
func (b *Backups) checkSnapshotRoom(ctx context.Context) error {
	if b.Config.Objects != "" {
		return nil
	}
	type place struct{ zone, pool string }
	first, some := map[place][]string{}, false
	err := b.DB.Read(ctx, func(rx store.Rx) error {
		return ec2.EachBackupVolume(ctx, rx, func(v cloud.Volume, hasSnapshot bool) {
			some = true
			if at := (place{b.Zones.ClusterOf(v.Zone), v.PoolID}); !hasSnapshot {
				first[at] = append(first[at], v.ID)
			}
		})
	})
	if some && b.DB.DiskFull() { // the store's reserve would admit snapshots that then stall
		return cloud.Faultf("InsufficientVolumeCapacity", "The disk of %s is full. Free some space.", b.Config.Dir)
	}
	if err != nil || len(first) == 0 {
		return err
	}
	var needs int64
	for at, ids := range first {
		needs += b.writtenBytes(ctx, at.zone, at.pool, ids)
	}
	dir := filepath.Join(b.Config.Dir, "objects")
	used, total, err := block.DirSpace(dir)
	if err != nil || needs <= total-used {
		return err
	}
	return cloud.Faultf("InsufficientVolumeCapacity", "Their snapshots need %d MiB in %s, which has %d. Free some "+
		"space, or keep snapshots in an external S3 backend with --objects.", (needs+1<<20-1)>>20, dir, (total-used)>>20)
}

// writtenBytes measures volumes of a pool. It returns 0 if their server cannot, and leaves it to their snapshots to
// report one that is down.
func (b *Backups) writtenBytes(ctx context.Context, zone, pool string, ids []string) (n int64) {
	ctx, cancel := context.WithTimeout(ctx, backupCallTime)
	defer cancel()
	s, err := b.Pools.Server(ctx, zone)
	if err != nil {
		return 0
	}
	server, err := volume.AsPools(s)
	if err != nil {
		return 0
	}
	usage, err := server.Usage(ctx, pool)
	if err != nil {
		return 0
	}
	for _, id := range ids {
		n += usage.Bytes[id]
	}
	return n
}
