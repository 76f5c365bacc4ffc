package serviceguest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Durable describes a guest with a volume. Its Spec needs a Network, and has no scratch disk.
type Durable struct {
	Spec
	Disk   Disk
	Public bool

	// Set is the same for guests that back each other up. When one moves, it avoids the others' nodes.
	Set string

	// Apart names guests whose zone, or at least whose node, it avoids if it can. It gets the packs of the first.
	Apart []string
}

// Launch adds a durable guest, and returns its ID. Its first interface is in the tenant's VPC, and its second in
// ec2.PeerNetwork. It keeps its packs until Restart upgrades them.
func (k *Keeper) Launch(ctx context.Context, tx store.Tx, d Durable) (id string, _ error) {
	tenant, _, err := store.Accounts.Find(ctx, tx, d.Tenant)
	if err != nil {
		return "", err
	}
	companion, err := ec2.EnsureCompanion(ctx, tx, &tenant, k.Zones())
	if err != nil {
		return "", err
	}
	i := newInstance(tx.Now(), cloud.NewID("i"), companion.ID, &d.Spec)
	i.Service.Durable, i.InstanceStore, i.ShutdownTerminates, i.NoAutoRecovery = true, false, false, false
	i.ReservationID = fmt.Sprintf("r-%.17s", fmt.Sprintf("%x", sha256.Sum256([]byte(d.Set)))) // which has an index
	others, err := ec2.Instances.Among(ctx, tx, d.Apart)
	if err != nil {
		return "", err
	}
	if len(d.Apart) > 0 && others[d.Apart[0]] != nil {
		keepPacks(&i, others[d.Apart[0]])
	}
	if err := k.refreshSoftware(ctx, tx.Rx, &i); err != nil {
		return "", err
	}
	nic, subnets, err := findNetwork(ctx, tx, &d.Spec, companion.ID)
	if err != nil {
		return "", err
	}
	if subnets, err = d.Disk.reachableFrom(ctx, tx.Rx, subnets); err != nil {
		return "", err
	}
	choice, subnet, err := k.place(ctx, tx, &d.Spec, subnets, others)
	if err != nil {
		return "", err
	}
	i.Node, i.Hypervisor = choice.Node, choice.On().Hypervisor()
	i.Zone, i.VpcID, i.SubnetID, nic.WantsPublic = subnet.Zone, subnet.VpcID, subnet.ID, d.Public
	if err := addInterface(ctx, tx, &i, subnet, &nic); err != nil {
		return "", err
	}
	if err := cmp.Or(addPeerInterface(ctx, tx, &i), addVolume(ctx, tx, &i, d.Disk)); err != nil {
		return "", err
	}
	if _, err := ec2.EnsureGuestCA(ctx, tx); err != nil {
		return "", err
	}
	return i.ID, cmp.Or(addInstance(ctx, tx, &i, &choice), ec2.GivePublic(ctx, tx, &nic, k.PublicRange))
}

func addPeerInterface(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	subnet, err := ec2.EnsurePeerSubnet(ctx, tx, i.AccountID, i.Zone)
	if err != nil {
		return err
	}
	group, err := ec2.GroupByName(ctx, tx.Rx, i.AccountID, subnet.VpcID, "default")
	if err != nil {
		return err
	}
	return addInterface(ctx, tx, i, subnet, &cloud.Interface{AccountID: i.AccountID, Groups: []string{group.ID}})
}

// keepPacks gives a guest the packs of another, which may no longer be installed.
func keepPacks(i, from *cloud.Instance) {
	i.KernelHash, i.RamdiskHash, i.Service.Disks = from.KernelHash, from.RamdiskHash, slices.Clone(from.Service.Disks)
}

// refreshSoftware gives a guest the current supervisor, and the installed packs if it has none.
func (k *Keeper) refreshSoftware(ctx context.Context, rx store.Rx, i *cloud.Instance) error {
	at := slices.IndexFunc(i.Service.Disks, isSupervisor)
	if at < 0 {
		return k.setSoftware(ctx, rx, i)
	}
	packs, err := k.findPacks(ctx, rx, cloud.SupervisorPack)
	if err == nil {
		i.Service.Disks[at].Hash = packs[0].Image.Hash
	}
	return err
}

func isSupervisor(d cloud.ServiceDisk) bool { return d.Serial == "supervisor" }

// Restart starts a stopped guest with a size. With upgrade, it gets the installed packs.
func (k *Keeper) Restart(ctx context.Context, tx store.Tx, m *Machine, size Size, upgrade bool) error {
	i := m.Instance
	i.Type, i.CPUs, i.MemoryMiB, i.Service = size.instanceType(), size.CPUs, size.MemoryMiB, new(*i.Service)
	i.Service.Disks = slices.Clone(i.Service.Disks)
	if upgrade {
		i.Service.Disks = nil
	}
	if err := k.refreshSoftware(ctx, tx.Rx, &i); err != nil {
		return err
	}
	choice, err := ec2.PlaceAgain(ctx, tx, &i, k.policy())
	if err != nil {
		return err
	}
	if _, err := ec2.Admit(ctx, tx, k.policy(), &choice); err != nil {
		return err
	}
	return cmp.Or(ec2.GivePublic(ctx, tx, &m.Interface, k.PublicRange), ec2.StartAgain(ctx, tx, &i, choice, ""))
}

// PowerOff stops a guest at once. Only operators see why.
func (m *Machine) PowerOff(ctx context.Context, tx store.Tx, why string) error {
	const code = "Server.ServiceStop"
	return ec2.StopInstance(ctx, tx, &m.Instance, true, &cloud.StateReason{Code: code, Message: code + ": " + why})
}

// Remove terminates a guest at once. Its volume goes to the Recycle Bin.
func (m *Machine) Remove(ctx context.Context, tx store.Tx, why string) error {
	switch {
	case m.Gone() && m.Volume.State == cloud.VolumeAvailable:
		return ec2.EndVolume(ctx, tx, m.Volume)
	case m.Gone() || m.Instance.Ending():
		return nil
	}
	return cmp.Or(ec2.KeepVolume(ctx, tx, &m.Instance, 0, false), ec2.Instances.Put(ctx, tx, m.Instance),
		ec2.EndServiceGuest(ctx, tx, m.Instance.ID, why))
}

// Update changes a guest's network and the resource that it serves, if they differ.
func (k *Keeper) Update(ctx context.Context, tx store.Tx, m *Machine, s Spec, public bool) error {
	if i := &m.Instance; i.Service.Resource != s.Resource {
		i.Service = new(*i.Service)
		i.Service.Resource = s.Resource
		if err := ec2.Instances.Put(ctx, tx, *i); err != nil {
			return err
		}
	}
	n := &m.Interface
	if !m.Differs(s, public) {
		return nil
	}
	if _, err := ec2.Groups.List(ctx, tx, s.Tenant, s.Network.Groups...); err != nil {
		return err
	}
	n.Groups, n.Manager = s.Network.Groups, s.Network.Manager
	if err := ec2.SetWantsPublic(ctx, tx, n, public); err != nil || m.Instance.State == cloud.Stopped {
		return err
	}
	return ec2.GivePublic(ctx, tx, n, k.PublicRange)
}

// Differs reports whether Update would change anything.
func (m *Machine) Differs(s Spec, public bool) bool {
	n := &m.Interface
	return m.Instance.Service.Resource != s.Resource || n.Manager != s.Network.Manager || n.WantsPublic != public ||
		!slices.Equal(n.Groups, s.Network.Groups)
}
