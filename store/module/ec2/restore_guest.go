package ec2

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// unlocatedSetting lists the nodes that have yet to say which guests they have had since the restored moment.
const unlocatedSetting = "unlocated-nodes"

func awaitLocations(ctx context.Context, r *store.Restoration) error {
	nodes, err := r.Column(ctx, `SELECT id FROM node ORDER BY id`)
	if err != nil {
		return err
	}
	newest, _ := store.ReadReplacedRows(Nodes, r.Newest) // the restore reports damage
	for name := range newest {
		nodes = append(nodes, name)
	}
	return r.PutSetting(ctx, unlocatedSetting, strings.Join(slices.Compact(slices.Sorted(slices.Values(nodes))), " "))
}

// UnlocatedNodes returns the nodes whose guests may differ from the restored records. A plan made of those records
// would take their disks and networks away.
func UnlocatedNodes(ctx context.Context, rx store.Rx) ([]string, error) {
	nodes, err := rx.Setting(ctx, unlocatedSetting)
	return strings.Fields(nodes), err
}

// MarkLocated removes a node from the UnlocatedNodes.
func MarkLocated(ctx context.Context, tx store.Tx, node string) error {
	nodes, err := UnlocatedNodes(ctx, tx.Rx)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(name string) bool { return name == node })
	return tx.PutSetting(ctx, unlocatedSetting, strings.Join(nodes, " "))
}

// A LeasedDisk is a volume that a guest has, as its node's plan says and its server confirms.
type LeasedDisk struct {
	ID     string
	Epoch  uint64
	Device string
	Slot   int // see cloud.Mapping
}

// FollowGuest gives a restored instance the node and the disks that its guest has. gone are volumes whose leases have
// ended. It returns the disks that it could not attach.
func FollowGuest(
	ctx context.Context, tx store.Tx, i cloud.Instance, node string, disks []LeasedDisk, gone []string,
) (refused []string, err error) {
	if i.Node != node {
		if err := followToNode(ctx, tx, &i, node); err != nil {
			return nil, err
		}
	}
	attached, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	for _, v := range attached {
		if err == nil && slices.Contains(gone, v.ID) {
			err = detached(ctx, tx, &i, &v)
		}
	}
	for _, d := range disks {
		if err != nil {
			break
		}
		if err = tx.Try(ctx, func() error { return followDisk(ctx, tx, i.ID, d) }); cloud.FaultCode(err) != "" {
			refused, err = append(refused, d.ID), nil
		}
	}
	return refused, err
}

func followToNode(ctx context.Context, tx store.Tx, i *cloud.Instance, node string) error {
	if i.Next() == node {
		i.Relocation = nil
	}
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	for _, v := range vols {
		if v.Type == cloud.InstanceStore {
			v.Node = node
			err = cmp.Or(err, Volumes.Put(ctx, tx, v))
		}
	}
	err = cmp.Or(err, EndRelocation(ctx, tx, i, ""), leaveNode(ctx, tx, i, node))
	i.Fencing, i.Impaired = false, false // the volume server has already fenced the former node
	return cmp.Or(err, Instances.Put(ctx, tx, *i))
}

func followDisk(ctx context.Context, tx store.Tx, instance string, d LeasedDisk) error {
	i, _, err := Instances.Find(ctx, tx, instance)
	if err != nil {
		return err
	}
	v, found, err := Volumes.Find(ctx, tx, d.ID)
	// With the server's lease, the migration of a node-local record would replace the server's newer copy.
	if err != nil || !found || v.AccountID != i.AccountID || v.Hidden() || v.Pool != cloud.PoolNetwork {
		return cmp.Or(err, cloud.NotFound(d.ID))
	}
	if !v.TurnTo(i.ID) {
		if v.InstanceID != "" && !v.MultiAttach {
			if err := FencedVolume(ctx, tx, v); err != nil {
				return err
			}
			v.Free()
		}
		if err := AttachVolume(ctx, tx, &i, &v, d.Device, math.MaxInt); err != nil {
			return err
		}
		at := slices.IndexFunc(i.Volumes, func(m cloud.Mapping) bool { return m.VolumeID == v.ID })
		i.Volumes[at].Slot, v.Attachment = d.Slot, ""
		if err := Instances.Put(ctx, tx, i); err != nil {
			return err
		}
	}
	v.LastEpoch, v.Holder, v.Epoch, v.Refused = v.NextEpoch()-1, i.Node, d.Epoch, time.Time{}
	return Volumes.Put(ctx, tx, v)
}
