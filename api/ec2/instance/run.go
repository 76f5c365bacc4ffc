package instance

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/placement"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var runActions = action.Table[*Server]{
	"RunInstances": action.Repeat((*Server).newLaunch, (*Server).runInstances,
		(*launched).reservation, (*Server).runAgain),
}

// runInstances places instances and writes all their rows; control and the
// nodes do the rest.
func (s *Server) runInstances(ctx context.Context, tx store.Tx, l *launch) (*launched, error) {
	items, err := s.launch(ctx, tx, l)
	if l.spot == nil {
		s.DB.NoteRefusal(ctx, l.typ.Name, l.zone, err)
	}
	// Karpenter tests its permissions with a dry run of an arbitrary type, and launches nothing if that fails.
	code := cloud.FaultCode(err)
	if query.DryRun(ctx) && (code == "InsufficientInstanceCapacity" || code == "VcpuLimitExceeded") {
		return nil, cloud.ErrDryRun
	}
	return &launched{s, items}, err
}

// runAgain tells what an earlier request with the same token started, as it is
// now. When nothing of it is left the caller has to choose another token (EC2
// docs: "Error codes", IdempotentInstanceTerminated).
func (s *Server) runAgain(ctx context.Context, tx store.Tx, l *launch, reservation string) (*launched, error) {
	if authz.Restricted(ctx) { // its rights may have changed; that a resource has gone since is no reason to refuse
		if _, err := s.prepare(ctx, tx, l); IsDenial(err) || err != nil && cloud.FaultCode(err) == "" {
			return nil, err
		}
	}
	list, err := action.Reservation(ctx, tx.Rx, reservation)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(list, func(i cloud.Instance) bool { return i.State != cloud.Terminated }) {
		return nil, cloud.Faultf("IdempotentInstanceTerminated",
			"The client token '%s' was used for a launch (%s) whose instances are terminated.", l.token, reservation)
	}
	names := group.Names{}
	items := make([]*instanceItem, len(list))
	for n, i := range list {
		if items[n], err = s.readItem(ctx, tx.Rx, i, names, false); err != nil {
			return nil, err
		}
	}
	sortItems(items)
	return &launched{s, items}, nil
}

// OtherZone implements service.Zonal: with a zone or a subnet, a token counts in that zone alone.
func (l *launch) OtherZone(ctx context.Context, rx store.Rx, reservation string) (string, error) {
	zone := l.zone
	if id := l.nics[0].subnetID; id != "" {
		subnet, err := action.Get(ctx, rx, ec2.Subnets, id)
		if err != nil {
			return "", err
		}
		zone = subnet.Zone
	}
	first, err := action.Reservation(ctx, rx, reservation)
	if err != nil || len(first) == 0 || first[0].Zone == zone {
		return "", err
	}
	return zone, nil
}

// launched is a wire.RunInstancesOutput that is made when it is encoded: the
// transaction, which others wait for, is over then.
type launched struct {
	s     *Server
	items []*instanceItem // at least one
}

// reservation returns what a client token shall hold of a launch.
func (a *launched) reservation() (string, error) { return a.items[0].ReservationID, nil }

// AppendXML writes what a wire.RunInstancesOutput would.
func (a *launched) AppendXML(b []byte) []byte { return a.StreamXML(b, query.Keep) }

// StreamXML is AppendXML in pieces.
func (a *launched) StreamXML(b []byte, flush func([]byte) []byte) []byte {
	return a.output().StreamXML(b, flush)
}

// Wire implements query.Lazy.
func (a *launched) Wire() query.Output { return a.output() }

func (a *launched) output() *wire.RunInstancesOutput {
	first := a.items[0]
	out := &wire.RunInstancesOutput{OwnerId: &first.AccountID, ReservationId: &first.ReservationID}
	for _, it := range a.items {
		w := a.s.wireInstance(it)
		if it.State == cloud.Pending {
			beginning(&w)
		}
		out.Instances = append(out.Instances, w)
	}
	return out
}

// beginning shows an instance as EC2 answers its launch, when nothing of it is
// there yet (AWS CLI Command Reference: "run-instances", its examples).
func beginning(w *wire.Instance) {
	w.StateReason = &wire.StateReason{Code: new("pending"), Message: new("pending")}
	w.MetadataOptions.State = new("pending")
	for n := range w.BlockDeviceMappings {
		w.BlockDeviceMappings[n].Ebs.Status = new("attaching")
	}
	for n := range w.NetworkInterfaces {
		w.NetworkInterfaces[n].Attachment.Status = new("attaching")
	}
}

// lookUp finds what a launch names, and returns its disks.
func (s *Server) lookUp(ctx context.Context, tx store.Tx, l *launch) ([]volume.Disk, error) {
	f, err := s.find(ctx, tx, l)
	if err != nil {
		return nil, err
	}
	if err := l.useImage(f); err != nil {
		return nil, err
	}
	if p := l.placement; p != nil {
		if l.base.PlacementGroup, err = placement.Join(ctx, tx, tx.Rx, p.GroupId, p.GroupName,
			p.PartitionNumber); err != nil {
			return nil, err
		}
	}
	return l.planDisks(ctx, tx, f.disks)
}

// launch starts as many instances as fit, up to l.max.
func (s *Server) launch(ctx context.Context, tx store.Tx, l *launch) ([]*instanceItem, error) {
	disks, err := s.prepare(ctx, tx, l)
	if err != nil {
		return nil, err
	}
	if err := l.checkTagsAreUsed(); err != nil {
		return nil, err
	}
	f := l.found
	if err := s.findSlots(ctx, tx, l, f.subnets); err != nil {
		return nil, err
	}
	if err := l.bound(ctx, tx, disks); err != nil {
		return nil, err
	}
	if err := checkTenancy(ctx, tx, &l.base, l.spot != nil, f.subnets); err != nil {
		return nil, err
	}
	subnets, err := s.affordable(ctx, tx, l, f.subnets)
	if err != nil {
		return nil, err
	}
	sub, places, err := s.place(ctx, tx, l, disks, subnets)
	if err != nil {
		return nil, err
	}
	if places, err = s.admit(ctx, tx, places, l.min); err != nil {
		return nil, err
	}
	l.public = f.public[sub.Zone]
	names := maps.Clone(f.names)
	nics, err := l.planNICs(ctx, tx, sub, names)
	if err != nil {
		return nil, err
	}
	count, err := l.addressesFor(ctx, tx, nics, len(places))
	if err != nil {
		return nil, err
	}
	l.base.AccountID, l.base.ReservationID = action.Account(ctx), cloud.NewID("r")
	l.base.State = cloud.Pending
	l.base.Since = tx.Now()
	l.base.Launched = tx.Now()
	l.base.Created = tx.Now()
	l.base.StatusSince = tx.Now()
	l.base.VpcID = sub.VpcID
	l.base.SubnetID = nics[0].subnet.ID
	l.base.Zone = sub.Zone
	l.base.Boot = 1
	l.base.SetVolumeSlots()
	var items []*instanceItem
	for n, p := range places[:count] {
		it, err := s.addInstance(ctx, tx, l, int64(n), p, disks, nics, names)
		if cloud.FaultCode(err) == cloud.NoAddressLeft && n >= l.min {
			break
		}
		if err != nil {
			return nil, err
		}
		items = append(items, it)
	}
	return items, nil
}

// useImage takes over what the image and what else the request names say of its
// instances.
func (l *launch) useImage(f *found) error {
	m, b := &f.image, &l.base
	if err := l.typ.RunsOn(cloud.Xen); m.Paravirtual && err != nil {
		return err
	}
	if !l.typ.Runs(m.Arch) {
		return cloud.Faultf("InvalidParameterValue", "The architecture '%s' of the specified instance type does not match "+
			"the architecture '%s' of the specified AMI.", l.typ.Arch, m.Arch)
	}
	if err := l.useFirmware(f); err != nil {
		return err
	}
	b.ImageID = m.ID
	b.Arch = m.Arch
	b.RootDevice = m.RootDevice
	b.InstanceStore = m.InstanceStore
	b.ShutdownTerminates = b.ShutdownTerminates || m.InstanceStore // it can't be stopped
	if err := l.checkSpotImage(); err != nil {
		return err
	}
	b.UEFI, b.Paravirtual, b.NoCloud = m.UEFI, m.Paravirtual, m.NoCloud
	b.EnaSupport, b.SriovNetSupport = m.EnaSupport, m.SriovNetSupport
	b.KernelID = f.kernelID
	b.KernelHash = f.kernelHash
	b.RamdiskID = f.ramdiskID
	b.RamdiskHash = f.ramdiskHash
	b.PublicKey = f.publicKey
	if b.Hardware = m.Hardware; b.Hardware.Windows && strings.HasPrefix(b.PublicKey, "ssh-ed25519 ") {
		return cloud.Faultf("Unsupported", "ED25519 key pairs are not supported with Windows AMIs. Use an RSA key pair.")
	}
	b.Metadata = cloud.DefaultMetadataOptions
	if m.ImdsSupport == "v2.0" { // EC2 docs: "Configure the AMI" for IMDSv2
		b.Metadata.Tokens, b.Metadata.HopLimit = "required", 2
	}
	f.account.Metadata.Apply(&b.Metadata)
	if l.metadata != nil {
		if err := setMetadata(&b.Metadata, l.metadata); err != nil {
			return err
		}
	}
	if err := f.account.Metadata.Allow(b.Metadata); err != nil {
		return err
	}
	return action.CheckMetadataKeys(b.Metadata, l.tags["instance"])
}

// addressesFor returns for how many instances, up to n, the subnets have addresses.
func (l *launch) addressesFor(ctx context.Context, tx store.Tx, nics []nicPlan, n int) (int, error) {
	if n == 1 {
		return 1, nil // FreePrivateIP tells
	}
	want := map[string]int64{} // subnet → addresses of one instance in it
	for _, p := range nics {
		want[p.subnet.ID] += int64(1 + len(p.secondary) + p.more + 16*p.prefixes.IPv4)
	}
	for _, p := range nics {
		if p.subnet.IPv6Only() {
			continue
		}
		free, err := ec2.FreePrivateIPs(ctx, tx, p.subnet)
		if err != nil {
			return 0, err
		}
		each := want[p.subnet.ID]
		n = min(n, int(free/each))
		if n < l.min {
			return 0, cloud.Faultf("InsufficientFreeAddressesInSubnet",
				"Subnet '%s' (%s) has %d free addresses; %d more are needed for %d instances.",
				p.subnet.ID, p.subnet.CIDR, free, each*int64(l.min)-free, l.min)
		}
	}
	return n, nil
}
