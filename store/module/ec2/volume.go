package ec2

import (
	"context"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// Volumes are block devices.
var Volumes = store.BuildTable(
	store.Noun{Kind: KindVolume, Prefixes: []string{"vol"}, Describe: "DescribeVolumes",
		Uses: []store.Use{{Kind: "row.type || '-gib'", N: outsideSafetyNet("row.size_gib")}}},
	func(v *cloud.Volume) (id, account string) { return v.ID, v.AccountID },
	column("instance_id", func(v *cloud.Volume) any { return v.InstanceID }),
	column("node", func(v *cloud.Volume) any { return v.Node }),
	column("size_gib", func(v *cloud.Volume) any { return v.SizeGiB }),
	column("type", func(v *cloud.Volume) any { return v.Type }),
	column("hash", func(v *cloud.Volume) any { return v.Hash }),
	column("at_work", func(v *cloud.Volume) any { return v.AtWork() }),
	column("impaired", func(v *cloud.Volume) any {
		return !v.Stalled.IsZero() || !v.Missing.IsZero() || !v.Refused.IsZero()
	}),
	column("move_rank", func(v *cloud.Volume) any { return v.MoveRank() }),
	column("bin_due", func(v *cloud.Volume) any { return binDue(v.Recycled) }),
	column("safety_net", func(v *cloud.Volume) any { return v.Recycled.InSafetyNet() }),
).SeenBy(func(v *cloud.Volume, account string) bool {
	return v.AccountID == account && !v.Hidden()
}).
	Listed("bin_due = 0 AND type NOT IN ('" + cloud.InstanceStore + "', '" + cloud.MemoryVolume + "')").
	BeforeWriting(func(ctx context.Context, tx store.Tx, w store.Writing, v *cloud.Volume) error {
		if w == store.Adding || v.InstanceID != "" { // an adopted record must not expire
			v.Recycled = nil
		}
		if w == store.Adding {
			return chooseServer(ctx, tx, v)
		}
		return nil
	}).
	Stated(func(v *cloud.Volume) string { return feedState(string(v.State), v.Recycled) }).Metered(volumeHolds).
	AfterWriting(keepSharers).Table()

// keepSharers keeps which instances have a volume beside the first, for VolumesOfInstance.
func keepSharers(ctx context.Context, tx store.Tx, w store.Writing, v *cloud.Volume) error {
	if !v.MultiAttach || w == store.Deleting { // the row took them along
		return nil
	}
	if err := tx.Exec(ctx, `DELETE FROM volume_sharer WHERE volume_id = ?`, v.ID); err != nil {
		return err
	}
	for _, a := range v.Others {
		if err := tx.Exec(ctx, `INSERT INTO volume_sharer (instance_id, volume_id) VALUES (?, ?)`, a.InstanceID,
			v.ID); err != nil {
			return err
		}
	}
	return nil
}

var volumesAtWork = Volumes.Where("at_work = 1")

// VolumesAtWork returns the volumes, of every account, that a volume server has yet to do
// something for.
func VolumesAtWork(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
	return Volumes.Query(ctx, rx, volumesAtWork)
}

var volumesStalled = Volumes.Where(`impaired = 1
	AND (json_extract(body, '$.Stalled') IS NOT NULL OR instance_id <> '')`)

// VolumesStalled returns the volumes, of every account, that are Stalled, and the attached ones that are Missing or
// Refused.
func VolumesStalled(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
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
func VolumesOfInstance(ctx context.Context, rx store.Rx, instance string) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx.Strict(), attachedVolumes, instance)
	if store.Damaged(err) {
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
func VolumesOfSnapshot(ctx context.Context, rx store.Rx, id string) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesOfSnapshot, id)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.State == cloud.VolumeDeleting }), err
}

var volumesAlone = Volumes.Where("node = ? AND instance_id = ''")

var instanceStoreOn = Volumes.Where(`instance_id <> '' AND type = '` + cloud.InstanceStore + `'
  AND instance_id IN (SELECT id FROM instance WHERE node = ? AND state <> 'terminated')`)

// InstanceStoreOn returns a node's instance store volumes, of every account.
func InstanceStoreOn(ctx context.Context, rx store.Rx, node string) ([]cloud.Volume, error) {
	return Volumes.Query(ctx, rx, instanceStoreOn, node)
}

// NodesWithDisks returns the nodes whose own disk has volumes.
func NodesWithDisks(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT node FROM node_use WHERE disk_gib > 0`)
}

// VolumesDeleting returns the volumes that the node has yet to delete.
func VolumesDeleting(ctx context.Context, rx store.Rx, node string) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesAlone, node)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.State != cloud.VolumeDeleting }), err
}

var volumesEnding = Volumes.Where("instance_id = '' AND json_extract(body, '$.State') = 'deleting'")

// VolumesEnding returns the volumes, of every account, that a node has yet to delete.
func VolumesEnding(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
	all, err := Volumes.Query(ctx, rx, volumesEnding)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.Pool == cloud.PoolNetwork }), err
}

// destroyVolume deletes a volume that no instance has, VolumeInUse otherwise: at
// once when no host has anything of it, and else when its node or its server has
// deleted that, for what it takes there is taken until then.
func destroyVolume(ctx context.Context, tx store.Tx, v cloud.Volume) error {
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
// Those of an alias count for its cluster.
func VolumesByZone(ctx context.Context, rx store.Rx) (map[string]int64, error) {
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	byName, err := rx.Counts(ctx, `SELECT body ->> 'Zone', COUNT(*) FROM volume GROUP BY 1`)
	counts := map[string]int64{}
	for zone, n := range byName {
		counts[aliases.Cluster(zone)] += n
	}
	return counts, err
}
