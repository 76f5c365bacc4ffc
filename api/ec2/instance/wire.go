package instance

import (
	"net/netip"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/image"
	"eucad/api/ec2/network"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// wireInstance returns an instance as the API shows it.
func (s *Server) wireInstance(it *instanceItem) wire.Instance {
	w := wire.Instance{
		InstanceId:            &it.ID,
		ImageId:               &it.ImageID,
		State:                 wireState(it.State),
		StateTransitionReason: new(transitionReason(&it.Instance)),
		KeyName:               action.Opt(it.KeyName),
		AmiLaunchIndex:        &it.LaunchIndex,
		InstanceType:          &it.Type,
		LaunchTime:            &it.Launched,
		Placement:             s.wirePlacement(&it.Instance),
		IamInstanceProfile:    wireProfile(it.Profile),
		KernelId:              action.Opt(it.KernelID),
		RamdiskId:             action.Opt(it.RamdiskID),
		Monitoring:            wireMonitoring(it.Monitoring),
		Architecture:          &it.Arch,
		RootDeviceType:        new(image.RootDeviceType(it.InstanceStore)),
		RootDeviceName:        &it.RootDevice,
		BlockDeviceMappings:   wireMappings(it.Volumes),
		VirtualizationType:    new(image.VirtualizationType(it.Paravirtual)),
		ClientToken:           &it.ClientToken,
		Tags:                  action.WireTags(it.tags),
		Hypervisor:            new(cloud.HypervisorType),
		TpmSupport:            action.Opt(image.TPMSupport(it.TPM)),
		EbsOptimized:          &it.EbsOptimized,
		EnaSupport:            &it.EnaSupport,
		SriovNetSupport:       action.Opt(sriovNetSupport(&it.Instance)),
		MetadataOptions:       wireMetadata(it.Metadata),
		MaintenanceOptions:    wireMaintenance(it.NoAutoRecovery),
		CpuOptions:            wireCPUOptions(&it.Instance),
		BootMode:              new(image.BootMode(it.UEFI)),
		HibernationOptions:    &wire.HibernationOptions{Configured: &it.Hibernation.Configured},
		EnclaveOptions:        &wire.EnclaveOptions{Enabled: new(false)},
		PlatformDetails:       new(it.Hardware.PlatformDetails()),
		Platform:              action.Opt(it.Hardware.Platform()),
		UsageOperation:        new(it.Hardware.UsageOperation()),
		PrivateDnsName:        new(""),
		PublicDnsName:         new(""),
		PrivateDnsNameOptions: wirePrivateDNS(it.privateDNS()),

		UsageOperationUpdateTime: &it.Created,
		CurrentInstanceBootMode:  new(image.BootMode(it.UEFI)),
	}
	wireReservation(&w, &it.Instance)
	if it.IsSpot() {
		w.InstanceLifecycle, w.SpotInstanceRequestId = new("spot"), &it.Spot.RequestID
	}
	if why := it.ForOwner(); why != nil {
		w.StateReason = &wire.StateReason{Code: &why.Code, Message: &why.Message}
	}
	if it.State == cloud.Terminated { // EC2 forgets its network, see newItem
		return w
	}
	s.wireNetwork(it, &w)
	return w
}

// wireNetwork fills in what comes from the interfaces.
func (s *Server) wireNetwork(it *instanceItem, w *wire.Instance) {
	w.VpcId, w.SubnetId = &it.VpcID, &it.SubnetID
	if it.PrivateIP.IsValid() {
		w.PrivateIpAddress = new(it.PrivateIP.String())
	}
	w.PrivateDnsName = new(cloud.PrivateName(it.PrivateIP, s.Cfg.Region))
	w.NetworkInterfaces = make([]wire.InstanceNetworkInterface, len(it.nics))
	for n := range it.nics {
		w.NetworkInterfaces[n] = s.wireNIC(&it.nics[n])
	}
	if len(it.nics) == 0 {
		return
	}
	primary := &it.nics[0]
	if primary.PrivateDNS.ResourceName {
		w.PrivateDnsName = new(primary.QualifiedHostname(s.Cfg.Region))
	}
	w.SourceDestCheck = new(!primary.NoSourceDestCheck)
	w.SecurityGroups = primary.GroupSet
	if len(primary.IPv6) > 0 {
		w.Ipv6Address = new(primary.IPv6[0].String())
	}
	if a, ok := primary.Public(primary.PrivateIP); ok {
		w.PublicIpAddress = new(a.IP.String())
		w.PublicDnsName = new(a.DNSName(s.Cfg.Region, s.Cfg.Domain))
	}
}

// wireNIC returns an interface as a part of its instance.
func (s *Server) wireNIC(n *network.NIC) wire.InstanceNetworkInterface {
	w := wire.InstanceNetworkInterface{
		NetworkInterfaceId: &n.ID,
		SubnetId:           &n.SubnetID,
		VpcId:              &n.VpcID,
		Description:        &n.Description,
		OwnerId:            &n.AccountID,
		Status:             new("in-use"),
		MacAddress:         &n.MAC,
		PrivateIpAddress:   action.Opt(n.PrimaryIP()),
		PrivateDnsName:     action.Opt(n.PrivateName),
		SourceDestCheck:    new(!n.NoSourceDestCheck),
		Groups:             n.GroupSet,
		InterfaceType:      new("interface"),
		Association:        s.wireAssociation(n, n.PrivateIP),
		Attachment: &wire.InstanceNetworkInterfaceAttachment{
			AttachmentId: &n.AttachmentID, DeviceIndex: &n.DeviceIndex, Status: new("attached"), AttachTime: &n.Attached,
			DeleteOnTermination: &n.DeleteOnTermination, NetworkCardIndex: new(int64(0))},
	}
	for k, ip := range n.IPv4() {
		w.PrivateIpAddresses = append(w.PrivateIpAddresses, wire.InstancePrivateIpAddress{
			PrivateIpAddress: new(ip.String()),
			PrivateDnsName:   new(cloud.PrivateName(ip, s.Cfg.Region)),
			Primary:          new(k == 0),
			Association:      s.wireAssociation(n, ip),
		})
	}
	ipv4, ipv6 := cloud.SplitPrefixes(n.Prefixes)
	for _, p := range ipv4 {
		w.Ipv4Prefixes = append(w.Ipv4Prefixes, wire.InstanceIpv4Prefix{Ipv4Prefix: new(p.String())})
	}
	for _, p := range ipv6 {
		w.Ipv6Prefixes = append(w.Ipv6Prefixes, wire.InstanceIpv6Prefix{Ipv6Prefix: new(p.String())})
	}
	for k, ip := range n.IPv6 {
		w.Ipv6Addresses = append(w.Ipv6Addresses,
			wire.InstanceIpv6Address{Ipv6Address: new(ip.String()), IsPrimaryIpv6: new(n.PrimaryIPv6 && k == 0)})
	}
	return w
}

// wireAssociation returns the public address of ip of the interface, nil for none.
func (s *Server) wireAssociation(n *network.NIC, ip netip.Addr) *wire.InstanceNetworkInterfaceAssociation {
	a, ok := n.Public(ip)
	if !ok {
		return nil
	}
	owner := network.AddressOwner(&a)
	return &wire.InstanceNetworkInterfaceAssociation{
		PublicIp:      new(a.IP.String()),
		PublicDnsName: new(a.DNSName(s.Cfg.Region, s.Cfg.Domain)),
		IpOwnerId:     &owner,
	}
}

func wireState(st cloud.InstanceState) *wire.InstanceState {
	return &wire.InstanceState{Code: new(st.Code()), Name: new(string(st))}
}

func sriovNetSupport(i *cloud.Instance) string {
	if i.SriovNetSupport {
		return "simple"
	}
	return ""
}

func wireMonitoring(on bool) *wire.Monitoring {
	if on {
		return &wire.Monitoring{State: new("enabled")}
	}
	return &wire.Monitoring{State: new("disabled")}
}

// volumes leaves out what is of instance store, which is not shown.
func volumes(ms []cloud.Mapping) []cloud.Mapping {
	instanceStore := func(m cloud.Mapping) bool { return m.Virtual != "" }
	if !slices.ContainsFunc(ms, instanceStore) {
		return ms
	}
	return slices.DeleteFunc(slices.Clone(ms), instanceStore) // calls share ms
}

func wireMappings(ms []cloud.Mapping) []wire.InstanceBlockDeviceMapping {
	ms = volumes(ms)
	out := make([]wire.InstanceBlockDeviceMapping, len(ms))
	for i, m := range ms {
		out[i] = wire.InstanceBlockDeviceMapping{DeviceName: &m.Device, Ebs: &wire.EbsInstanceBlockDevice{
			VolumeId:            &m.VolumeID,
			Status:              new("attached"),
			AttachTime:          &m.Attached,
			DeleteOnTermination: &m.DeleteOnTermination,
		}}
	}
	return out
}

func wireMetadata(m cloud.MetadataOptions) *wire.InstanceMetadataOptionsResponse {
	return &wire.InstanceMetadataOptionsResponse{
		State: new("applied"), HttpTokens: &m.Tokens, HttpEndpoint: &m.Endpoint,
		HttpPutResponseHopLimit: &m.HopLimit, HttpProtocolIpv6: &m.IPv6, InstanceMetadataTags: &m.Tags}
}

func wireMaintenance(off bool) *wire.InstanceMaintenanceOptions {
	recovery := "default"
	if off {
		recovery = "disabled"
	}
	return &wire.InstanceMaintenanceOptions{AutoRecovery: &recovery}
}

// transitionReason is the older, one-line form of the state's reason.
func transitionReason(i *cloud.Instance) string {
	switch {
	case i.Reason == nil:
		return ""
	case i.Reason.ByUser():
		return i.Since.UTC().Format("User initiated (2006-01-02 15:04:05 GMT)")
	case strings.HasPrefix(i.Reason.Code, "Server."):
		return i.Reason.Code
	}
	return ""
}

func (s *Server) wirePlacement(i *cloud.Instance) *wire.Placement {
	p := &wire.Placement{AvailabilityZone: &i.Zone, AvailabilityZoneId: new(s.Cfg.ZoneID(i.Zone)),
		GroupName: new(""), Tenancy: new(i.Tenancy.Name()), HostId: action.Opt(i.Tenancy.HostID),
		Affinity: action.Opt(affinity(i.Tenancy))}
	if m := i.PlacementGroup; m != nil {
		p.GroupId, p.GroupName, p.PartitionNumber = &m.GroupID, &m.GroupName, action.Opt(int64(m.Partition))
	}
	return p
}
