package ec2

import (
	"context"
	"errors"
	"strconv"

	"eucad/store"
	"eucad/store/cloud"
)

// Nodes are the hosts of instances, by name. One that somebody's disks are on
// stays: DependencyViolation. What was to be removed on it is forgotten with it.
var Nodes = store.BuildTable(
	store.Noun{Kind: KindNode},
	func(n *cloud.Node) (id, account string) { return n.Name, "" },
	column("zone", func(n *cloud.Node) any { return n.Zone }),
).BeforeWriting(func(ctx context.Context, tx store.Tx, w store.Writing, n *cloud.Node) error {
	if n.Lending.Batch {
		MeterBorrowed(tx, n, w != store.Deleting && n.IsBorrowed())
	}
	if w != store.Deleting {
		return copyAliases(ctx, tx.Rx, n)
	}
	left, err := residents(ctx, tx.Rx, n)
	if err == nil && len(left) > 0 {
		err = cloud.Faultf("DependencyViolation", "Node %s still has %d instances and volumes, %s among them. "+
			"Move them with eucad node drain %[1]s. If the host is permanently lost, use eucad node remove --lost.",
			n.Name, len(left), left[0].ID)
	}
	if err != nil {
		return err
	}
	vols, err := VolumesDeleting(ctx, tx.Rx, n.Name)
	if err != nil {
		return err
	}
	for _, v := range vols {
		if err := Volumes.Delete(ctx, tx, v); err != nil {
			return err
		}
	}
	if err := forgetMigratedFiles(ctx, tx, n.Name); err != nil {
		return err
	}
	return tx.Exec(ctx, `DELETE FROM stray WHERE node = ?`, n.Name)
}).
	Stated((*cloud.Node).Standing).Table()

// A Resident is an instance, or a volume that none has, whose disk is on a node.
type Resident struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	State   string `json:"state"`

	// What becomes of it while the node is drained, and whether it is on its way.
	What   string `json:"what,omitempty"`
	Leaves bool   `json:"leaves,omitempty"`

	Percent int64 `json:"percent,omitempty"` // of its memory that was sent
}

// newResident returns what is told of an instance on a node.
func newResident(i *cloud.Instance, n *cloud.Node) Resident {
	r := Resident{ID: i.ID, Account: i.AccountID, State: string(i.State), Leaves: n.Drain != "" && !n.Lost}
	switch t := i.Relocation; {
	case n.Lost:
		r.What = "stays: the node is unreachable"
	case !r.Leaves:
	case i.Next() != "":
		r.What, r.Percent = "is live-migrating to "+t.To, i.PercentSent()
	case i.Spot.Interrupted() && i.Holds():
		r.What = "has its Spot interruption notice"
	case i.Restarts():
		r.What = "is shutting down to restart on another node"
	case t != nil && t.Stays != "":
		r.What, r.Leaves = "stays: "+t.Stays, false
	default:
		r.What = "is queued"
	}
	return r
}

// Drain has instances leave a node, which is cordoned, and those that could not be tried again.
func Drain(ctx context.Context, tx store.Tx, node string, how cloud.Drain) error {
	n, ok, err := Nodes.Find(ctx, tx, node)
	if err != nil || !ok {
		return err
	}
	n.Drain = how
	if err := Nodes.Put(ctx, tx, n); err != nil {
		return err
	}
	all, err := InstancesOnNode(ctx, tx.Rx, node)
	for _, i := range all {
		if i.Relocation != nil && i.Next() == "" && !i.Relocation.Restart {
			i.Relocation = nil
			err = errors.Join(err, Instances.Put(ctx, tx, i))
		}
	}
	return err
}

// Residents returns what keeps a node in use, instances first.
func Residents(ctx context.Context, rx store.Rx, node string) ([]Resident, error) {
	n, ok, err := Nodes.Find(ctx, rx, node)
	if err != nil || !ok {
		return []Resident{}, err
	}
	return residents(ctx, rx, &n)
}

func residents(ctx context.Context, rx store.Rx, n *cloud.Node) ([]Resident, error) {
	out := []Resident{}
	instances, err := InstancesOnNode(ctx, rx, n.Name)
	if err != nil {
		return nil, err
	}
	for _, i := range instances {
		out = append(out, newResident(&i, n))
	}
	coming, err := InstancesComing(ctx, rx, n.Name)
	if err != nil {
		return nil, err
	}
	for _, i := range coming {
		out = append(out, Resident{ID: i.ID, Account: i.AccountID, State: string(i.State),
			What: "is live-migrating from " + i.Node, Leaves: n.Drain != ""})
	}
	volumes, err := Volumes.Query(ctx, rx, volumesAlone, n.Name)
	for _, v := range volumes {
		if v.State != cloud.VolumeDeleting && v.Pool != cloud.PoolNetwork {
			out = append(out, Resident{ID: v.ID, Account: v.AccountID, State: string(v.State),
				What: "stays on the node's disk until it has moved to the volume server; see eucad doctor"})
		}
	}
	return out, err
}

// TurnFence makes a newer Fence of n's: n gets no lease when it is on. The
// caller stores n. Numbers of the past must not come again, or the heads of
// zones take them for old: not for a node that was forgotten meanwhile, though
// the clock was set back, and not in a store that was restored.
func TurnFence(ctx context.Context, tx store.Tx, n *cloud.Node, on bool) error {
	const last = "last-fence"
	text, err := tx.Setting(ctx, last)
	if err != nil {
		return err
	}
	was, _ := strconv.ParseUint(text, 10, 64) // "": none yet
	number := max(n.Fence.Number, was, uint64(max(tx.Now().UnixMilli(), 0))) + 1
	n.Fence = cloud.Fence{Number: number, On: on, Lift: !on}
	return tx.PutSetting(ctx, last, strconv.FormatUint(number, 10))
}
