package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// RecoverDatabasePath is the route of eucad rds recover. The ID of a volume or a snapshot follows it.
const RecoverDatabasePath = "/rds/recover/"

// A RecoveredDatabase is the manual snapshot with the data of a deleted database.
type RecoveredDatabase struct {
	Snapshot string `json:"snapshot"` // an ARN
	Account  string `json:"account"`  // its ID
	Cluster  bool   `json:"cluster"`
}

// recoverDatabase answers POST RecoverDatabasePath{id}. A volume takes as long as its snapshot does.
func (s *Server) recoverDatabase(r *http.Request) (out RecoveredDatabase, _ error) {
	ctx, id := audited(r, "RecoverDatabase"), r.PathValue("id")
	var disk cloud.Snapshot
	var content rds.Snapshot
	err := s.DB.Write(ctx, func(tx store.Tx) (err error) {
		disk, content, err = findDatabaseDisk(ctx, tx, id)
		return err
	})
	for err == nil && disk.AtWork() {
		if !clock.Sleep(ctx, s.DB.Clock(), time.Second) {
			return out, ctx.Err()
		}
		err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
			disk, _, err = ec2.Snapshots.Find(ctx, rx, disk.ID)
			return err
		})
	}
	if err != nil {
		return out, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		snapshot, err := rds.Recover(ctx, tx, disk.ID, content)
		if err != nil {
			return err
		}
		out = RecoveredDatabase{snapshot.ARN, snapshot.AccountID, snapshot.OfCluster}
		v, _, err := ec2.Volumes.Find(ctx, tx, id)
		if v.State == cloud.VolumeAvailable { // an adopted or restored one is of no further use
			err = ec2.EndVolume(ctx, tx, v)
		}
		return cmp.Or(err, tx.Audit(ctx))
	})
	return out, err
}

// findDatabaseDisk returns a snapshot, or begins one of a volume.
func findDatabaseDisk(
	ctx context.Context, tx store.Tx, id string,
) (disk cloud.Snapshot, content rds.Snapshot, _ error) {
	v, isVolume, err1 := ec2.Volumes.Find(ctx, tx, id)
	disk, isSnapshot, err2 := ec2.Snapshots.Find(ctx, tx, id)
	if err := cmp.Or(err1, err2); err != nil || !isVolume && !isSnapshot {
		return disk, content, cmp.Or(err, cloud.Faultf(cloud.NoSuchEntity,
			"There is no volume or snapshot %q; see eucad recycle-bin list.", cloud.Clip(id)))
	}
	content, err := rds.ContentOf(ctx, tx.Rx, cmp.Or(v.AccountID, disk.AccountID), id, disk.VolumeID)
	if err == nil && isVolume {
		disk, err = rds.BeginRecovery(ctx, tx, v, content)
	}
	return disk, content, err
}
