package instance

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Limits of a launch.
const (
	maxLaunch = 1000 // instances that one call starts

)

// A launch is a RunInstances request, checked as far as that goes without the
// store.
type launch struct {
	min, max  int
	token     string
	imageID   string
	zone      string          // "" for any
	placement *wire.Placement // as asked
	typ       cloud.Type
	base      cloud.Instance // what its instances have in common
	keyName   string
	kernelID  string
	ramdiskID string
	metadata  *wire.InstanceMetadataOptionsRequest
	nics      []nicSpec // by device index
	disks     []wire.BlockDeviceMapping
	tags      action.TagSpecifications
	found     *found            // what it names
	public    cloud.PublicRange // that its interfaces get addresses of
	accepted  cloud.Event
	slots     []ec2.IdleSlots // of the Capacity Reservations that its instances can use
	spot      *spotLaunch     // nil unless it launches Spot instances

	asked      *wire.RunInstancesInput // the request without its template
	callerTags []wire.TagSpecification // of asked, unless that comes from a stored stack, group or fleet
	templateID string
	profileRef profileRef
	profile    service.InstanceProfile // what profileRef names
}

// newLaunch checks a request.
func (s *Server) newLaunch(ctx context.Context, in *wire.RunInstancesInput) (l *launch, err error) {
	// Only the request itself can have a stack's tags: anybody may have written its launch template.
	own := *in
	var stack action.TagSpecifications
	own.TagSpecifications, stack = action.CutStackSpecifications(ctx, in.TagSpecifications)
	if l, err = s.readRequest(ctx, &own); err == nil {
		l.tags.Add(stack)
		if !service.IsInternal(ctx) {
			l.callerTags = own.TagSpecifications
		}
	}
	return l, err
}

func (s *Server) readRequest(ctx context.Context, in *wire.RunInstancesInput) (l *launch, err error) {
	if in.LaunchTemplate == nil && !action.IsImageAlias(query.Val(in.ImageId)) {
		return s.readLaunch(in, nil)
	}
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if l, err = s.resolveLaunch(ctx, rx, in); err != nil { // the error may describe the template
			err = cmp.Or(s.AuthorizeTemplate(ctx, rx, in.LaunchTemplate), err)
		}
		return err
	})
	return l, err
}

// resolveLaunch checks a request that may name a launch template or an image alias.
func (s *Server) resolveLaunch(ctx context.Context, rx store.Rx, asked *wire.RunInstancesInput) (*launch, error) {
	in, err := s.resolve(ctx, rx, asked)
	if err != nil {
		return nil, err
	}
	l, err := s.readLaunch(in, nil)
	if err != nil {
		return nil, err
	}
	l.asked = asked
	return l, nil
}

// resolve returns the request with its launch template applied and its image alias replaced.
func (s *Server) resolve(
	ctx context.Context, rx store.Rx, in *wire.RunInstancesInput,
) (_ *wire.RunInstancesInput, err error) {
	if in.LaunchTemplate != nil {
		if in, err = fromTemplate(ctx, rx, in); err != nil {
			return nil, err
		}
	}
	if !action.IsImageAlias(query.Val(in.ImageId)) {
		return in, nil
	}
	id, err := s.ResolveImage(ctx, rx, *in.ImageId)
	return override(in, &wire.RunInstancesInput{ImageId: &id}), err
}

// readLaunch checks a resolved request. A Spot request, unless nil, stands in for its market options.
func (s *Server) readLaunch(in *wire.RunInstancesInput, spot *cloud.SpotRequest) (*launch, error) {
	accepted := cloud.Event{Kind: cloud.EventAccepted, At: s.DB.Now(), Boot: 1}
	if err := refuseLaunch(in); err != nil {
		return nil, err
	}
	l := &launch{accepted: accepted, token: query.Val(in.ClientToken), imageID: query.Val(in.ImageId),
		keyName:  query.Val(in.KeyName),
		kernelID: query.Val(in.KernelId), ramdiskID: query.Val(in.RamdiskId), metadata: in.MetadataOptions,
		disks: in.BlockDeviceMappings, asked: in, templateID: query.Val(query.Val(in.LaunchTemplate).LaunchTemplateId)}
	if err := l.readCounts(in); err != nil {
		return nil, err
	}
	if l.imageID == "" {
		return nil, action.Missing("ImageId")
	}
	if err := action.CheckIDs("ami", l.imageID); err != nil {
		return nil, err
	}
	name := query.Val(in.InstanceType)
	if name == "" {
		name = cloud.DefaultType
	}
	var ok bool
	if l.typ, ok = s.Cfg.Types.Get(name); !ok {
		return nil, cloud.Faultf("InvalidParameterValue", "Invalid value '%s' for InstanceType.", cloud.Clip(name))
	}
	if err := l.readBase(in); err != nil {
		return nil, err
	}
	if err := l.readMarket(in, spot, accepted.At); err != nil {
		return nil, err
	}
	if err := l.readPlacement(in.Placement, s.Cfg); err != nil {
		return nil, err
	}
	if err := setReservation(&l.base, in.CapacityReservationSpecification); err != nil {
		return nil, err
	}
	if err := l.readNICs(in); err != nil {
		return nil, err
	}
	var err error
	if l.profileRef, err = readProfile(in.IamInstanceProfile); err != nil {
		return nil, err
	}
	l.tags, err = action.ReadUserTagSpecifications(in.TagSpecifications, "instance", "volume", "network-interface",
		spotRequestTags)
	if t := in.LaunchTemplate; t != nil && err == nil { // clients find by these what an instance came of
		l.tags["instance"] = append(l.tags["instance"],
			cloud.Tag{Key: "aws:ec2launchtemplate:id", Value: *t.LaunchTemplateId},
			cloud.Tag{Key: "aws:ec2launchtemplate:version", Value: *t.Version})
	}
	return l, err
}

// checkTagsAreUsed refuses the caller's tags for a resource type that the launch does not create. Those of a launch
// template are exempt, because one template can serve Spot and On-Demand launches. So are those of volumes, because
// Terraform sends its default tags for them with any image.
func (l *launch) checkTagsAreUsed() error {
	for _, spec := range l.callerTags {
		kind, created := query.Val(spec.ResourceType), true
		switch kind {
		case "network-interface":
			created = slices.ContainsFunc(l.nics, func(n nicSpec) bool { return n.existing == "" })
		case spotRequestTags:
			created = l.spot != nil
		}
		if !created && len(spec.Tags) > 0 {
			return cloud.Faultf("InvalidParameterValue", "You cannot specify tags for %[1]ss if there are no %[1]ss "+
				"being created by the request.", strings.ReplaceAll(kind, "-", " "))
		}
	}
	return nil
}

func (l *launch) readCounts(in *wire.RunInstancesInput) error {
	if in.MinCount == nil {
		return action.Missing("MinCount")
	}
	if in.MaxCount == nil {
		return action.Missing("MaxCount")
	}
	switch lo, hi := *in.MinCount, *in.MaxCount; {
	case lo < 1:
		return cloud.Faultf("InvalidParameterValue",
			"Value (%d) for parameter minCount is invalid. It must be at least 1.", lo)
	case hi < lo:
		return cloud.Faultf("InvalidParameterValue",
			"Value (%d) for parameter maxCount is invalid. It must not be smaller than minCount (%d).", hi, lo)
	case lo > maxLaunch:
		return cloud.Faultf("ResourceCountExceeded", "One request can launch at most %d instances; you requested %d.",
			maxLaunch, lo)
	default:
		l.min, l.max = int(lo), int(min(hi, maxLaunch))
	}
	return nil
}

// readBase fills in what comes from the request alone.
func (l *launch) readBase(in *wire.RunInstancesInput) error {
	data, err := action.UserData(in.UserData)
	if err != nil {
		return err
	}
	credit, err := creditSpec(in.CreditSpecification, l.typ)
	if err != nil {
		return err
	}
	cpus, err := cpuOptions(in.CpuOptions, l.typ, cloud.CPUOptions{})
	if err != nil {
		return err
	}
	l.base = cloud.Instance{
		Type: l.typ.Name, CPUs: l.typ.CPUs, MemoryMiB: l.typ.MemoryMiB, Devices: l.typ.Devices,
		UserData: data, KeyName: l.keyName,
		TerminationProtected: query.Val(in.DisableApiTermination), StopProtected: query.Val(in.DisableApiStop),
		EbsOptimized: query.Val(in.EbsOptimized), CreditSpec: credit, ClientToken: l.token,
		Monitoring: in.Monitoring != nil && query.Val(in.Monitoring.Enabled), CPUOptions: cpus,
		Hibernation: cloud.Hibernation{Configured: query.Val(query.Val(in.HibernationOptions).Configured)},
	}
	if err := setNested(&l.base, query.Val(in.CpuOptions).NestedVirtualization, l.typ); err != nil {
		return err
	}
	switch v := query.Val(in.InstanceInitiatedShutdownBehavior); v {
	case "", "stop":
	case "terminate":
		l.base.ShutdownTerminates = true
	default:
		return action.Invalid("instanceInitiatedShutdownBehavior", v, "It must be stop or terminate.")
	}
	if m := in.MaintenanceOptions; m != nil {
		l.base.NoAutoRecovery, err = noAutoRecovery(query.Val(m.AutoRecovery))
	}
	return err
}

func noAutoRecovery(v string) (bool, error) {
	switch v {
	case "", "default":
		return false, nil
	case "disabled":
		return true, nil
	}
	return false, action.Invalid("autoRecovery", v, "It must be default or disabled.")
}

// creditSpec returns the credit option of a burstable type, whose default
// depends on the family (EC2 docs: "Unlimited mode").
func creditSpec(in *wire.CreditSpecificationRequest, t cloud.Type) (string, error) {
	switch {
	case in != nil && !t.Burstable:
		return "", cloud.Faultf("InstanceCreditSpecification.NotSupported",
			"The %s instance type has no CPU credits; CreditSpecification is for T types.", t.Name)
	case in != nil:
		switch v := query.Val(in.CpuCredits); v {
		case "standard", "unlimited":
			return v, nil
		case "":
			return "", action.Missing("CreditSpecification.CpuCredits")
		default:
			return "", cloud.Faultf("InvalidCpuCredits.Malformed",
				"The CPU credit option '%s' is invalid; it must be standard or unlimited.", cloud.Clip(v))
		}
	case !t.Burstable:
		return "", nil
	case strings.HasPrefix(t.Name, "t2."):
		return "standard", nil
	}
	return "unlimited", nil
}

// readPlacement checks where the instances should be.
func (l *launch) readPlacement(p *wire.Placement, cfg action.Config) error {
	if p == nil {
		return nil
	}
	if query.Val(p.SpreadDomain) != "" {
		return action.Unsupported("Placement.SpreadDomain")
	}
	if err := setTenancy(&l.base.Tenancy, p); err != nil {
		return err
	}
	l.placement = p
	l.zone = query.Val(p.AvailabilityZone)
	if id := query.Val(p.AvailabilityZoneId); id != "" {
		for _, z := range cfg.Zones() {
			if cfg.IsZoneID(id, z) && (l.zone == "" || l.zone == z) {
				l.zone = z
				return nil
			}
		}
		return cloud.Faultf("InvalidParameterValue", "Invalid availability zone id: [%s]", cloud.Clip(id))
	}
	return nil
}

// refuseLaunch tells what this cloud does not do. A value that asks for
// nothing special is let through: clients send defaults.
func refuseLaunch(in *wire.RunInstancesInput) error {
	for _, t := range []struct {
		asked bool
		what  string
	}{
		{in.EnclaveOptions != nil && query.Val(in.EnclaveOptions.Enabled), "EnclaveOptions.Enabled=true"},
		{len(in.ElasticGpuSpecification) > 0, "ElasticGpuSpecification"},
		{len(in.ElasticInferenceAccelerators) > 0, "ElasticInferenceAccelerator"},
		{len(in.LicenseSpecifications) > 0, "LicenseSpecification"},
		{in.NetworkPerformanceOptions != nil &&
			query.Val(in.NetworkPerformanceOptions.BandwidthWeighting) != "default", "NetworkPerformanceOptions"},
		{in.Operator != nil, "Operator"},
		{len(in.SecondaryInterfaces) > 0, "SecondaryInterface"},
	} {
		if t.asked {
			return action.Unsupported(t.what)
		}
	}
	return nil
}

// setMetadata changes m as a request asks.
func setMetadata(m *cloud.MetadataOptions, in *wire.InstanceMetadataOptionsRequest) error {
	for _, f := range []struct {
		name     string
		in       *string
		to       *string
		yes, not string
	}{
		{"HttpTokens", in.HttpTokens, &m.Tokens, "required", "optional"},
		{"HttpEndpoint", in.HttpEndpoint, &m.Endpoint, "enabled", "disabled"},
		{"HttpProtocolIpv6", in.HttpProtocolIpv6, &m.IPv6, "enabled", "disabled"},
		{"InstanceMetadataTags", in.InstanceMetadataTags, &m.Tags, "enabled", "disabled"},
	} {
		switch v := query.Val(f.in); v {
		case "":
		case f.yes, f.not:
			*f.to = v
		default:
			return action.Invalid(f.name, v, "It is "+f.yes+" or "+f.not+".")
		}
	}
	if h := in.HttpPutResponseHopLimit; h != nil {
		if *h < 1 || *h > 64 {
			return cloud.Faultf("InvalidParameterValue",
				"Value (%d) for parameter HttpPutResponseHopLimit is invalid. It must be from 1 to 64.", *h)
		}
		m.HopLimit = *h
	}
	return nil
}
