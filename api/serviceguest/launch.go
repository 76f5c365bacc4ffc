package serviceguest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// A Spec describes a guest.
type Spec struct {
	Tenant  string
	Service string // "lambda"
	Pack    string // besides the base; may be ""
	Size    Size

	Resource string // the ARN of what it serves; "" for a spare, until Guest.Assign

	Network Network // zero for the companion's VPC, which leads only outside

	// Extra marks a guest that its service can do without. It leaves a quarter of the tenant's quota to the others, or
	// one busy resource would starve the rest, also those that it waits for.
	Extra bool

	Node string // the only one that will do, even if it is cordoned; "" for any
}

// A Size is what a guest takes of its node.
type Size struct {
	CPUs, MemoryMiB int
	ScratchGiB      int64

	SharedCores bool // also on a node that dedicates cores, as the t families do
}

// instanceType returns one that says only whether cloud.SharesCores.
func (s Size) instanceType() string {
	if s.SharedCores {
		return "t3." + cloud.ServiceGuestType
	}
	return cloud.ServiceGuestType
}

// A Network puts a guest into its tenant's VPC, which shows only the interface.
type Network struct {
	Subnets     []string // it gets one of them
	Groups      []string
	Manager     string // the resource that the tenant knows
	Description string
}

// The codes of the Faults that say that a guest does not fit now.
const (
	OverQuota  = "VcpuLimitExceeded"
	NoCapacity = "InsufficientInstanceCapacity"
)

const scratchDevice = "/dev/sda1"

// launch writes the rows of a new guest, and fills in g. It preempts nothing, and takes no reserved capacity.
func (k *Keeper) launch(ctx context.Context, tx store.Tx, s *Spec, g *Guest) error {
	if err := tx.CheckAccountActive(ctx, s.Tenant); err != nil {
		return err
	}
	tenant, _, err := store.Accounts.Find(ctx, tx, s.Tenant)
	if err != nil {
		return err
	}
	if err := allow(&tenant.Limits, k.usedCPUs(s.Tenant, g), s); err != nil {
		return err
	}
	companion, err := ec2.EnsureCompanion(ctx, tx, &tenant, k.Zones())
	if err != nil {
		return err
	}
	ca, err := ec2.EnsureGuestCA(ctx, tx)
	if err != nil {
		return err
	}
	i := newInstance(tx.Now(), g.ID, companion.ID, s)
	if err := k.setSoftware(ctx, tx.Rx, &i); err != nil {
		return err
	}
	nic, subnets, err := findNetwork(ctx, tx, s, companion.ID)
	if err != nil {
		return err
	}
	choice, subnet, err := k.place(ctx, tx, s, subnets, nil)
	if err != nil {
		return err
	}
	i.Node, i.Hypervisor = choice.Node, choice.On().Hypervisor()
	i.Zone, i.VpcID, i.SubnetID = subnet.Zone, subnet.VpcID, subnet.ID
	if err := cmp.Or(addInterface(ctx, tx, &i, subnet, &nic), addScratch(ctx, tx, &i, s.Size.ScratchGiB)); err != nil {
		return err
	}
	if err := addInstance(ctx, tx, &i, &choice); err != nil {
		return err
	}
	vpc, _, err := ec2.Vpcs.Find(ctx, tx, i.VpcID)
	if err != nil {
		return err
	}
	g.AWSNames, g.node = vpc.AWSNames.On(), i.Node
	g.sessionEpoch, g.mac, g.trusted = tenant.SessionEpoch, nic.MAC, ca.Trusted()
	k.register(g) // the next launch must count it, even if they share a commit
	return nil
}

func addInstance(ctx context.Context, tx store.Tx, i *cloud.Instance, c *place.Choice) error {
	c.Explain()
	return ec2.AddInstance(ctx, tx, *i, cloud.Event{Kind: cloud.EventAccepted, At: tx.Now(), Boot: 1},
		cloud.Event{Kind: cloud.EventPlaced, At: tx.Now(), Boot: 1, Choice: &c.Choice})
}

func allow(limits *cloud.Limits, used int64, s *Spec) error {
	limit, more := limits.Of(cloud.QuotaServiceVCPUs), int64(s.Size.CPUs)
	err := limits.Allow(cloud.QuotaServiceVCPUs, used, more)
	if err == nil && s.Extra && used+more > limit-limit/4 {
		return cloud.Faultf(OverQuota, "The account's guests use %d of %d vCPUs, and the rest is kept for its other "+
			"resources. Ask the operator to raise the limit '%s'.", used, limit, cloud.QuotaServiceVCPUs)
	}
	return err
}

func newInstance(now time.Time, id, companion string, s *Spec) cloud.Instance {
	return cloud.Instance{ID: id, AccountID: companion, ReservationID: cloud.NewID("r"), State: cloud.Pending, Boot: 1,
		Since: now, Launched: now, Created: now, StatusSince: now,
		Type: s.Size.instanceType(), Arch: "x86_64", CPUs: s.Size.CPUs, MemoryMiB: s.Size.MemoryMiB,
		RootDevice: scratchDevice, InstanceStore: true, ShutdownTerminates: true, NoAutoRecovery: true, NoReservation: true,
		Service: &cloud.ServiceGuest{Tenant: s.Tenant, Service: s.Service, Pack: s.Pack, Resource: s.Resource}}
}

// findNetwork returns a new guest's interface, and the subnets that it may be in.
func findNetwork(ctx context.Context, tx store.Tx, s *Spec, companion string) (cloud.Interface, []cloud.Subnet, error) {
	if len(s.Network.Subnets) == 0 {
		return findCompanionNetwork(ctx, tx.Rx, companion)
	}
	nic := cloud.Interface{AccountID: s.Tenant, Groups: s.Network.Groups, Manager: s.Network.Manager,
		Description: s.Network.Description}
	for _, id := range nic.Groups {
		if _, err := ec2.Groups.Get(ctx, tx, s.Tenant, id); err != nil {
			return nic, nil, err
		}
	}
	var subnets []cloud.Subnet
	for _, id := range s.Network.Subnets {
		subnet, err := ec2.Subnets.Get(ctx, tx, s.Tenant, id)
		if err != nil {
			return nic, nil, err
		}
		subnets = append(subnets, subnet)
	}
	return nic, subnets, tx.Allow(ctx, s.Tenant, cloud.QuotaInterfaces, 1)
}

func findCompanionNetwork(ctx context.Context, rx store.Rx, companion string) (cloud.Interface, []cloud.Subnet, error) {
	vpc, err := ec2.DefaultVpc(ctx, rx, companion)
	if err != nil {
		return cloud.Interface{}, nil, err
	}
	group, groupErr := ec2.GroupByName(ctx, rx, companion, vpc.ID, "default")
	subnets, err := ec2.SubnetsOfVpc(ctx, rx, vpc.ID)
	return cloud.Interface{AccountID: companion, Groups: []string{group.ID}}, subnets, cmp.Or(groupErr, err)
}

func (k *Keeper) policy() place.Policy { return cmp.Or(k.Policy, place.DefaultPolicy) }

// place tries the subnets in random order, which spreads guests over the zones. The zones and nodes of other guests
// come last.
func (k *Keeper) place(
	ctx context.Context, tx store.Tx, s *Spec, subnets []cloud.Subnet, others map[string]*cloud.Instance,
) (place.Choice, cloud.Subnet, error) {
	fleet, err := ec2.Fleet(ctx, tx)
	if err != nil {
		return place.Choice{}, cloud.Subnet{}, err
	}
	var taken []cloud.Stray
	inZone := map[string]int{}
	for _, i := range others {
		taken = append(taken, cloud.Stray{Node: i.Node})
		inZone[i.Zone]++
	}
	subnets = slices.Clone(subnets)
	rand.Shuffle(len(subnets), func(a, b int) { subnets[a], subnets[b] = subnets[b], subnets[a] })
	slices.SortStableFunc(subnets, func(a, b cloud.Subnet) int { return inZone[a.Zone] - inZone[b.Zone] })
	if len(taken) > 0 {
		if c, subnet, err := k.placeOn(ctx, tx, s, subnets, fleet.Without(taken)); cloud.FaultCode(err) == "" {
			return c, subnet, err
		}
	}
	return k.placeOn(ctx, tx, s, subnets, fleet)
}

func (k *Keeper) placeOn(
	ctx context.Context, tx store.Tx, s *Spec, subnets []cloud.Subnet, fleet place.Fleet,
) (c place.Choice, _ cloud.Subnet, refusal error) {
	var err error
	policy := k.policy()
	if s.Node != "" {
		fleet, policy = fleet.Opened(s.Node), place.Target(s.Node)
	}
	need := needOf(tx.Rx, s)
	for _, subnet := range subnets {
		need.Zone = subnet.Zone
		if c, err = fleet.Place(policy, need); err == nil {
			_, err = ec2.FreePrivateIP(ctx, tx, subnet)
		}
		if err == nil {
			_, err = ec2.Admit(ctx, tx, policy, &c)
			return c, subnet, err
		}
		if refusal == nil || cloud.FaultCode(err) == NoCapacity { // which may pass
			refusal = err
		}
	}
	return c, cloud.Subnet{}, cmp.Or(refusal, error(cloud.Faultf(NoCapacity, "The cloud has no zone.")))
}

func addInterface(ctx context.Context, tx store.Tx, i *cloud.Instance, subnet cloud.Subnet, n *cloud.Interface) error {
	n.InstanceID, n.AttachmentID, n.Attached, n.DeleteOnTermination = i.ID, cloud.NewID("eni-attach"), tx.Now(), true
	n.DeviceIndex = int64(len(i.Interfaces))
	err := ec2.NewInterface(ctx, tx, subnet, n, 0, 0)
	i.Interfaces, i.PrivateIP = append(i.Interfaces, n.ID), cmp.Or(i.PrivateIP, n.PrivateIP)
	return err
}

func addScratch(ctx context.Context, tx store.Tx, i *cloud.Instance, sizeGiB int64) error {
	v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: i.AccountID, Type: cloud.InstanceStore, SizeGiB: sizeGiB,
		State: cloud.VolumeInUse, Zone: i.Zone, Pool: cloud.PoolNode, Node: i.Node, Created: tx.Now(),
		InstanceID: i.ID, Device: scratchDevice, Attached: tx.Now(), DeleteOnTermination: true}
	i.Volumes = []cloud.Mapping{{Device: v.Device, VolumeID: v.ID, Attached: v.Attached, DeleteOnTermination: true,
		Virtual: "ami"}}
	i.SetVolumeSlots()
	return ec2.AddVolume(ctx, tx, &v)
}

func (k *Keeper) register(g *Guest) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.guests[g.ID] = g
}

// usedCPUs counts a tenant's other guests. Those that are ending do not count, because a lost node keeps them for long.
func (k *Keeper) usedCPUs(tenant string, except *Guest) (n int64) {
	for _, g := range k.all() {
		if g.Tenant == tenant && g != except {
			n += int64(g.size.CPUs)
		}
	}
	return n
}
