package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

// withRoom returns backups whose snapshots go to an external backend, which is never full.
func withRoom(db *store.DB) *Backups {
	return &Backups{DB: db, Config: config.Config{Objects: "s3://snapshots"}, turn: make(chan struct{}, 1)}
}

// The test plays the volume servers: zone "up" completes snapshots, and zone "down" never answers.
func TestSnapshotVolumes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := schema.Open(filepath.Join(t.TempDir(), backup.StoreFile))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		ctx := t.Context()
		write := func(fn func(store.Tx) error) {
			t.Helper()
			if err := db.Write(ctx, fn); err != nil {
				t.Fatal(err)
			}
		}
		volume := func(id, zone string, instances ...string) cloud.Volume {
			v := cloud.Volume{ID: id, AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 1, Type: "gp3", Zone: zone,
				Pool: cloud.PoolNetwork, MultiAttach: len(instances) > 1}
			for n, i := range instances {
				if n == 0 {
					v.State, v.InstanceID = cloud.VolumeInUse, i
				} else {
					v.Others = append(v.Others, cloud.VolumeAttachment{InstanceID: i})
				}
			}
			return v
		}
		alone := volume("vol-alone", "up")
		write(func(tx store.Tx) error {
			err := store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"})
			for _, v := range []cloud.Volume{volume("vol-1", "up", "i-1"), volume("vol-2", "up", "i-2"),
				volume("vol-shared", "up", "i-1", "i-2"), alone, volume("vol-away", "down")} {
				err = errors.Join(err, ec2.Volumes.Put(ctx, tx, v))
			}
			_, own := ec2.AddSnapshot(ctx, tx, alone, "the user's own, still pending", "")
			return errors.Join(err, own)
		})

		run := func() map[string]cloud.Snapshot {
			t.Helper()
			report, err := withRoom(db).SnapshotVolumes(ctx, func(int64, int64) {
				time.Sleep(10 * time.Second)
				write(func(tx store.Tx) error { return completeSnapshots(ctx, tx, "up") })
			})
			if err != nil || len(report.Failures) != 1 || !strings.HasPrefix(report.Failures[0], "vol-away: ") {
				t.Errorf("failures %q, %v; want only vol-away", report.Failures, err)
			}
			byVolume := map[string]cloud.Snapshot{}
			write(func(tx store.Tx) error {
				all, err := ec2.Snapshots.All(ctx, tx)
				for _, s := range all {
					if !strings.HasPrefix(s.Group, "backup-") {
						continue
					}
					if _, ok := byVolume[s.VolumeID]; ok {
						t.Errorf("%s has two backup snapshots", s.VolumeID)
					}
					byVolume[s.VolumeID] = s
				}
				return err
			})
			return byVolume
		}
		first := run()
		if group := first["vol-shared"].Group; len(first) != 5 || first["vol-1"].Group != group ||
			first["vol-2"].Group != group || first["vol-alone"].Group == group {
			t.Errorf("instances that share a volume need one instant, and other volumes their own: %+v", first)
		}

		shared := first["vol-1"]
		shared.Public = true
		write(func(tx store.Tx) error {
			return errors.Join(ec2.Volumes.Delete(ctx, tx, alone), ec2.Snapshots.Put(ctx, tx, shared))
		})
		second := run()
		if !slices.Equal(slices.Sorted(maps.Keys(second)), []string{"vol-1", "vol-2", "vol-away", "vol-shared"}) ||
			second["vol-2"].ID == first["vol-2"].ID {
			t.Errorf("after the second run: %+v", second)
		}

		restored, err := db.Restore(ctx, store.RestoreOptions{HaveSnapshots: true})
		notes := strings.Join(restored.Notes, "\n")
		if err != nil || strings.Count(notes, "will be recreated") != 3 || !strings.Contains(notes, "has them: vol-away.") ||
			!strings.Contains(notes, "state error: "+first["vol-away"].ID+".") {
			t.Errorf("a restore finds %+v, %v", restored, err)
		}
		write(func(tx store.Tx) error {
			_, kept, err1 := ec2.Snapshots.Find(ctx, tx, shared.ID)
			v, _, err2 := ec2.Volumes.Find(ctx, tx, "vol-2")
			if !kept || v.RestoreFrom != second["vol-2"].ID {
				t.Errorf("the shared snapshot is kept: %v; vol-2 is restored from %q", kept, v.RestoreFrom)
			}
			return errors.Join(err1, err2)
		})
	})
}

// A queued snapshot stays at 0 % while the one before it is copied. That is no stall.
func TestBackupWaitsForQueuedSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := schema.Open(filepath.Join(t.TempDir(), backup.StoreFile))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		ctx := t.Context()
		write := func(fn func(store.Tx) error) {
			t.Helper()
			if err := db.Write(ctx, fn); err != nil {
				t.Fatal(err)
			}
		}
		v := cloud.Volume{ID: "vol-1", AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 1, Type: "gp3", Zone: "up",
			Pool: cloud.PoolNetwork}
		// The oldest is neither first nor last, by ID or by insertion.
		queue := make([]cloud.Snapshot, 3)
		write(func(tx store.Tx) error {
			err := errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
				ec2.Volumes.Put(ctx, tx, v))
			for n, age := range []time.Duration{time.Minute, time.Hour, time.Second} {
				queue[n] = cloud.Snapshot{ID: fmt.Sprint("snap-", n), AccountID: "a", State: cloud.SnapshotPending,
					VolumeID: v.ID, Zone: v.Zone, SizeGiB: 1, Frozen: true, Created: tx.Now().Add(-age)}
				err = errors.Join(err, ec2.Snapshots.Put(ctx, tx, queue[n]))
			}
			return err
		})

		oldest := queue[1]
		report, err := withRoom(db).SnapshotVolumes(ctx, func(int64, int64) {
			time.Sleep(snapshotStallMax / 2)
			write(func(tx store.Tx) error {
				if oldest.Percent += 20; oldest.Percent < 100 {
					return ec2.Snapshots.Put(ctx, tx, oldest)
				}
				return completeSnapshots(ctx, tx, "up")
			})
		})
		if err != nil || len(report.Failures) > 0 {
			t.Errorf("failures %q, %v; want none", report.Failures, err)
		}
	})
}

func completeSnapshots(ctx context.Context, tx store.Tx, zone string) error {
	pending, err := ec2.SnapshotsAtWork(ctx, tx.Rx)
	for _, s := range pending {
		if s.Zone == zone {
			s.State = cloud.SnapshotCompleted
			err = errors.Join(err, ec2.Snapshots.Put(ctx, tx, s))
		}
	}
	return err
}
