package instance

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/template"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const runInstances = "RunInstances"

// IsDenial reports whether err says that the caller lacks a permission.
func IsDenial(err error) bool { return cloud.FaultCode(err) == cloud.Unauthorized }

// prepare looks up what a launch names, and authorizes the result for RunInstances and each of the other actions. It
// returns the launch's disks. It writes nothing, and does not depend on quotas or capacity.
func (s *Server) prepare(ctx context.Context, tx store.Tx, l *launch, others ...string) ([]volume.Disk, error) {
	disks, err := s.lookUp(ctx, tx, l)
	if err == nil { // a call can be admitted before a suspension, and get its turn after it
		err = l.found.account.CheckActive()
	}
	var profileErr error
	if err == nil && l.profileRef != "" {
		l.profile, profileErr = s.findProfile(ctx, tx.Rx, l.profileRef)
	}
	if !authz.Restricted(ctx) || err != nil && cloud.FaultCode(err) == "" {
		return disks, cmp.Or(err, profileErr)
	}
	for _, name := range append(others, runInstances) {
		c := launchChecker{permission.NewChecker(ctx, s.Env, tx.Rx, name), l, name == runInstances, nil}
		c.useTemplate(l.templateID)
		// These come first even if a lookup failed, so that a denied caller cannot tell what exists.
		if c.named(ctx); err == nil {
			c.resolved(ctx, tx, disks)
		}
		if c.Err() != nil {
			return nil, c.Err()
		}
	}
	if err = cmp.Or(err, profileErr); err == nil && l.profileRef != "" {
		err = s.passRole(ctx, l.profile, "*")
	}
	return disks, err
}

// AuthorizeTemplate checks the caller's permission to launch from a template, with RunInstances and each of the other
// actions. Call it before reporting that the template is missing or invalid.
func (s *Server) AuthorizeTemplate(
	ctx context.Context, rx store.Rx, spec *wire.LaunchTemplateSpecification, others ...string,
) error {
	if spec == nil || !authz.Restricted(ctx) {
		return nil
	}
	for _, name := range append(others, runInstances) {
		c := launchChecker{Checker: permission.NewChecker(ctx, s.Env, rx, name)}
		id := template.IDOf(ctx, c.Checker, spec.LaunchTemplateId, spec.LaunchTemplateName)
		if c.useTemplate(cmp.Or(id, "*")); c.Err() != nil {
			return c.Err()
		}
	}
	return nil
}

// A launchChecker checks one action on those resources of a launch that AWS lists for the action.
type launchChecker struct {
	*permission.Checker
	l        *launch
	creates  bool     // the action is the one that tags the new resources
	template []string // the ARN of the launch template, if there is one
}

// useTemplate checks the launch template, unless id is "".
func (c *launchChecker) useTemplate(id string) {
	if id != "" {
		c.template = []string{c.ARN("launch-template", id)}
		c.existing("launch-template", id, nil, false)
	}
}

var trueValue, falseValue = []string{"true"}, []string{"false"}

// keys returns the keys about the launch template, for a resource that the request did or did not override.
func (c *launchChecker) keys(overridden bool, more ...authz.Key) authz.Keys {
	fromTemplate := falseValue
	if c.template != nil && !overridden {
		fromTemplate = trueValue
	}
	return append(more, authz.Key{Name: "ec2:LaunchTemplate", Values: c.template},
		authz.Key{Name: "ec2:IsLaunchTemplateResource", Values: fromTemplate})
}

// existing checks a resource unless id is "". Its row may be nil.
func (c *launchChecker) existing(kind, id string, row any, overridden bool) {
	if id != "" && c.Lists(kind) {
		c.Loaded(kind, id, row, c.keys(overridden)...)
	}
}

func (c *launchChecker) byName(kind, name string, overridden bool) {
	if name != "" && c.Lists(kind) {
		c.Named(kind, name, c.keys(overridden)...)
	}
}

// create checks a resource that the launch creates.
func (c *launchChecker) create(kind string, row any, keys authz.Keys) {
	if !c.Lists(kind) {
		return
	}
	var tags []wire.Tag
	for _, t := range c.l.tags[kind] {
		if !action.Reserved(t.Key) { // eucad adds those itself
			tags = append(tags, wire.Tag{Key: &t.Key, Value: &t.Value})
		}
	}
	if !c.creates {
		keys, tags = append(keys, c.RequestTags(tags)...), nil
	}
	c.Planned(kind, row, tags, keys...)
}

// named checks the resources that the request and its template name, whether or not they exist.
func (c *launchChecker) named(ctx context.Context) {
	l, asked := c.l, c.l.asked
	var image any
	if l.found != nil {
		image = &l.found.image
	}
	c.existing("image", l.imageID, image, asked.ImageId != nil)
	c.existing("image", l.kernelID, nil, asked.KernelId != nil)
	c.existing("image", l.ramdiskID, nil, asked.RamdiskId != nil)
	c.byName("key-pair", l.keyName, asked.KeyName != nil)
	if p := l.placement; p != nil {
		own := query.Val(asked.Placement)
		c.existing("placement-group", query.Val(p.GroupId), nil, own.GroupId != nil)
		c.byName("placement-group", query.Val(p.GroupName), own.GroupName != nil)
	}
	c.existing("capacity-reservation", l.base.Reserved.Target, nil, asked.CapacityReservationSpecification != nil)
	for _, m := range l.disks {
		c.existing("snapshot", query.Val(query.Val(m.Ebs).SnapshotId), nil, l.mapsItself(query.Val(m.DeviceName)))
	}
	for n := range l.nics {
		c.namedByNIC(ctx, &l.nics[n])
	}
}

// namedByNIC checks the existing interface, the subnet and the security groups of one interface.
func (c *launchChecker) namedByNIC(ctx context.Context, n *nicSpec) {
	asked, subnet, groups := c.l.asked, n.subnetID, slices.Clip(n.groups)
	own := len(asked.NetworkInterfaces) > 0
	if n.existing != "" {
		c.existing("network-interface", n.existing, nil, own)
		if eni, err := action.Get(ctx, c.Rx, ec2.Interfaces, n.existing); c.Found(err) {
			subnet, groups = eni.SubnetID, eni.Groups
		}
	}
	var row any
	if f := c.l.found; f != nil && f.subnets[0].ID == subnet {
		row = &f.subnets[0]
	}
	c.existing("subnet", subnet, row, own || asked.SubnetId != nil)
	for _, name := range n.groupNames {
		var g cloud.Group
		vpc, err := action.DefaultVpc(ctx, c.Rx)
		if c.Found(err) {
			g, err = action.Group(ctx, c.Rx, vpc.ID, name)
			c.Found(err)
		}
		groups = append(groups, cmp.Or(g.ID, "*"))
	}
	for _, id := range groups {
		c.existing("security-group", id, nil, own || len(asked.SecurityGroupIds)+len(asked.SecurityGroups) > 0)
	}
}

// resolved checks the defaults that the launch uses, and what it creates. Placement chooses among several default
// subnets later, so each of them must be allowed.
func (c *launchChecker) resolved(ctx context.Context, tx store.Tx, disks []volume.Disk) {
	l, f := c.l, c.l.found
	for n := range l.nics {
		if nic := &l.nics[n]; nic.existing != "" || len(nic.groups)+len(nic.groupNames) > 0 {
			continue
		}
		groups, err := f.groups, error(nil)
		if n > 0 {
			groups, err = group.Names{}.Resolve(ctx, tx, f.subnets[0].VpcID, nil, nil)
		}
		if c.Found(err) {
			c.existing("security-group", groups[0], nil, len(l.asked.NetworkInterfaces) > 0)
		}
	}
	for n := range f.subnets {
		subnet := &f.subnets[n]
		if l.nics[0].subnetID+l.nics[0].existing == "" {
			c.existing("subnet", subnet.ID, subnet, len(l.asked.NetworkInterfaces) > 0)
		}
		c.newInstance(subnet.Zone)
		c.newVolumes(ctx, subnet.Zone, disks)
		c.newInterfaces(subnet)
	}
	if c.creates && l.spot != nil && len(l.tags[spotRequestTags]) > 0 { // AWS does not check an untagged one
		c.create(spotRequestTags, nil, nil)
	}
}

func (c *launchChecker) newInstance(zone string) {
	i := c.l.base
	if i.Zone = zone; c.l.profileRef != "" {
		i.Profile = &cloud.ProfileAssociation{ProfileARN: c.l.profile.ARN}
	}
	c.create("instance", &i, c.keys(c.l.asked.IamInstanceProfile != nil))
}

func (c *launchChecker) newVolumes(ctx context.Context, zone string, disks []volume.Disk) {
	for n := range disks {
		if disks[n].Virtual != "" {
			continue
		}
		v := disks[n].Volume
		v.Zone, v.Encrypted = zone, v.Encrypted || c.l.found.account.EncryptVolumes
		if !v.Encrypted && v.SnapshotID != "" && v.Hash == "" { // a snapshot with a hash is not encrypted
			source, _, err := ec2.Snapshots.Find(ctx, c.Rx, v.SnapshotID)
			v.Encrypted = c.Found(err) && source.Encrypted()
		}
		c.create("volume", &v, c.keys(c.l.mapsItself(disks[n].Device)))
	}
}

// newInterfaces checks the interfaces that the launch creates if its primary one is in that subnet.
func (c *launchChecker) newInterfaces(primary *cloud.Subnet) {
	l := c.l
	for n := range l.nics {
		nic := &l.nics[n]
		if nic.existing != "" {
			continue
		}
		public := l.getsPublicIP(nic, primary, l.found.public[primary.Zone])
		eni := cloud.Interface{VpcID: primary.VpcID, Zone: primary.Zone, SubnetID: cmp.Or(nic.subnetID, primary.ID)}
		c.create("network-interface", &eni, c.keys(len(l.asked.NetworkInterfaces) > 0,
			authz.Key{Name: "ec2:AssociatePublicIpAddress", Values: []string{strconv.FormatBool(public)}}))
	}
}

// mapsItself reports whether the request, rather than its template or image, maps a device.
func (l *launch) mapsItself(device string) bool {
	return slices.ContainsFunc(l.asked.BlockDeviceMappings, func(m wire.BlockDeviceMapping) bool {
		return volume.SameDevice(query.Val(m.DeviceName), device)
	})
}
