package orphan

import (
	"context"
	"slices"
	"time"

	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// instance adds the instance of a guest, with its interfaces and volumes. A running guest keeps its leases, so that it
// can shut down cleanly; see reconnect.
func (a *adoption) instance(ctx context.Context, o *orphan) error {
	const instead = "Remove the guest, then adopt its volumes."
	i := o.instance
	known, exists, err := ec2.Instances.Find(ctx, a.tx, o.ID)
	switch {
	case err != nil:
		return err
	case exists:
		return refuse("The database lists %s as %s on node %s: this is a stale copy. Remove it.", o.ID, known.State,
			known.Node)
	case i.ID == "" || len(i.Interfaces) == 0:
		return refuse("No record describes the guest %s. %s", o.ID, instead)
	case i.Service != nil:
		return refuse("%s is the guest of a database that the backup does not have. %s", o.ID, instead)
	case a.opt.Account != "" && a.opt.Account != i.AccountID:
		return refuse("The instance %s cannot change its account. %s", o.ID, instead)
	}
	if _, err := ec2.Subnets.Get(ctx, a.tx, i.AccountID, i.SubnetID); cloud.FaultCode(err) != "" {
		return refuse("The subnet %s of %s is not in the backup. %s", i.SubnetID, o.ID, instead)
	} else if err != nil {
		return err
	}
	if _, err := a.owner(ctx, i.ID, i.AccountID); err != nil {
		return err
	}
	now := a.tx.Now()
	i.Node, i.Boot, i.State, i.Since, i.StatusSince = o.Location, max(o.guest.Boot, 1), cloud.Stopped, now, now
	if o.guest.Running {
		i.State = cloud.Running
	}
	i.Reason, i.Late, i.Imaging, i.Relocation, i.PlacementGroup = nil, "", "", nil, nil
	i.Cut, i.Fencing, i.Impaired = false, false, false
	if i.IsSpot() {
		a.out.say("it was a Spot instance, and is now an on-demand one")
	}
	// The backup may have neither its slot nor its Spot request, so it continues on demand.
	i.Reserved.Last, i.Spot, i.Preempting = "", cloud.Spot{}, false
	i.Volumes = slices.Clone(i.Volumes)
	for n := range i.Interfaces {
		if err := a.attachInterface(ctx, &i, n, now); err != nil {
			return err
		}
	}
	for n := range i.Volumes {
		if err := a.attachVolume(ctx, &i, &i.Volumes[n]); err != nil {
			return err
		}
	}
	if err := ec2.AddInstance(ctx, a.tx, i); err != nil {
		return err
	}
	if err := a.adopted(ctx, "instance", i.ID, i.AccountID); err != nil || i.State != cloud.Running {
		return err
	}
	if w, err := a.tx.Rewind(ctx); w != nil || err != nil { // its node has kept its network
		return err
	}
	return a.reconnect(ctx, &i)
}

// reconnect shuts an adopted guest down. Its taps were deleted when it left the plan, and only a new QEMU process
// can open others.
func (a *adoption) reconnect(ctx context.Context, i *cloud.Instance) error {
	if slices.ContainsFunc(i.Volumes, func(m cloud.Mapping) bool { return m.Virtual != "" }) { // a stop would lose it
		a.out.say("it has instance store, and is rebooting to get its network back")
		i.Boot++
		return ec2.Instances.Put(ctx, a.tx, *i)
	}
	a.out.say("it is shutting down cleanly; to get its network back, start it once it is stopped: "+
		"aws ec2 start-instances --instance-ids %s", i.ID)
	return ec2.StopInstance(ctx, a.tx, i, false, &cloud.StateReason{Code: "Server.ScheduledStop",
		Message: "Server.ScheduledStop: Stopped after it was recovered; start it to restore its network"})
}

// attachInterface attaches the n-th interface of i, which it creates unless the store has it.
func (a *adoption) attachInterface(ctx context.Context, i *cloud.Instance, n int, now time.Time) error {
	id := i.Interfaces[n]
	eni, exists, err := ec2.Interfaces.Find(ctx, a.tx, id)
	if err != nil {
		return err
	}
	if exists && eni.InstanceID != "" {
		return refuse("The interface %s of %s is attached to %s: detach it first.", id, i.ID, eni.InstanceID)
	}
	if !exists {
		if eni, err = a.lostInterface(ctx, i, n); err != nil {
			return err
		}
	}
	eni.InstanceID, eni.DeviceIndex = i.ID, int64(n)
	if r, ok := a.records.Interfaces[id]; ok && r.InstanceID == i.ID {
		eni.DeviceIndex = r.DeviceIndex
	}
	eni.AttachmentID, eni.Attached = cloud.NewID("eni-attach"), now
	if exists {
		eni.DeleteOnTermination = false
		return ec2.MoveInterface(ctx, a.tx, &eni)
	}
	return ec2.Interfaces.Add(ctx, a.tx, eni)
}

// lostInterface rebuilds the row of the n-th interface of i.
func (a *adoption) lostInterface(ctx context.Context, i *cloud.Instance, n int) (cloud.Interface, error) {
	id := i.Interfaces[n]
	eni, recorded := a.records.Interfaces[id]
	if !recorded && (n > 0 || !i.PrivateIP.IsValid()) { // the guest's own record has only its primary IPv4 address
		return eni, refuse("No record describes the interface %s of %s. Remove the guest, then adopt its volumes.", id, i.ID)
	}
	if !recorded {
		eni = cloud.Interface{ID: id, AccountID: i.AccountID, VpcID: i.VpcID, SubnetID: i.SubnetID, Zone: i.Zone,
			MAC: cloud.MAC(id), PrivateIP: i.PrivateIP, DeleteOnTermination: true}
	}
	subnet, err := ec2.Subnets.Get(ctx, a.tx, i.AccountID, eni.SubnetID)
	if err != nil {
		return eni, err
	}
	if !recorded {
		eni.WantsPublic = subnet.MapPublic
	}
	if !subnet.IPv6.IsValid() { // the subnet got its IPv6 range after the backup
		eni.IPv6, eni.PrimaryIPv6 = nil, false
	}
	var groups []string
	for _, group := range eni.Groups {
		_, ok, err := ec2.Groups.Find(ctx, a.tx, group)
		if err != nil {
			return eni, err
		}
		if ok {
			groups = append(groups, group)
		} else {
			a.out.say("the security group %s of %s is not in the backup", group, id)
		}
	}
	if eni.Groups = groups; len(groups) == 0 {
		g, err := ec2.GroupByName(ctx, a.tx.Rx, i.AccountID, eni.VpcID, "default")
		if err != nil {
			return eni, err
		}
		eni.Groups = []string{g.ID}
		a.out.say("the interface %s is in the default security group %s", id, g.ID)
	}
	return eni, nil
}

// attachVolume attaches the volume of a mapping, which it adopts unless the store has it.
func (a *adoption) attachVolume(ctx context.Context, i *cloud.Instance, m *cloud.Mapping) error {
	v, exists, err := ec2.Volumes.Find(ctx, a.tx, m.VolumeID)
	r, recorded := a.records.Volumes[m.VolumeID]
	switch o := a.find(m.VolumeID); {
	case err != nil:
	case exists && (v.State != cloud.VolumeAvailable || v.AccountID != i.AccountID):
		err = refuse("The volume %s of %s is %s in account %s: it must be available to the instance's owner.", v.ID, i.ID,
			v.State, v.AccountID)
	case exists:
	case o != nil:
		o.Account = i.AccountID
		v, err = a.volume(ctx, o)
	case recorded && r.Pool != cloud.PoolNetwork:
		v = r
		err = ec2.Volumes.Add(ctx, a.tx, v)
	default:
		err = refuse("The volume %s of %s is missing. Remove the guest, then adopt its other volumes.", m.VolumeID, i.ID)
	}
	if err != nil {
		return err
	}
	if a.m.ClusterOf(v.Zone) == a.m.ClusterOf(i.Zone) { // a volume without a record was adopted in the cluster's own zone
		v.Zone = i.Zone
	}
	// The guest's own record dates from its start, and the owner may have chosen to keep the volume since.
	if v.Type != cloud.InstanceStore && !(recorded && r.TurnTo(i.ID) && r.DeleteOnTermination) {
		m.DeleteOnTermination = false
	}
	attachment := cloud.VolumeAttachment{InstanceID: i.ID, Device: m.Device, Attached: m.Attached,
		DeleteOnTermination: m.DeleteOnTermination}
	if info := a.volumes[v.ID]; v.Pool == cloud.PoolNetwork {
		attachment.Holder, attachment.Epoch = i.Node, max(v.NextEpoch(), info.Epoch+1)
		if info.InUse && info.Holder == i.Node && i.State == cloud.Running && !v.MultiAttach {
			attachment.Epoch = info.Epoch // the lease that the guest has
		}
	}
	v.State, v.VolumeAttachment = cloud.VolumeInUse, attachment
	return ec2.Volumes.Put(ctx, a.tx, v)
}
