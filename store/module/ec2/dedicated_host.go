package ec2

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
)

// KindDedicatedHost is the Kind of DedicatedHosts.
const KindDedicatedHost store.Kind = "dedicated_host"

// DedicatedHosts reserve whole nodes. Write them with PutHost.
var DedicatedHosts = store.BuildTable(
	store.Noun{Kind: KindDedicatedHost, Prefixes: []string{"h"}, Describe: "DescribeHosts",
		Uses:        []store.Use{{Kind: "'" + cloud.QuotaHosts + "'", N: oneIf("row.state <> 'released'")}},
		NotForHosts: "only placement reads them"},
	func(h *cloud.DedicatedHost) (id, account string) { return h.ID, h.AccountID },
	column("state", func(h *cloud.DedicatedHost) any { return string(h.State) }),
).Stated(func(h *cloud.DedicatedHost) string { return string(h.State) }).
	Reserves(func(h *cloud.DedicatedHost) usage.Reserved {
		r := usage.Reserved{Market: usage.DedicatedHost, Type: h.Family, Zone: h.Zone, CPUs: h.Size.CPUs,
			MemoryMiB: h.Size.MemoryMiB, Cause: h.Cause}
		if h.Delivered && h.State != cloud.HostReleased {
			r.Slots = 1
		}
		if h.State != cloud.HostAvailable {
			r.Missing = 1
		}
		return r
	}).Table()

// PutHost stores h, dedicates its nodes, and returns to shared use those that it no longer has.
func PutHost(ctx context.Context, tx store.Tx, h cloud.DedicatedHost) error {
	was, _, err := DedicatedHosts.Find(ctx, tx, h.ID)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(was.Nodes(), h.Nodes()) {
		n, ok, err := Nodes.Find(ctx, tx, name)
		if err != nil {
			return err
		}
		var d cloud.Dedication
		if slices.Contains(h.Nodes(), name) {
			d = h.Dedication()
			d.Former = name != h.Node
		} else if n.Dedication.HostID != h.ID { // it was removed, and has joined again
			continue
		}
		if ok && n.Dedication != d {
			n.Dedication = d
			if err := Nodes.Put(ctx, tx, n); err != nil {
				return err
			}
		}
	}
	return DedicatedHosts.Put(ctx, tx, h)
}

// TakeNode makes an empty node with room for need the current one of h, and gives notice to its Spot instances. It
// reports whether there is such a node. The caller stores h.
func TakeNode(ctx context.Context, tx store.Tx, h *cloud.DedicatedHost, need place.Need) (bool, error) {
	if err := RepairReservations(ctx, tx, place.DefaultPolicy); err != nil { // their lost slots have the older claim
		return false, err
	}
	fleet, err := Fleet(ctx, tx)
	if err != nil {
		return false, err
	}
	need.Zone, need.Time = h.Zone, tx.Now()
	empty := slices.DeleteFunc(slices.Clone(fleet), func(c place.Candidate) bool { return !c.CanDedicate(need) })
	slices.SortStableFunc(empty, func(a, b place.Candidate) int { // the fewest interruptions, then the smallest
		return cmp.Or(a.Use.Spot.Instances-b.Use.Spot.Instances, a.Node.MemoryMiB-b.Node.MemoryMiB,
			a.Node.CPUs-b.Node.CPUs)
	})
	for _, c := range empty {
		n := c.Node
		if taken, err := hasOthersDisks(ctx, tx.Rx, n.Name, h.AccountID); err != nil {
			return false, err
		} else if taken {
			continue
		}
		if h.Node = n.Name; h.Size == (cloud.Capacity{}) {
			h.Size, h.Hypervisor = cloud.Capacity{CPUs: n.CPUs, MemoryMiB: n.MemoryMiB}, n.Hypervisor()
			h.Devices = cloud.Devices{Model: need.Devices.Model, Count: c.DevicePool(need.Devices).Usable}
		}
		return true, interruptAll(ctx, tx, n.Name, "its node becomes the Dedicated Host "+h.ID)
	}
	return false, nil
}

// hasOthersDisks reports whether dedicating a node would strand local volumes of other accounts. Those of Spot
// instances do not count, because nothing was promised to them.
func hasOthersDisks(ctx context.Context, rx store.Rx, node, account string) (bool, error) {
	instances, err := InstancesOnNode(ctx, rx, node)
	if err != nil {
		return false, err
	}
	volumes, err := Volumes.Query(ctx, rx, volumesAlone, node)
	for _, i := range instances {
		if err == nil && !i.IsSpot() && !i.Ending() {
			var more []cloud.Volume
			more, err = VolumesOfInstance(ctx, rx, i.ID)
			volumes = append(volumes, more...)
		}
	}
	return slices.ContainsFunc(volumes, func(v cloud.Volume) bool {
		return v.AccountID != account && v.Pool != cloud.PoolNetwork && v.State != cloud.VolumeDeleting
	}), err
}

func interruptAll(ctx context.Context, tx store.Tx, node, why string) error {
	victims, err := Victims(ctx, tx).On(node)
	if err != nil {
		return err
	}
	for _, v := range victims {
		i, _, err := Instances.Find(ctx, tx, v.ID)
		if err == nil {
			err = Interrupt(ctx, tx, &i, cloud.CauseCapacity, why)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// InstancesOnHost returns the instances that occupy a host.
func InstancesOnHost(ctx context.Context, rx store.Rx, h *cloud.DedicatedHost) (all []cloud.Instance, err error) {
	for _, node := range h.Nodes() {
		on, err := InstancesOnNode(ctx, rx, node)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(on, func(i cloud.Instance) bool {
			return !i.Holds() || i.Tenancy.HostID != h.ID
		})...)
	}
	return all, nil
}

// checkHosts finds instances on a node of the wrong tenancy, and nodes dedicated to a host that does not exist.
func checkHosts(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `WITH nodes AS MATERIALIZED (
			SELECT id, IFNULL(body ->> '$.Dedication.HostID', '') AS host FROM node WHERE json_valid(body))
		SELECT 'instance ' || i.id || ' is on node ' || n.id || ', which has another tenancy'
		FROM nodes n JOIN instance i ON i.node = n.id WHERE i.cpus > 0 AND i.preemption <> 'leaving'
			AND json_valid(i.body) AND IFNULL(i.body ->> '$.HostTenancy.HostID', '') <> n.host
		UNION ALL
		SELECT 'node ' || n.id || ' is dedicated to ' || n.host || ', which is not allocated' FROM nodes n
		WHERE n.host <> '' AND n.host NOT IN (SELECT id FROM dedicated_host WHERE state <> 'released')
		LIMIT 20`)
}

// HostsDue lists all Dedicated Hosts for a controller, because any of their nodes can fail.
func HostsDue(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.Due(ctx, `SELECT id, account_id, 0 FROM dedicated_host ORDER BY id`)
}
