package instance

import (
	"cmp"
	"slices"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/database"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

func (s Sources) detail(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	id, state, image := *i.InstanceId, stateOf(i), imageOf(r, i)
	p := &ui.Page{Title: title(i), Parent: parent, Status: ui.State(string(state)), Tabs: ui.InstanceTabs(id),
		Actions: stateActions(r, id, state), Live: true}
	owner.Add(p, owner.FromTags(i.Tags))
	history.Offer(r, p, id)
	if state == cloud.Running {
		checks := lookup.InstanceChecks(r, id)
		p.Status, p.Body = checks.State(id, string(state)), append(p.Body, checks.Notice(id))
	}
	if state == cloud.Running && canHibernate(i) {
		p.Actions = slices.Insert(p.Actions, 1, hibernateAction(r, id))
	}
	switch reason := query.Val(query.Val(i.StateReason).Message); reason {
	case "", cloud.UserInitiated.Message:
	case cloud.UserHibernated.Message:
		if state == cloud.Stopped {
			p.Status = hibernatedBadge
		}
		p.Body = append(p.Body, ui.Notice{Text: "The instance hibernates. Its programs continue when you start it."})
	default:
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning, Text: reason})
	}
	if state == cloud.Terminated {
		p.Body = append(p.Body, overview(r, i, image), tag.Section(r, id, i.Tags), s.timeline(r, id))
		return p, nil
	}
	p.Body = append(p.Body, ui.Columns{overview(r, i, image), network(r, i)})
	if state == cloud.Running {
		p.Body = append(p.Body, connect(r, i, s.sshUser(r, image)))
	}
	p.Body = append(p.Body, s.Charts(r, id), volumes(r, i), userDataSection(r, id),
		ui.Columns{tag.Section(r, id, i.Tags), s.timeline(r, id)})
	return p, nil
}

func stateActions(r *page.Request, id string, state cloud.InstanceState) []ui.Action {
	image := r.Action("Create image", page.URL("/images/create", "instance", id), "ec2:CreateImage")
	clone := r.Action("Launch more like this", page.URL("/instances/launch", "like", id), "ec2:RunInstances")
	switch state {
	case cloud.Running:
		return []ui.Action{stopAction(r, id), rebootAction(r, id), image, clone, terminateAction(r, id)}
	case cloud.Stopped:
		return []ui.Action{startAction(r, id).As(ui.Primary), image, clone, terminateAction(r, id)}
	case cloud.Pending, cloud.Stopping:
		return []ui.Action{stopAction(r, id), terminateAction(r, id)}
	}
	return nil
}

func overview(r *page.Request, i *wire.Instance, image *wire.Image) ui.Section {
	id := *i.InstanceId
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Type", ui.Text(*i.InstanceType))
	if cpu := i.CpuOptions; cpu != nil {
		d.Add("vCPUs", ui.Number(query.Val(cpu.CoreCount)*query.Val(cpu.ThreadsPerCore)))
	}
	d.Add("Memory", memory(r, i))
	if image != nil {
		d.Add("Image", ui.Named(*image.ImageId, query.Val(image.Name)))
	} else {
		d.Add("Image", ui.Mono(query.Val(i.ImageId)))
	}
	d.Add("Platform", ui.Text(query.Val(i.PlatformDetails)))
	if i.TpmSupport != nil {
		d.Add("TPM", ui.Text(*i.TpmSupport))
	}
	d.Add("Zone", ui.Text(query.Val(i.Placement.AvailabilityZone)))
	d.Add("Launched", ui.Time(query.Val(i.LaunchTime)))
	if reason := query.Val(i.StateTransitionReason); reason != "" {
		d.Add("State reason", ui.Text(reason))
	}
	d.Add("Key pair", ui.Text(query.Val(i.KeyName)))
	d.Add("Instance profile", ui.Text(profileName(i)))
	if o := owner.FromTags(i.Tags); o.Group != "" && o.Stack != "" { // the page's notice names only the group
		d.Add("Stack", owner.StackLink(o.Stack))
	}
	if id := tagValue(i, "aws:ec2launchtemplate:id"); id != "" {
		template := lookup.VersionLink(id, tagValue(i, "aws:ec2launchtemplate:version"))
		if _, err := lookup.TemplateVersion(r, id, template.Text); err != nil { // it may have been deleted
			template.URL = ""
		}
		template.Text, template.Note = id, "Version "+template.Text
		d.Add("Launch template", template)
	}
	if request := i.SpotInstanceRequestId; request != nil {
		d.Add("Spot request", lookup.Link(r, *request))
	}
	if stateOf(i) == cloud.Terminated {
		return ui.Box("Details", d)
	}
	d.Add("Termination protection", fromTermination.value(r, id))
	d.Add("Stop protection", fromStop.value(r, id))
	base := ui.Resource(id).URL
	return ui.Section{Title: "Details", Body: []ui.Component{d}, Actions: []ui.Action{
		r.Action("Change type", base+"/type", modify), r.Action("Change protection", base+"/protection", modify),
		roleAction(r, i)}}
}

func tagValue(i *wire.Instance, key string) string {
	for _, t := range i.Tags {
		if query.Val(t.Key) == key {
			return query.Val(t.Value)
		}
	}
	return ""
}

// memory returns a dash if the user cannot read the instance's type.
func memory(r *page.Request, i *wire.Instance) ui.Value {
	out, err := r.Call[wire.DescribeInstanceTypesOutput](
		&wire.DescribeInstanceTypesInput{InstanceTypes: []string{*i.InstanceType}})
	if err != nil || len(out.InstanceTypes) == 0 {
		return ui.Value{}
	}
	return ui.Bytes(*out.InstanceTypes[0].MemoryInfo.SizeInMiB << 20)
}

func network(r *page.Request, i *wire.Instance) ui.Section {
	var private, public, ipv6, groups []ui.Value
	for _, n := range i.NetworkInterfaces {
		for _, a := range n.PrivateIpAddresses {
			private = append(private, ui.Mono(query.Val(a.PrivateIpAddress)))
			if a.Association != nil {
				public = append(public, ui.Mono(query.Val(a.Association.PublicIp)))
			}
		}
		for _, a := range n.Ipv6Addresses {
			ipv6 = append(ipv6, ui.Mono(query.Val(a.Ipv6Address)))
		}
	}
	for _, g := range i.SecurityGroups {
		groups = append(groups, ui.Named(query.Val(g.GroupId), query.Val(g.GroupName)))
	}
	var d ui.Details
	d.Add("Public IP", ui.List(public...))
	d.Add("Public DNS name", ui.Mono(query.Val(i.PublicDnsName)))
	d.Add("Private IP", ui.List(private...))
	d.Add("Private DNS name", ui.Mono(query.Val(i.PrivateDnsName)))
	if ipv6 != nil {
		d.Add("IPv6", ui.List(ipv6...))
	}
	d.Add("VPC", ui.Resource(query.Val(i.VpcId)))
	d.Add("Subnet", ui.Resource(query.Val(i.SubnetId)))
	d.Add("Security groups", ui.List(groups...))
	return ui.Section{Title: "Network", Body: []ui.Component{d}, Actions: []ui.Action{
		r.Action("Change security groups", ui.Resource(*i.InstanceId).URL+"/security-groups", groupsPermission(i)),
		database.ConnectAction(r, *i.InstanceId)}}
}

// unknownUser stands for the user of an image that has been deregistered, or that was made from such a one.
const unknownUser = "LOGIN"

// sshUser returns the user that probably gets the key pair. image may be nil.
func (s Sources) sshUser(r *page.Request, image *wire.Image) string {
	if image == nil {
		return unknownUser
	}
	return cmp.Or(s.SSHUser(r.Context(), *image.ImageId), unknownUser)
}

func connect(r *page.Request, i *wire.Instance, user string) ui.Section {
	if isWindows(i.Platform) {
		return connectToWindows(r, i)
	}
	s := ui.Section{Title: "Connect",
		Actions: []ui.Action{r.Action("Open serial console", ui.Resource(*i.InstanceId).URL+"/serial",
			"ec2-instance-connect:SendSerialConsoleSSHPublicKey")}}
	host := cmp.Or(query.Val(i.PublicIpAddress), query.Val(i.Ipv6Address), query.Val(i.PrivateIpAddress))
	if i.KeyName == nil || host == "" {
		s.Body = []ui.Component{ui.Paragraph("This instance has no key pair for SSH. Use its serial console.")}
		return s
	}
	help := "A security group must allow TCP port 22 from your address. The user name depends on the image."
	if user == unknownUser {
		help += " Replace " + unknownUser + " with it, such as admin, ubuntu or root."
	}
	if i.PublicIpAddress == nil && i.Ipv6Address == nil {
		help = "The instance has no public address, so connect from within its VPC. " + help
	} else if r.UserAddress().ViaHost {
		help = "Run this on the cloud's host, or add “-J USER@HOST” to connect through it. " + help
	}
	// ssh refuses a key that others can read, as they can a download.
	file := shellescape.Quote("./" + *i.KeyName + ".pem")
	command := "chmod 600 " + file + "\nssh -i " + file + " " + shellescape.Quote(user) + "@"
	s.Body = []ui.Component{ui.Code{Label: "SSH", Text: command + host}}
	if i.PublicIpAddress != nil && i.Ipv6Address != nil {
		s.Body = append(s.Body, ui.Code{Label: "SSH over IPv6", Text: command + *i.Ipv6Address})
	}
	s.Body = append(s.Body, ui.Paragraph(help))
	return s
}

func volumes(r *page.Request, i *wire.Instance) ui.Section {
	var ids []string
	for _, m := range i.BlockDeviceMappings {
		ids = append(ids, *m.Ebs.VolumeId)
	}
	described := map[string]wire.Volume{}
	var failure ui.Component
	if ids != nil {
		out, err := r.Call[wire.DescribeVolumesOutput](&wire.DescribeVolumesInput{VolumeIds: ids})
		if err != nil {
			failure = ui.Failed(err)
		}
		for _, v := range out.Volumes {
			described[*v.VolumeId] = v
		}
	}
	checks := lookup.VolumeChecks(r, ids...)
	t := ui.Table{Label: "Volumes", Columns: []string{"Volume", "State", "Device", "Size", "Type", "On termination", ""},
		Empty: ui.Empty{Text: "No volumes. Attach one for data that should outlast the instance."}}
	for _, m := range i.BlockDeviceMappings {
		v, size, device, fate := described[*m.Ebs.VolumeId], ui.Value{}, ui.Mono(*m.DeviceName), "Kept"
		if v.Size != nil {
			size = ui.Bytes(*v.Size << 30)
		}
		if *m.DeviceName == query.Val(i.RootDeviceName) {
			device.Note = "Root"
		}
		if query.Val(m.Ebs.DeleteOnTermination) {
			fate = "Deleted"
		}
		t.Add("", ui.Named(*m.Ebs.VolumeId, tag.Name(v.Tags)), checks.State(*m.Ebs.VolumeId, query.Val(v.State)),
			device, size, ui.Text(query.Val(v.VolumeType)), ui.Text(fate),
			ui.Buttons(lookup.FateAction(r, *m.Ebs.VolumeId, *i.InstanceId)))
	}
	s := ui.Section{Title: "Volumes", Body: []ui.Component{t, failure, lastRollback(r, *i.InstanceId)}}
	s.Actions = []ui.Action{
		r.Action("Attach volume", page.URL("/volumes/attach", "instance", *i.InstanceId), "ec2:AttachVolume")}
	if lookup.RootVolume(i) != "" {
		s.Actions = append(s.Actions, r.Action("Roll back root volume", linkTo(i).URL+"/rollback", replaceRoot))
	}
	return s
}
