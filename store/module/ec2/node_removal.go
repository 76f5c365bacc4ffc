package ec2

import (
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// localVolumes returns the volumes of an instance that are on its node's disk.
func localVolumes(ctx context.Context, rx store.Rx, i *cloud.Instance) ([]cloud.Volume, error) {
	all, err := VolumesOfInstance(ctx, rx, i.ID)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.Pool == cloud.PoolNetwork }), err
}

// NeedsNode reports whether an instance runs on its node, is about to, or has a disk there.
func NeedsNode(ctx context.Context, rx store.Rx, i *cloud.Instance) (bool, error) {
	local, err := localVolumes(ctx, rx, i)
	return i.Holds() || i.State != cloud.Stopped || len(local) > 0, err
}

// ReleaseStopped takes from a node the instances that do not need it. They are placed when they start.
func ReleaseStopped(ctx context.Context, tx store.Tx, node string) error {
	all, err := InstancesOnNode(ctx, tx.Rx, node)
	if err != nil {
		return err
	}
	for _, i := range all {
		needs, err := NeedsNode(ctx, tx.Rx, &i)
		if err == nil && !needs {
			err = errors.Join(MoveInstance(ctx, tx, &i, ""), Instances.Put(ctx, tx, i))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A Loss is what happens to an instance or a volume when its lost node is removed.
type Loss struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	What    string `json:"what"`
}

// A casualty is an instance of a lost node, with the volumes that only the node had.
type casualty struct {
	cloud.Instance
	local []cloud.Volume
}

func (c *casualty) losesRoot() bool {
	return c.InstanceStore || slices.ContainsFunc(c.local, func(v cloud.Volume) bool { return v.Device == c.RootDevice })
}

func (c *casualty) runs() bool { return c.State == cloud.Running || c.State == cloud.Pending }

func (c *casualty) fate() string {
	switch {
	case c.Ending():
		return "finishes its termination"
	case c.losesRoot():
		return "is terminated, because its root disk is on the node"
	case c.runs() && c.IsSpot() && !c.Spot.Stops:
		return "is terminated, as a Spot instance that is interrupted"
	case c.State == cloud.Stopped:
		return "stays stopped"
	}
	return "is stopped, and can be started on another node"
}

// casualties returns the instances of a node, and its volumes without one. It is a Fault if the node is reachable.
func casualties(ctx context.Context, rx store.Rx, node string) (all []casualty, alone []cloud.Volume, err error) {
	n, ok, err := Nodes.Find(ctx, rx, node)
	if err != nil || !ok {
		return nil, nil, err
	}
	if !n.Lost {
		return nil, nil, cloud.Faultf("IncorrectState",
			"Node %s is still reachable: eucad node drain %[1]s lists what is on it.", node)
	}
	instances, err := InstancesOnNode(ctx, rx, node)
	if err != nil {
		return nil, nil, err
	}
	for _, i := range instances {
		local, err := localVolumes(ctx, rx, &i)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, casualty{i, local})
	}
	alone, err = Volumes.Query(ctx, rx, volumesAlone, node)
	migrated := func(v cloud.Volume) bool { return v.Pool == cloud.PoolNetwork } // the node had only its old file
	return all, slices.DeleteFunc(alone, migrated), err
}

// servedOnlyBy returns the volumes that no other host can serve.
func servedOnlyBy(ctx context.Context, rx store.Rx, host string) ([]cloud.Volume, error) {
	clusters, err := Clusters.All(ctx, rx)
	at := slices.IndexFunc(clusters, func(k cloud.Cluster) bool { return k.Pool().Has(host) })
	if at < 0 {
		return nil, err
	}
	k := clusters[at]
	set, err1 := PoolsOf(ctx, rx, k.Zone)
	all, err2 := VolumesServedIn(ctx, rx, k.Zone)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool {
		return v.State == cloud.VolumeDeleting || len(k.Pool().Servers) > 1 && !set.ConfinedTo(host, &v)
	}), errors.Join(err1, err2)
}

// Losses returns what Bury and the host's removal would do.
func Losses(ctx context.Context, rx store.Rx, node string) ([]Loss, error) {
	all, alone, err := casualties(ctx, rx, node)
	out := []Loss{}
	for _, c := range all {
		out = append(out, Loss{c.ID, c.AccountID, c.fate()})
		for _, v := range c.local {
			out = append(out, Loss{v.ID, v.AccountID, "is deleted; it is " + v.Device + " of " + c.ID})
		}
	}
	for _, v := range alone {
		out = append(out, Loss{v.ID, v.AccountID, "is deleted"})
	}
	served, servedErr := servedOnlyBy(ctx, rx, node)
	for _, v := range served {
		out = append(out, Loss{v.ID, v.AccountID, "is unavailable until another host has its pool, or it is restored"})
	}
	return out, errors.Join(err, servedErr)
}

// Bury gives up what is stored on a node that is permanently lost. Instances whose root disk is elsewhere survive,
// stopped. It is a Fault if the node is reachable.
func Bury(ctx context.Context, tx store.Tx, node string) error {
	all, alone, err := casualties(ctx, tx.Rx, node)
	if err != nil {
		return err
	}
	for _, c := range all {
		for _, v := range c.local {
			if err := Volumes.Delete(ctx, tx, v); err != nil {
				return err
			}
		}
		settle := c.stop
		if c.Ending() || c.losesRoot() {
			settle = c.terminate
		}
		if err := settle(ctx, tx); err != nil {
			return err
		}
	}
	for _, v := range alone {
		if err := Volumes.Delete(ctx, tx, v); err != nil {
			return err
		}
	}
	return tx.Audit(ctx)
}

func hostLost(what string) *cloud.StateReason {
	return &cloud.StateReason{Code: "Server.InternalError", Message: "Server.InternalError: " + what}
}

func (c *casualty) terminate(ctx context.Context, tx store.Tx) error {
	i := &c.Instance
	if err := EndInstance(ctx, tx, i, hostLost("The instance's root disk was lost with its host")); err != nil {
		return err
	}
	if err := i.Move(cloud.Terminated, tx.Now()); err != nil {
		return err
	}
	return errors.Join(Release(ctx, tx, i), Instances.Put(ctx, tx, *i))
}

// stop leaves the instance on no node. Its next start waits until its volumes are fenced from the lost one.
func (c *casualty) stop(ctx context.Context, tx store.Tx) error {
	i, why := &c.Instance, hostLost("The instance was stopped, because its host was lost")
	if len(c.local) > 0 {
		why = hostLost("The instance's host was lost, with the disks that were stored on it")
		for n := range i.Volumes {
			i.Volumes[n].Slot = i.Volumes[n].At(n) + 1
		}
		i.Volumes = slices.DeleteFunc(i.Volumes, func(m cloud.Mapping) bool {
			return slices.ContainsFunc(c.local, func(v cloud.Volume) bool { return v.ID == m.VolumeID })
		})
		i.Reason = why
	}
	if c.runs() && i.IsSpot() {
		return LoseSpot(ctx, tx, i)
	}
	if i.Resuming() { // the guest may have run since its memory was saved
		if err := DiscardMemory(ctx, tx, i, ""); err != nil {
			return err
		}
	}
	err := MoveInstance(ctx, tx, i, "")
	if c.runs() {
		i.Reason, i.Relocation = why, nil
		err = errors.Join(err, i.Move(cloud.Stopping, tx.Now()))
	}
	if i.State == cloud.Stopping {
		err = errors.Join(err, i.Move(cloud.Stopped, tx.Now()))
	}
	if err != nil {
		return err
	}
	i.Cut, i.Impaired = false, false
	return errors.Join(Release(ctx, tx, i), Instances.Put(ctx, tx, *i))
}
