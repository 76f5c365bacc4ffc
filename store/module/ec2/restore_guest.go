package ec2

import (
	"cmp"
	"context"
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
	cloud.Mapping // with its Slot
	Epoch         uint64
}

// A LocatedGuest is where the guest of a restored instance is, and which disks it has.
type LocatedGuest struct {
	Node    string
	Running bool
	Disks   []LeasedDisk
	Gone    []string // recorded volumes that it no longer has
}

// FollowGuest gives a restored instance the node and the disks that its guest has. It returns the disks that it could
// not attach.
func FollowGuest(ctx context.Context, tx store.Tx, i cloud.Instance, g LocatedGuest) (refused []string, err error) {
	if i.Node != g.Node {
		if err := followToNode(ctx, tx, &i, g.Node); err != nil {
			return nil, err
		}
	}
	attached, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	for _, v := range attached {
		if err == nil && v.Pool == cloud.PoolNetwork && g.contradicts(&i, v.ID) {
			err = detached(ctx, tx, &i, &v)
		}
	}
	for _, d := range g.Disks {
		if err != nil {
			break
		}
		if err = tx.Try(ctx, func() error { return g.followDisk(ctx, tx, i.ID, d) }); cloud.FaultCode(err) != "" {
			refused, err = append(refused, d.VolumeID), nil
		}
	}
	return refused, err
}

// contradicts reports whether the guest shows that the recorded attachment of a volume has ended. The plan of a stopped
// guest displaces nothing: it can be older than the record, whose volumes change without its node.
func (g *LocatedGuest) contradicts(i *cloud.Instance, volume string) bool {
	if slices.Contains(g.Gone, volume) {
		return true
	}
	at := slices.IndexFunc(i.Volumes, func(m cloud.Mapping) bool { return m.VolumeID == volume })
	return g.Running && at >= 0 && slices.ContainsFunc(g.Disks, func(d LeasedDisk) bool {
		m := &i.Volumes[at]
		if d.VolumeID == volume {
			return d.Device != m.Device || d.Slot != m.At(at)+1
		}
		return d.Device == m.Device
	})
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

func (g *LocatedGuest) followDisk(ctx context.Context, tx store.Tx, instance string, d LeasedDisk) error {
	i, _, err := Instances.Find(ctx, tx, instance)
	if err != nil {
		return err
	}
	v, found, err := Volumes.Find(ctx, tx, d.VolumeID)
	if g.Running {
		v.Recycled = nil // its owner has restored it since
	}
	// With the server's lease, the migration of a node-local record would replace the server's newer copy.
	if err != nil || !found || v.AccountID != i.AccountID || v.Hidden() || v.Pool != cloud.PoolNetwork ||
		v.State == cloud.VolumeDeleting {
		return cmp.Or(err, cloud.NotFound(d.VolumeID))
	}
	if !v.TurnTo(i.ID) {
		if err := g.vacate(&i, d); err != nil {
			return err
		}
		if err := followAttachment(ctx, tx, &i, &v, d); err != nil {
			return err
		}
	}
	v.LastEpoch, v.Holder, v.Epoch, v.Refused = v.NextEpoch()-1, i.Node, d.Epoch, time.Time{}
	return Volumes.Put(ctx, tx, v)
}

// vacate frees the slot of d. The volume that has it is one that the guest has yet to get.
func (g *LocatedGuest) vacate(i *cloud.Instance, d LeasedDisk) error {
	last := d.Slot
	for n := range i.Volumes {
		i.Volumes[n].Slot = i.Volumes[n].At(n) + 1
		last = max(last, i.Volumes[n].Slot)
	}
	for n, m := range i.Volumes {
		if m.Device == d.Device || m.Slot == d.Slot && !g.Running {
			return cloud.Faultf("IncorrectState", "%s has the place of %s.", m.VolumeID, d.VolumeID)
		}
		if m.Slot == d.Slot {
			i.Volumes[n].Slot = last + 1
		}
	}
	return nil
}

// followAttachment records an attachment that has happened, so the states that AttachVolume requires do not matter.
func followAttachment(ctx context.Context, tx store.Tx, i *cloud.Instance, v *cloud.Volume, d LeasedDisk) error {
	if v.InstanceID != "" && !v.MultiAttach {
		if err := FencedVolume(ctx, tx, *v); err != nil {
			return err
		}
		v.Free()
	}
	v.Zone = i.Zone // a volume without a record was adopted in the cluster's own zone
	attach(i, v, cloud.Mapping{Device: d.Device, VolumeID: v.ID, Attached: tx.Now(), Slot: d.Slot, Virtio: d.Virtio})
	return Instances.Put(ctx, tx, *i)
}
