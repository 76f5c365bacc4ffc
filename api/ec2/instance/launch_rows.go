package instance

import (
	"context"
	"net/netip"

	"eucad/api/ec2/group"
	"eucad/api/ec2/network"
	"eucad/api/ec2/volume"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// addInstance writes the rows of one instance of a launch. When the public
// pool has run out it fails before it writes anything.
func (s *Server) addInstance(
	ctx context.Context, tx store.Tx, l *launch, index int64, at seat, disks []volume.Disk, nics []nicPlan,
	names group.Names,
) (*instanceItem, error) {
	i := l.base
	i.ID = ec2.NewInstanceID(tx)
	i.LaunchIndex = index
	i.Node = at.node.Name
	i.Reserved.Last = ec2.TakeSlot(l.slots, i.Zone, i.Node)
	i.Hypervisor = at.node.Hypervisor()
	i.Tenancy.Bind(at.node.Dedication)
	i.PlacementGroup = i.PlacementGroup.In(at.partition)
	if l.profileRef != "" {
		i.Profile = newAssociation(tx, l.profile)
	}
	if nics[0].subnet.IPv6Only() && (l.metadata == nil || l.metadata.HttpProtocolIpv6 == nil) {
		i.Metadata.IPv6 = "enabled"
	}
	var public netip.Addr
	if nics[0].publicN {
		var err error
		if public, err = ec2.FreePublicIP(ctx, tx, l.public); err != nil {
			return nil, err
		}
	}
	var have []network.NIC
	for k := range nics {
		eni, err := addNIC(ctx, tx, l, &i, &nics[k])
		if err != nil {
			return nil, err
		}
		groups, err := names.Of(ctx, tx.Rx, i.AccountID, eni.Groups)
		if err != nil {
			return nil, err
		}
		have = append(have, network.NIC{Interface: eni, GroupSet: groups})
		i.Interfaces = append(i.Interfaces, eni.ID)
	}
	i.PrivateIP = have[0].PrivateIP
	for k := range disks {
		if err := s.addDisk(ctx, tx, l, &i, &disks[k]); err != nil {
			return nil, err
		}
	}
	if err := l.addSpotRequest(ctx, tx, &i, at.choice); err != nil {
		return nil, err
	}
	if err := ec2.Preempt(ctx, tx, &i, at.choice); err != nil {
		return nil, err
	}
	if err := ec2.AddInstance(ctx, tx, i, l.accepted, at.why); err != nil {
		return nil, err
	}
	if err := ec2.InitFirmware(ctx, tx, &i, &l.found.image); err != nil {
		return nil, err
	}
	if err := l.tags.Put(ctx, tx, "instance", i.ID); err != nil {
		return nil, err
	}
	if public.IsValid() {
		if err := ec2.Addresses.Add(ctx, tx,
			cloud.NewAutoAddress(&have[0].Interface, l.public, public)); err != nil {
			return nil, err
		}
	}
	// EC2 does not tell the public address before the instance runs.
	return s.bareItem(i, have, l.tags["instance"]), nil
}

// addNIC makes or attaches an interface of instance i.
func addNIC(ctx context.Context, tx store.Tx, l *launch, i *cloud.Instance, p *nicPlan) (cloud.Interface, error) {
	n := p.eni
	if !p.attach {
		n = cloud.Interface{AccountID: i.AccountID, Description: p.description, PrivateIP: p.ip, Secondary: p.secondary,
			IPv6: p.ipv6.Named, PrimaryIPv6: p.ipv6.Primary, Groups: p.groups, WantsPublic: p.publicN,
			Prefixes: p.prefixes.Named}
	}
	n.InstanceID = i.ID
	n.DeviceIndex = p.index
	n.AttachmentID = cloud.NewID("eni-attach")
	n.Attached = tx.Now()
	n.DeleteOnTermination = !p.keep
	n.PrivateDNS = p.naming
	if p.attach {
		return n, ec2.MoveInterface(ctx, tx, &n)
	}
	ipv6 := p.subnet.IPv6For(p.ipv6.Count, len(p.ipv6.Named))
	if err := ec2.NewInterface(ctx, tx, p.subnet, &n, p.more, ipv6); err != nil {
		return n, err
	}
	if _, err := ec2.AddPrefixes(ctx, tx, &n, nil, p.prefixes.IPv4, p.prefixes.IPv6); err != nil {
		return n, err
	}
	return n, l.tags.Put(ctx, tx, "network-interface", n.ID)
}

// newVolume returns the volume for a disk of instance i, if the caller may use its KMS key. It is not stored yet.
func (s *Server) newVolume(
	ctx context.Context, tx store.Tx, l *launch, i *cloud.Instance, d *volume.Disk,
) (_ cloud.Volume, err error) {
	v := d.Volume
	v.ID = cloud.NewID("vol")
	v.AccountID = i.AccountID
	v.State = cloud.VolumeInUse
	v.Zone = i.Zone
	if d.Virtual != "" {
		v.Pool, v.Node = cloud.PoolNode, i.Node
	} else {
		v.Pool, v.Holder, v.Epoch = cloud.PoolNetwork, i.Node, 1
		v.Encrypted = v.Encrypted || l.found.account.EncryptVolumes
	}
	v.InstanceID = i.ID
	v.Device = d.Device
	v.Attached = tx.Now()
	v.Created = tx.Now()
	if v.Encrypted || v.SnapshotID != "" && v.Hash == "" { // most launches need no key, and are spared its queries
		err = volume.ChooseKey(ctx, tx, s.Keys, &v)
	}
	return v, err
}

// addDisk makes a volume of instance i.
func (s *Server) addDisk(ctx context.Context, tx store.Tx, l *launch, i *cloud.Instance, d *volume.Disk) error {
	v, err := s.newVolume(ctx, tx, l, i, d)
	if err != nil {
		return err
	}
	if err := ec2.AddVolume(ctx, tx, &v); err != nil {
		return err
	}
	i.Volumes = append(i.Volumes, cloud.Mapping{Device: v.Device, VolumeID: v.ID, Attached: v.Attached,
		DeleteOnTermination: v.DeleteOnTermination, Virtual: d.Virtual})
	if d.Virtual != "" {
		return nil
	}
	return l.tags.Put(ctx, tx, "volume", v.ID)
}
