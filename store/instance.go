package store

import (
	"context"
	"fmt"

	"eucad/store/cloud"
)

// Instances are the virtual machines.
var Instances = newTable(
	Noun{Kind: KindInstance, Prefixes: []string{"i"}, Describe: "DescribeInstances",
		Uses: []Use{{"'" + cloud.QuotaVCPUs + "'", "row.cpus"}}},
	func(i *cloud.Instance) (id, account string) { return i.ID, i.AccountID },
	column[cloud.Instance]{"reservation_id", func(i *cloud.Instance) any { return i.ReservationID }},
	column[cloud.Instance]{"state", func(i *cloud.Instance) any { return string(i.State) }},
	column[cloud.Instance]{"since", func(i *cloud.Instance) any { return i.Since.UnixMilli() }},
	column[cloud.Instance]{"node", func(i *cloud.Instance) any { return i.Node }},
	column[cloud.Instance]{"cpus", func(i *cloud.Instance) any { return held(i, i.CPUs) }},
	column[cloud.Instance]{"memory_mib", func(i *cloud.Instance) any { return held(i, i.MemoryMiB) }},
	column[cloud.Instance]{"placement_group", func(i *cloud.Instance) any { return i.PlacementGroup.ID() }},
	column[cloud.Instance]{"next_node", func(i *cloud.Instance) any { return i.Next() }},
).beforeWriting(func(_ context.Context, tx Tx, _ writing, i *cloud.Instance) error {
	if i.UserData != nil { // it was not stored yet, or is to replace what was
		i.SealedData = nil
		if len(i.UserData) > 0 {
			i.SealedData = tx.c.seal.seal(i.UserData, userData)
		}
		i.UserData = nil
	}
	return nil
}).stated(instanceState).metered(instanceHolds)

func instanceState(i *cloud.Instance) string {
	if i.Holds() {
		return string(i.State) + " on " + i.Node
	}
	return string(i.State)
}

// InstancesByState counts the instances of all accounts.
func (rx Rx) InstancesByState(ctx context.Context) (map[string]int64, error) {
	return rx.counts(ctx, `SELECT state, COUNT(*) FROM instance GROUP BY state`)
}

// userData is what user data is sealed as: one launch may make many instances.
const userData = "user data"

// UserData returns the user data of i, nil for none.
func (rx Rx) UserData(i cloud.Instance) ([]byte, error) {
	if i.SealedData == nil {
		return i.UserData, nil
	}
	return rx.c.seal.open(i.SealedData, userData)
}

// held returns n, of what i takes of its node, or 0 if i does not hold its node.
func held(i *cloud.Instance, n int) int {
	if !i.Holds() {
		return 0
	}
	return n
}

var instancesOfReservation = Instances.where("reservation_id = ? AND account_id = ?")

// InstancesOfReservation returns the instances that one RunInstances made.
func (rx Rx) InstancesOfReservation(ctx context.Context, account, reservation string) ([]cloud.Instance, error) {
	return Instances.query(ctx, rx, instancesOfReservation, reservation, account)
}

var instancesMoving = Instances.where("state IN ('pending', 'stopping', 'shutting-down')")

// InstancesMoving returns all instances, of every account, that are not at rest.
func (rx Rx) InstancesMoving(ctx context.Context) ([]cloud.Instance, error) {
	return Instances.query(ctx, rx, instancesMoving)
}

var instancesOnNode = Instances.where("node = ? AND state <> 'terminated'")

// InstancesOnNode returns the instances, of every account, placed on node and not terminated.
func (rx Rx) InstancesOnNode(ctx context.Context, node string) ([]cloud.Instance, error) {
	return Instances.query(ctx, rx, instancesOnNode, node)
}

var instancesComing = Instances.where("next_node = ?")

// InstancesComing returns the instances, of every account, that are to go on on node while they run.
func (rx Rx) InstancesComing(ctx context.Context, node string) ([]cloud.Instance, error) {
	return Instances.query(ctx, rx, instancesComing, node)
}

var instancesTerminated = Instances.where("state = 'terminated'")

// InstancesTerminated returns the ids of all instances, of every account, that
// are terminated.
func (rx Rx) InstancesTerminated(ctx context.Context) ([]string, error) {
	ids, err := rx.texts(ctx, `SELECT id FROM instance WHERE state = 'terminated'`)
	if !Damaged(err) {
		return ids, err
	}
	all, err := Instances.query(ctx, rx, instancesTerminated)
	ids = nil
	for _, i := range all {
		ids = append(ids, i.ID)
	}
	return ids, err
}

// AddInstance adds i, which must be new, with the first events of its history.
func (tx Tx) AddInstance(ctx context.Context, i cloud.Instance, events ...cloud.Event) error {
	text, err := encodeHistory(events)
	if err != nil {
		return fmt.Errorf("write history of %s: %w", i.ID, err)
	}
	return Instances.write(ctx, tx, adding, addInstance, &i, text)
}

// One statement: a launch must not cost more for having a history.
const addInstance = `INSERT INTO instance
	(id, account_id, reservation_id, state, since, node, cpus, memory_mib, placement_group, next_node, body, history)
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`

// MoveInstance takes i, all of whose volumes are on the network, from its node
// to another one ("": to none), and gives that the lease on the volumes. The
// caller stores i. The node that it leaves is to remove its copy, and nobody
// may start i before that node is fenced off.
func (tx Tx) MoveInstance(ctx context.Context, i *cloud.Instance, node string) error {
	vols, err := tx.VolumesOfInstance(ctx, i.ID)
	if err != nil {
		return err
	}
	if i.Next() != "" { // it may have been passed on, with the next epoch
		for n := range vols {
			vols[n].Epoch++
		}
		if err := tx.EndRelocation(ctx, i, ""); err != nil {
			return err
		}
	}
	for _, v := range vols {
		v.Lend(node)
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	if i.Node != "" {
		s := cloud.Stray{InstanceID: i.ID, Node: i.Node, VpcID: i.VpcID, Interfaces: i.Interfaces}
		if err := Strays.Put(ctx, tx, s); err != nil {
			return err
		}
	}
	i.Node, i.Fencing = node, true
	return nil
}

// Use returns what instances and volumes occupy, by node.
func (rx Rx) Use(ctx context.Context) (map[string]cloud.Use, error) {
	rows, err := rx.c.query(ctx, `SELECT node, instances, cpus, memory_mib, disk_gib FROM node_use`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	use := map[string]cloud.Use{}
	for rows.Next() {
		var node string
		var u cloud.Use
		if err := rows.Scan(&node, &u.Instances, &u.CPUs, &u.MemoryMiB, &u.DiskGiB); err != nil {
			return nil, err
		}
		use[node] = u
	}
	return use, rows.Err()
}

// VpcsWithInstances returns the VPCs with an interface of an instance that
// holds its node, and all VPCs when that cannot be read of some.
func (rx Rx) VpcsWithInstances(ctx context.Context) ([]string, error) {
	ids, err := rx.texts(
		ctx, `SELECT DISTINCT n.vpc_id FROM interface n JOIN instance i ON i.id = n.instance_id
		WHERE i.cpus > 0`,
	)
	if Damaged(err) {
		return rx.texts(ctx, `SELECT id FROM vpc`)
	}
	return ids, err
}

// A Place is where an instance is, and of what type.
type Place struct {
	ID, Node, Type string
	CPUs           int
}

// InstancesOfVpc returns the instances with an interface in vpc that hold
// their node, as far as they can be read.
func (rx Rx) InstancesOfVpc(ctx context.Context, vpc string) ([]Place, error) {
	out, err := rx.places(ctx, placesOf+`instance i WHERE i.cpus > 0 AND i.id IN (SELECT n.instance_id
		FROM private_address p JOIN interface n ON n.id = p.interface_id WHERE p.vpc_id = ?)`, vpc)
	if !Damaged(err) {
		return out, err
	}
	ifaces, err := rx.InterfacesOfVpc(ctx, vpc)
	if err != nil {
		return nil, err
	}
	out = nil
	for _, n := range ifaces {
		one, err := rx.places(ctx, placesOf+`instance i WHERE i.id = ? AND i.cpus > 0`, n.InstanceID)
		if err != nil && !Damaged(err) {
			return nil, err
		}
		out = append(out, one...)
	}
	return out, nil
}

// placesOf selects Places. What has no good body is of no type.
const placesOf = `SELECT i.id, i.node, iif(json_valid(i.body), i.body ->> 'Type', ''), i.cpus FROM `

func (rx Rx) places(ctx context.Context, query string, args ...any) ([]Place, error) {
	rows, err := rx.c.query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []Place
	for rows.Next() {
		var p Place
		if err := rows.Scan(&p.ID, &p.Node, &p.Type, &p.CPUs); err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, rows.Err()
}
