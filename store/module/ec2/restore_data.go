package ec2

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// keptSetting holds the hashes of the image files that keepUnknownImages keeps.
const keptSetting = "kept-contents"

// keepUnknownImages keeps the image files that nothing in the backup needs, because they may be newer.
func keepUnknownImages(ctx context.Context, r *store.Restoration) error {
	var unknown []string
	for _, hash := range r.ImageHashes {
		used, err := HashUsed(ctx, r.Rx, hash)
		if err != nil {
			return err
		}
		if !used {
			unknown = append(unknown, hash)
		}
	}
	if len(unknown) > 0 {
		r.Notef("%d files belong to images that the backup does not know; they are kept.", len(unknown))
	}
	before, err := r.Setting(ctx, keptSetting) // by an earlier restore; HashUsed counts those as used
	if err != nil {
		return err
	}
	return r.PutSetting(ctx, keptSetting, strings.Join(append(strings.Fields(before), unknown...), " "))
}

// failLostSnapshots tells owners which snapshots have no data.
func failLostSnapshots(ctx context.Context, r *store.Restoration) error {
	var pending, lost []string
	fail := func(s cloud.Snapshot, ids *[]string, why string) error {
		s.State, s.Why, *ids = cloud.SnapshotError, "the cloud was restored from a backup "+why, append(*ids, s.ID)
		return Snapshots.Put(ctx, r.Tx, s)
	}
	atWork, err1 := SnapshotsAtWork(ctx, r.Rx)
	all, err2 := Snapshots.All(ctx, r)
	refilled, err3 := CopyRepairDue(ctx, r.Rx) // the first start fills the empty copies of 0.7.0
	err := cmp.Or(err1, err2, err3)
	for _, s := range atWork {
		err = cmp.Or(err, fail(s, &pending, "in which the snapshot was still pending"))
	}
	for _, s := range all {
		if s.State == cloud.SnapshotCompleted && s.Hash == "" && !(refilled && s.IsCopy()) && r.LacksSnapshot(s.ID) {
			err = cmp.Or(err, fail(s, &lost, "that lacks the data of this snapshot"))
		}
	}
	r.NoteList("These snapshots were pending and are now in the state error", pending)
	r.NoteList("MISSING: neither the cloud nor this backup has the data of these snapshots, which are now in the state "+
		"error", lost)
	return err
}

// NeededSnapshots returns the IDs of a store file's snapshots, and of those that an earlier backup took of its volumes.
// See store.RestoreOptions for saved.
func NeededSnapshots(restored, saved store.ReplacedStore) ([]string, error) {
	own, err1 := store.ReadReplacedRows(Snapshots, restored)
	volumes, err2 := store.ReadReplacedRows(Volumes, restored)
	earlier, err3 := savedSnapshots(saved)
	maps.DeleteFunc(earlier, func(_ string, s cloud.Snapshot) bool {
		return !IsBackupSnapshot(&s) || !holdsData(volumes[s.VolumeID])
	})
	maps.Copy(own, earlier)
	return slices.Collect(maps.Keys(own)), cmp.Or(err1, err2, err3)
}

func savedSnapshots(saved store.ReplacedStore) (map[string]cloud.Snapshot, error) {
	if saved == (store.ReplacedStore{}) {
		return nil, nil
	}
	return store.ReadReplacedRows(Snapshots, saved)
}

// returnSavedSnapshots lets lost volumes be recreated although their owners or a later backup have deleted these.
func returnSavedSnapshots(ctx context.Context, r *store.Restoration) error {
	saved, err := savedSnapshots(r.Saved)
	if err != nil {
		return err
	}
	for _, s := range saved {
		v, _, err1 := Volumes.Find(ctx, r, s.VolumeID)
		_, exists, err2 := Snapshots.Find(ctx, r, s.ID)
		if exists || err1 != nil || err2 != nil || !IsBackupSnapshot(&s) || !holdsData(v) || r.LacksSnapshot(s.ID) {
			continue // eucad check names damaged rows
		}
		s.Public, s.ShareWith, s.Lock, s.Recycled = false, nil, nil, v.Recycled
		if err := cmp.Or(Snapshots.Put(ctx, r.Tx, s), ForgetSnapshot(ctx, r.Tx, s.ID)); err != nil {
			return err
		}
	}
	return nil
}

// setFallbacks names the snapshot from which each volume is recreated if it is lost.
func setFallbacks(ctx context.Context, r *store.Restoration) error {
	newest, _, err1 := backupSnapshots(ctx, r.Rx)
	all, err2 := Volumes.All(ctx, r)
	all = slices.DeleteFunc(all, func(v cloud.Volume) bool { return !holdsData(v) })
	if err := cmp.Or(err1, err2); err != nil || len(all) == 0 {
		return err
	}
	var unprotected []string
	for _, v := range all {
		s, ok := newest[v.ID]
		if !ok || !r.HaveSnapshots {
			unprotected = append(unprotected, v.ID)
			continue
		}
		r.Notef("If %s no longer exists, it will be recreated from %s, taken at %s.", v.ID, s.ID,
			s.Created.Format(time.RFC3339))
		v.RestoreFrom = s.ID
		if err := Volumes.Put(ctx, r.Tx, v); err != nil {
			return err
		}
	}
	r.Notef("If a zone's whole volume pool is lost, confirm that after the start: eucad storage accept volumes ZONE.")
	r.NoteList("The backup does not hold the data of these volumes, which will be impaired unless their volume server "+
		"still has them", unprotected)
	return nil
}

// protectKeptVolumes keeps a restored store from deleting volumes whose owners may have chosen to keep them since.
func protectKeptVolumes(ctx context.Context, r *store.Restoration) error {
	unconfirmed := 0
	all, err := Volumes.All(ctx, r)
	for _, v := range all {
		if err == nil && v.Pool == cloud.PoolNetwork && r.InDoubt(v.AccountID) && !v.Hidden() &&
			v.Turn(func(a *cloud.VolumeAttachment) bool { return a.DeleteOnTermination }) {
			v.Unconfirmed = true
			unconfirmed++
			err = Volumes.Put(ctx, r.Tx, v)
		}
	}
	if unconfirmed > 0 {
		r.Notef("Owners may since have chosen to keep %d attached volumes. Those that still exist get "+
			"DeleteOnTermination=false.", unconfirmed)
	}
	return err
}

// ConfirmVolume settles an Unconfirmed volume. If its data outlived the store, it is kept on termination from now
// on, which its owner can see and change. Otherwise there is nothing to protect.
func ConfirmVolume(ctx context.Context, tx store.Tx, v cloud.Volume, hasData bool) error {
	v.Unconfirmed = false
	if err := Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	for _, a := range v.Attachments() {
		if !a.DeleteOnTermination || !hasData {
			continue
		}
		i, _, err := Instances.Find(ctx, tx, a.InstanceID)
		if err != nil {
			return err
		}
		for n, m := range i.Volumes {
			if m.VolumeID == v.ID {
				err = errors.Join(KeepVolume(ctx, tx, &i, n, true), Instances.Put(ctx, tx, i))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
