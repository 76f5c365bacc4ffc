package backups

import (
	"context"
	"path/filepath"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// checkSnapshotRoom refuses to snapshot volumes whose data would fill the front end's disk, which guests may share.
// It counts first snapshots only: a later one replaces the blocks of its predecessor.
func (b *Backups) checkSnapshotRoom(ctx context.Context) error {
	if b.Config.Objects != "" {
		return nil
	}
	type place struct{ zone, pool string }
	first := map[place][]string{}
	err := b.DB.Read(ctx, func(rx store.Rx) error {
		return ec2.EachBackupVolume(ctx, rx, func(v cloud.Volume, hasSnapshot bool) {
			if at := (place{b.Zones.ClusterOf(v.Zone), v.PoolID}); !hasSnapshot {
				first[at] = append(first[at], v.ID)
			}
		})
	})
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
