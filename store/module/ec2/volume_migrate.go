package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A node-local volume moves to its zone's volume server in three durable steps. BeginMigration gives its node a
// lease on the server; the node's file is still the volume. CommitMigration switches to the copy. FinishMigration
// records that the node has deleted its file. An instance that starts meanwhile waits; see Instance.AwaitsVolumes.

var volumesToMigrate = Volumes.Where(`node <> '' AND type <> '` + cloud.InstanceStore + `'`)

// VolumesToMigrate returns the volumes of all accounts that have a file on a node and belong on a volume server.
func VolumesToMigrate(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesToMigrate)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.State == cloud.VolumeDeleting }), err
}

// A Migration identifies one attempt to copy a volume.
type Migration struct {
	Volume cloud.Volume
	boot   uint64 // of its instance
}

// CheckIdle returns a Fault unless v is detached or its guest is off. It also returns how often that guest has
// started.
func CheckIdle(ctx context.Context, rx store.Rx, v cloud.Volume) (boot uint64, err error) {
	if v.State == cloud.VolumeDeleting {
		return 0, cloud.Faultf("IncorrectState", "it is being deleted")
	}
	i, attached, err := Instances.Find(ctx, rx, v.InstanceID)
	if i.AwaitsVolumes() {
		return i.Boot - 1, err
	}
	if err == nil && attached && i.State != cloud.Stopped {
		err = cloud.Faultf("IncorrectState", "its instance is %s; stop it first: eucad instance stop %s", i.State, i.ID)
	}
	return i.Boot, err
}

// BeginMigration leases a node-local volume to its node, with an epoch above the one that its server knows.
func BeginMigration(ctx context.Context, tx store.Tx, id string, serverEpoch uint64) (m Migration, err error) {
	v, ok, err := Volumes.Find(ctx, tx, id)
	if err != nil {
		return m, err
	}
	if !ok {
		return m, cloud.Faultf("IncorrectState", "it was deleted")
	}
	if m.boot, err = CheckIdle(ctx, tx.Rx, v); err != nil {
		return m, err
	}
	v.Epoch, v.Unprovisioned = max(v.Epoch, serverEpoch), true
	v.Lend(v.Node)
	m.Volume = v
	return m, Volumes.Put(ctx, tx, v)
}

// CheckMigration returns the volume's current row, or a Fault if the node's file may have changed since m began.
func CheckMigration(ctx context.Context, rx store.Rx, m Migration) (cloud.Volume, error) {
	v, ok, err := Volumes.Find(ctx, rx, m.Volume.ID)
	if err != nil {
		return v, err
	}
	boot, err := CheckIdle(ctx, rx, v)
	if err != nil && cloud.FaultCode(err) == "" {
		return v, err
	}
	if !ok || err != nil || boot != m.boot || v.InstanceID != m.Volume.InstanceID || v.Epoch != m.Volume.Epoch {
		return v, cloud.Faultf("IncorrectState", "it was used or deleted during the copy, which has been discarded")
	}
	return v, nil
}

// CommitMigration makes the server's copy, which has at least sizeGiB, the volume.
func CommitMigration(ctx context.Context, tx store.Tx, m Migration, sizeGiB int64) error {
	v, err := CheckMigration(ctx, tx.Rx, m)
	if err != nil {
		return err
	}
	v.Pool, v.Unprovisioned = cloud.PoolNetwork, false
	v.SetSize(max(v.SizeGiB, sizeGiB))
	if v.InstanceID == "" {
		v.Lend("")
	}
	if err := Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	if v.InstanceID != "" {
		volumes, err := VolumesOfInstance(ctx, tx.Rx, v.InstanceID)
		if err == nil && !anyNeedsMigration(volumes) {
			err = ResumeStart(ctx, tx, v.InstanceID, nil)
		}
		if err != nil {
			return err
		}
	}
	return tx.Audit(ctx)
}

func anyNeedsMigration(volumes []cloud.Volume) bool {
	return slices.ContainsFunc(volumes, func(v cloud.Volume) bool { return v.NeedsMigration() })
}

// ResumeStart ends an instance's wait for the migration of its volumes, if it waits. With a failure it stops again.
func ResumeStart(ctx context.Context, tx store.Tx, id string, failure *cloud.StateReason) error {
	i, _, err := Instances.Find(ctx, tx, id)
	if err != nil || !i.AwaitsVolumes() {
		return err
	}
	i.MigratesVolumes, i.Since, i.Late = false, tx.Now(), ""
	if failure != nil {
		i.Reason, i.Cut = failure, true
		if err := i.Move(cloud.Stopping, tx.Now()); err != nil {
			return err
		}
	}
	return UpdateInstance(ctx, tx, i)
}

// FinishMigration releases the space that a migrated volume took on its node.
func FinishMigration(ctx context.Context, tx store.Tx, id string) error {
	v, ok, err := Volumes.Find(ctx, tx, id)
	if err != nil || !ok || v.Pool != cloud.PoolNetwork {
		return err
	}
	v.Node = ""
	return Volumes.Put(ctx, tx, v)
}

// forgetMigratedFiles finishes the migrations from a node that leaves the cloud.
func forgetMigratedFiles(ctx context.Context, tx store.Tx, node string) error {
	all, err := VolumesToMigrate(ctx, tx.Rx)
	for _, v := range all {
		if err == nil && v.Node == node {
			err = FinishMigration(ctx, tx, v.ID)
		}
	}
	return err
}
