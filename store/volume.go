package store

import (
	"context"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// Volumes are block devices.
var Volumes = BuildTable(
	Noun{Kind: KindVolume, Prefixes: []string{"vol"}, Describe: "DescribeVolumes",
		Uses: []Use{{"row.type || '-gib'", "row.size_gib"}}},
	func(v *cloud.Volume) (id, account string) { return v.ID, v.AccountID },
	Column[cloud.Volume]{"instance_id", func(v *cloud.Volume) any { return v.InstanceID }},
	Column[cloud.Volume]{"node", func(v *cloud.Volume) any { return v.Node }},
	Column[cloud.Volume]{"size_gib", func(v *cloud.Volume) any { return v.SizeGiB }},
	Column[cloud.Volume]{"type", func(v *cloud.Volume) any { return v.Type }},
	Column[cloud.Volume]{"hash", func(v *cloud.Volume) any { return v.Hash }},
	Column[cloud.Volume]{"at_work", func(v *cloud.Volume) any { return v.AtWork() }},
	Column[cloud.Volume]{"impaired", func(v *cloud.Volume) any { return !v.Stalled.IsZero() || !v.Missing.IsZero() }},
).seenBy(func(v *cloud.Volume, account string) bool {
	return v.AccountID == account && !v.Hidden()
}).
	listed("account_id = ?1 AND type <> '" + cloud.InstanceStore + "' AND type <> '" + cloud.MemoryVolume + "'").
	stated(func(v *cloud.Volume) string { return string(v.State) }).metered(volumeHolds).
	AfterWriting(keepSharers).Table()

// keepSharers keeps which instances have a volume beside the first, for VolumesOfInstance.
func keepSharers(ctx context.Context, tx Tx, w Writing, v *cloud.Volume) error {
	if !v.MultiAttach || w == Deleting { // the row took them along
		return nil
	}
	if err := tx.c.exec(ctx, `DELETE FROM volume_sharer WHERE volume_id = ?`, v.ID); err != nil {
		return err
	}
	for _, a := range v.Others {
		if err := tx.c.exec(ctx, `INSERT INTO volume_sharer (instance_id, volume_id) VALUES (?, ?)`, a.InstanceID,
			v.ID); err != nil {
			return err
		}
	}
	return nil
}

var volumesAtWork = Volumes.Where("at_work = 1")

// VolumesAtWork returns the volumes, of every account, that a volume server has yet to do
// something for.
func (rx Rx) VolumesAtWork(ctx context.Context) ([]cloud.Volume, error) {
	return Volumes.Query(ctx, rx, volumesAtWork)
}

var volumesStalled = Volumes.Where("impaired = 1 AND json_extract(body, '$.Stalled') IS NOT NULL")

// VolumesStalled returns the volumes, of every account, that are Stalled.
func (rx Rx) VolumesStalled(ctx context.Context) ([]cloud.Volume, error) {
	return Volumes.Query(ctx, rx, volumesStalled)
}

// attachedVolumes and volumesOfInstance select the same rows. The first needs no temporary table, which makes it
// several times as fast. The second has the form that Table.Query needs to leave out damaged rows.
const attachedVolumes = `SELECT body FROM volume WHERE instance_id = ?1 AND instance_id <> '' UNION ALL
	SELECT v.body FROM volume_sharer s JOIN volume v ON v.id = s.volume_id
	WHERE s.instance_id = ?1 AND v.instance_id <> ?1`

var volumesOfInstance = Volumes.Where(`id IN (SELECT id FROM volume WHERE instance_id = ?1 AND instance_id <> ''
	UNION ALL SELECT volume_id FROM volume_sharer WHERE instance_id = ?1)`)

// VolumesOfInstance returns the volumes attached to instance. Each is turned to it: what is done
// to the volume is done to that attachment.
func (rx Rx) VolumesOfInstance(ctx context.Context, instance string) ([]cloud.Volume, error) {
	all, err := Volumes.rows(ctx, rx, attachedVolumes, instance)
	if Damaged(err) {
		all, err = Volumes.Query(ctx, rx, volumesOfInstance, instance)
	}
	slices.SortFunc(all, func(a, b cloud.Volume) int { return strings.Compare(a.ID, b.ID) })
	for n := range all {
		all[n].TurnTo(instance)
	}
	return all, err
}

var volumesOfSnapshot = Volumes.Where("json_extract(body, '$.SnapshotID') = ? AND hash = ''")

// VolumesOfSnapshot returns the volumes, of every account, that were made of a snapshot
// whose content is in blocks, and that are to stay.
func (rx Rx) VolumesOfSnapshot(ctx context.Context, id string) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesOfSnapshot, id)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.State == cloud.VolumeDeleting }), err
}

var volumesAlone = Volumes.Where("node = ? AND instance_id = ''")

// VolumesDeleting returns the volumes that the node has yet to delete.
func (rx Rx) VolumesDeleting(ctx context.Context, node string) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesAlone, node)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.State != cloud.VolumeDeleting }), err
}

var volumesEnding = Volumes.Where("instance_id = '' AND json_extract(body, '$.State') = 'deleting'")

// VolumesEnding returns the volumes, of every account, that a node has yet to delete.
func (rx Rx) VolumesEnding(ctx context.Context) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesEnding)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.Pool == cloud.PoolNetwork }), err
}

// EndVolume deletes a volume that no instance has, VolumeInUse otherwise: at
// once when no host has anything of it, and else when its node or its server has
// deleted that, for what it takes there is taken until then.
func (tx Tx) EndVolume(ctx context.Context, v cloud.Volume) error {
	switch {
	case v.InstanceID != "":
		return cloud.Faultf("VolumeInUse", "Volume %s is currently attached to %s", v.ID, v.InstanceID)
	case v.Pool == cloud.PoolNetwork:
		v.State, v.Late, v.Node = cloud.VolumeDeleting, "", "" // its server deletes it, even if a node has an old file
		return Volumes.Put(ctx, tx, v)
	}
	_, there, err := Nodes.Find(ctx, tx, v.Node)
	switch {
	case err != nil || v.State == cloud.VolumeDeleting:
		return err
	case !there:
		return Volumes.Delete(ctx, tx, v)
	}
	v.State = cloud.VolumeDeleting
	return Volumes.Put(ctx, tx, v)
}

// VolumesByZone counts the volumes of all accounts.
func (rx Rx) VolumesByZone(ctx context.Context) (map[string]int64, error) {
	return rx.counts(ctx, `SELECT body ->> 'Zone', COUNT(*) FROM volume GROUP BY 1`)
}
