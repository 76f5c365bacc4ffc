package recovery

import (
	"cmp"
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
)

// addInstance adds a terminated instance with new volumes. Their snapshots stay deleted, as in Restorer.volume.
func (j *job) addInstance(ctx context.Context, tx store.Tx) (err error) {
	var volumes []cloud.Volume
	for _, was := range j.Volumes {
		s := was.Snapshot
		if s.State != cloud.SnapshotCompleted || kms.CheckDiskKey(ctx, tx.Rx, s.DiskKey()) != nil {
			if was.Device == j.Instance.RootDevice {
				return refuse("The snapshot of the root volume %s is unreadable. Use another backup.", was.ID)
			}
			j.miss("the snapshot of %s is unreadable", was.ID)
			continue
		}
		v := newVolume(was.Volume, *s, s.ID)
		v.Device, err = was.Device, cmp.Or(err, ec2.CheckVolumeSize(ctx, tx.Rx, &v))
		err = cmp.Or(err, tagVolume(ctx, tx, v, was.ID, was.Tags))
		volumes = append(volumes, v)
		j.say("%s (%s) returns as %s, as of %s.", was.ID, was.Device, v.ID, s.Created.Format(time.RFC3339))
	}
	for _, id := range j.Excluded {
		j.say("%s does not return: its tag %s keeps it out of backups.", id, ec2.NoBackupTag)
	}
	return cmp.Or(err, j.Instance.Add(ctx, tx, volumes))
}

func (j *job) checkInstance(ctx context.Context, rx store.Rx) error {
	var volumes []cloud.Volume
	for _, v := range j.Volumes {
		volumes = append(volumes, v.Volume)
	}
	err := cmp.Or(checkTenant(ctx, rx, j.tenant, volumes...), j.Instance.CheckGone(ctx, rx))
	if err == nil && j.tenant != "" {
		err = rx.Allow(ctx, j.tenant, cloud.QuotaInterfaces, 1)
	}
	return err
}
