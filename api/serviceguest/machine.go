package serviceguest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/hyper/attach"
	"eucad/hyper/control"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
)

// A Machine is what the store has of a durable guest. The rows that it lacks are zero.
type Machine struct {
	Instance        cloud.Instance
	Volume          cloud.Volume
	Interface, Peer cloud.Interface
	Public          netip.Addr
}

// Inspect reads a durable guest. Its volume may have outlived it, and is "" if it is not known yet.
func Inspect(ctx context.Context, rx store.Rx, id, volume string) (m Machine, err error) {
	if m.Instance, _, err = ec2.Instances.Find(ctx, rx, id); err != nil {
		return m, err
	}
	if len(m.Instance.Volumes) > 0 {
		volume = m.Instance.Volumes[0].VolumeID
	}
	if m.Volume, _, err = ec2.Volumes.Find(ctx, rx, volume); err != nil || len(m.Instance.Interfaces) < 2 {
		return m, err
	}
	var err1, err2 error
	m.Interface, _, err1 = ec2.Interfaces.Find(ctx, rx, m.Instance.Interfaces[0])
	m.Peer, _, err2 = ec2.Interfaces.Find(ctx, rx, m.Instance.Interfaces[1])
	addresses, err := ec2.AddressesOfInterface(ctx, rx, m.Interface.ID)
	if len(addresses) > 0 {
		m.Public = addresses[0].IP
	}
	return m, cmp.Or(err1, err2, err)
}

// Gone reports whether the guest has been terminated.
func (m *Machine) Gone() bool { return m.Instance.ID == "" || m.Instance.State == cloud.Terminated }

// PackVersion returns that of an installed pack, or the Fault of CheckPack. It is "" in a simulation.
func (k *Keeper) PackVersion(ctx context.Context, rx store.Rx, name string) (string, error) {
	if err := k.CheckPack(ctx, rx, name); err != nil {
		return "", err
	}
	packs, err := k.findPacks(ctx, rx, name)
	if err != nil {
		return "", err
	}
	return packs[0].Version, nil
}

// Outdated reports whether other packs than a guest's are installed. A new supervisor does not count.
func (k *Keeper) Outdated(ctx context.Context, rx store.Rx, m *Machine) (bool, error) {
	newest := cloud.Instance{Service: &cloud.ServiceGuest{Pack: m.Instance.Service.Pack}}
	if err := k.setSoftware(ctx, rx, &newest); cloud.FaultCode(err) == NoPack {
		return false, nil
	} else if err != nil {
		return false, err
	}
	packs := func(i *cloud.Instance) []cloud.ServiceDisk {
		return slices.DeleteFunc(slices.Clone(i.Service.Disks), isSupervisor)
	}
	return newest.KernelHash != m.Instance.KernelHash || !slices.Equal(packs(&newest), packs(&m.Instance)), nil
}

// Dial connects to a durable guest that runs, and configures it if it has just booted. The connection lasts until
// life ends, the guest restarts or migrates, or Dial is called again, also by another front end.
func (k *Keeper) Dial(life context.Context, id string) (*control.Client, error) {
	ctx, cancel := k.DB.Clock().WithTimeout(life, startTime)
	defer cancel()
	var m Machine
	var identity control.Identity
	err := k.DB.Read(ctx, func(rx store.Rx) (err error) {
		if m, err = Inspect(ctx, rx, id, ""); err != nil {
			return err
		}
		subnet, _, subnetErr := ec2.Subnets.Find(ctx, rx, m.Peer.SubnetID)
		ca, _, err := ec2.GuestCA(ctx, rx)
		if err = cmp.Or(subnetErr, err); err != nil || m.Instance.State != cloud.Running {
			return cmp.Or(err, attach.ErrNotRunning)
		}
		identity = control.Identity{Hostname: id, MAC: m.Interface.MAC, CA: string(authority.PEM(ca.Trusted()...)),
			Peer: &control.PeerLink{MAC: m.Peer.MAC, Address: netip.PrefixFrom(m.Peer.PrivateIP, subnet.CIDR.Bits()),
				Gateway: subnet.CIDR.Addr().Next(), Network: ec2.PeerNetwork}}
		return nil
	})
	if err != nil {
		return nil, err
	}
	conn, err := k.Attach(life, m.Instance, attach.Control)
	if err != nil {
		return nil, fmt.Errorf("connect to the service guest %s: %w", id, err)
	}
	client, err := control.DialDurable(ctx, conn)
	if err != nil {
		return nil, fmt.Errorf("connect to the service guest %s: %w", id, err)
	}
	if err := configure(ctx, client, identity); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// configure completes an identity, and sends it when the guest is ready.
func configure(ctx context.Context, c *control.Client, id control.Identity) error {
	id.Entropy = make([]byte, 64)
	rand.Read(id.Entropy)
	err := c.Ready(ctx)
	if err == nil {
		id.Time = time.Now()
		err = c.Configure(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("configure the service guest %s: %w", id.Hostname, err)
	}
	return nil
}

// Watch returns two channels of store.DB.Watch: for the progress of guests and snapshots, and for what they depend on.
func Watch(db *store.DB) (progress, surroundings <-chan struct{}) {
	return db.Watch(ec2.KindInstance, ec2.KindVolume, ec2.KindSnapshot),
		db.Watch(ec2.KindImage, kms.KindKey, store.KindAccount)
}

// Authority returns the CA that guests trust. Launch has created it.
func Authority(ctx context.Context, db *store.DB) (ca authority.State, err error) {
	err = db.Read(ctx, func(rx store.Rx) (err error) {
		ca, _, err = ec2.GuestCA(ctx, rx)
		return err
	})
	return ca, err
}

// SubnetsIn returns the subnets that exist in a zone, which is "" for any. It returns a Fault if there is none.
func SubnetsIn(ctx context.Context, rx store.Rx, ids []string, zone string) ([]string, error) {
	subnets, err := ec2.Subnets.Among(ctx, rx, ids)
	found := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return subnets[id] == nil || subnets[id].Zone != cmp.Or(zone, subnets[id].Zone)
	})
	if err == nil && len(found) == 0 {
		err = cloud.Faultf("InvalidSubnet", "None of the subnets %s exists in %s.", strings.Join(ids, ", "),
			cmp.Or(zone, "any zone"))
	}
	return found, err
}
