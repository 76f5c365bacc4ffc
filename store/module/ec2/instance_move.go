package ec2

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// InstancesRestarting returns the instances that a drain has stopped and that are to start again.
func InstancesRestarting(ctx context.Context, rx store.Rx) ([]cloud.Instance, error) {
	return Instances.Query(ctx, rx, Instances.Where("state = 'stopped' AND "+isRestarting(rx)))
}

var instancesStoppingToRestart = Instances.Where(
	isMoving + " AND json_valid(body) AND body -> '$.Relocation.Restart' = 'true'")

// InstancesStoppingToRestart returns the instances that a drain is shutting down in order to start them again.
func InstancesStoppingToRestart(ctx context.Context, rx store.Rx) ([]cloud.Instance, error) {
	all, err := Instances.Query(ctx, rx, instancesStoppingToRestart)
	return slices.DeleteFunc(all, func(i cloud.Instance) bool { return i.State != cloud.Stopping }), err
}

var instancesFencing = Instances.Where(isMoving + " AND json_valid(body) AND body -> 'Fencing' = 'true'")

// InstancesFencing returns those of InstancesMoving that wait for their previous node to be fenced.
func InstancesFencing(ctx context.Context, rx store.Rx) ([]cloud.Instance, error) {
	return Instances.Query(ctx, rx, instancesFencing)
}

// askAgain is after what time nodes are asked again that could not take an instance over.
const askAgain = 10 * time.Minute

// noOtherNode begins the reason that Relocate gives for a failed placement.
const noOtherNode = "no other node can run it: "

// ShortRefusal shortens a reason of Relocate for callers that name a destination.
func ShortRefusal(reason string) string { return strings.TrimPrefix(reason, noOtherNode) }

const isNested = "it has nested virtualization, which prevents live migration"

// Relocate has a running instance, all of whose volumes are on the network, go on on another
// node that has room for it. When none can take it, it returns why.
func Relocate(ctx context.Context, tx store.Tx, i *cloud.Instance, p place.Policy) (stays string, err error) {
	if i.Hypervisor == cloud.Xen {
		return "Xen guests cannot be live-migrated", nil
	}
	if i.Devices.Count > 0 {
		return hasDevices, nil
	}
	if i.Nested() {
		return isNested, nil
	}
	if t := i.Relocation; t != nil && tx.Now().Sub(t.Since) > askAgain {
		i.Relocation = nil
	}
	next := cloud.Relocation{Since: tx.Now()}
	if t := i.Relocation; t != nil {
		next.Since, next.Not = t.Since, t.Not
	}
	// A live migration needs its room at once, so it preempts nothing.
	choice, err := placeBut(ctx, tx, i, p, next.Not, nil)(Need(tx.Rx, i))
	if f, is := errors.AsType[*cloud.Fault](err); is {
		why := []string{noOtherNode + f.Detail}
		for _, o := range next.Not {
			why = append(why, o.Node+": "+o.Why)
		}
		return strings.Join(why, "; "), nil
	}
	if err != nil {
		return "", err
	}
	next.To = choice.Node
	i.Relocation = &next
	return "", Instances.Put(ctx, tx, *i)
}

// Stay notes why an instance stays on its node, which is drained.
func Stay(ctx context.Context, tx store.Tx, i *cloud.Instance, why string) error {
	next := cloud.Relocation{Since: tx.Now(), Stays: why}
	if t := i.Relocation; t != nil {
		if t.Stays == why {
			return nil
		}
		next.Since, next.Not = t.Since, t.Not
	}
	i.Relocation = &next
	return Instances.Put(ctx, tx, *i)
}

// Came reports whether an instance has gone on on the node where it was to, by the epoch of
// the lease on its first volume by which it runs.
func Came(ctx context.Context, rx store.Rx, i *cloud.Instance, lease uint64) (bool, error) {
	if i.Next() == "" || len(i.Volumes) == 0 {
		return false, nil
	}
	v, ok, err := Volumes.Find(ctx, rx, i.Volumes[0].VolumeID)
	return ok && lease == v.Epoch+1, err
}

// Relocated notes that an instance has gone on on the node where it was to.
func Relocated(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	from, to := i.Node, i.Next()
	i.Relocation = nil
	if i.Impaired { // its source was lost meanwhile
		i.Impaired, i.StatusSince = false, tx.Now()
	}
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	// The node has passed the leases on by itself, with the very next epoch. After a restore, Lend would skip ahead.
	for _, v := range vols {
		v.Holder, v.Epoch = to, v.Epoch+1
		if err := Volumes.Put(ctx, tx, v); err != nil {
			return err
		}
	}
	if err := leaveNode(ctx, tx, i, to); err != nil {
		return err
	}
	i.Fencing = false
	return Note(ctx, tx, i.ID, cloud.Event{Kind: cloud.EventMoved, At: tx.Now(), Boot: i.Boot,
		Text: fmt.Sprintf("from %s to %s by live migration", from, to)})
}

// EndRelocation notes that i does not go on where it was to, and why not ("": it need not any
// more). What has come there of it is removed. The caller stores i.
func EndRelocation(ctx context.Context, tx store.Tx, i *cloud.Instance, why string) error {
	t := i.Relocation
	if t == nil {
		return nil
	}
	if t.To != "" {
		s := cloud.Stray{InstanceID: i.ID, Node: t.To, VpcID: i.VpcID, Interfaces: i.Interfaces}
		if err := Strays.Put(ctx, tx, s); err != nil {
			return err
		}
	}
	if why == "" {
		i.Relocation = nil
		return nil
	}
	i.Relocation = &cloud.Relocation{Since: t.Since, Not: append(slices.Clone(t.Not), cloud.Other{Node: t.To, Why: why})}
	return Note(ctx, tx, i.ID, cloud.Event{Kind: cloud.EventMigrationFailed, At: tx.Now(), Boot: i.Boot,
		Text: fmt.Sprintf("to %s: %s", t.To, why)})
}
