package ec2

import (
	"context"
	"database/sql"
	"errors"
	"net/netip"

	"eucad/store"
	"eucad/store/cloud"
)

// Addresses are the public IPv4 addresses that somebody has. To Get and named
// to List are Elastic IPs only; one that an instance got by itself has no id
// that its owner knows.
var Addresses = store.BuildTable(
	store.Noun{Kind: KindAddress, Prefixes: []string{"eipalloc"}, Describe: "DescribeAddresses",
		Uses:        []store.Use{{Kind: "'" + cloud.QuotaAddresses + "'", N: "row.elastic"}},
		NotForHosts: "the interface that it leads to counts as changed"},
	func(a *cloud.Address) (id, account string) { return a.ID, a.AccountID },
	column("ip", func(a *cloud.Address) any { return a.IP.String() }),
	column("elastic", func(a *cloud.Address) any { return !a.Auto }),
	column("association_id", func(a *cloud.Address) any { return a.AssociationID }),
	column("interface_id", func(a *cloud.Address) any { return a.InterfaceID }),
	column("instance_id", func(a *cloud.Address) any { return a.InstanceID }),
).SeenBy(func(a *cloud.Address, account string) bool { return a.AccountID == account && !a.Auto }).
	Metered(addressHolds).BeforeWriting(leadAddress).AfterWriting(claimPublic).Table()

// leadAddress marks the interfaces that a led to and leads to as changed, and notes whether it has a
// name there.
func leadAddress(ctx context.Context, tx store.Tx, w store.Writing, a *cloud.Address) error {
	var was string
	if w != store.Adding {
		err := tx.Row(ctx, `SELECT interface_id FROM address WHERE id = ?`, a.ID).Scan(&was)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
	}
	if was != "" {
		tx.Touch(a.AccountID, KindInterface, was)
	}
	if w != store.Deleting && a.InterfaceID != "" && a.InterfaceID != was {
		tx.Touch(a.AccountID, KindInterface, a.InterfaceID)
	}
	if a.Unnamed = false; w == store.Deleting || a.InterfaceID == "" {
		return nil
	}
	err := tx.Row(ctx, namelessVpc, a.InterfaceID).Scan(&a.Unnamed)
	if errors.Is(err, sql.ErrNoRows) { // it is damaged
		return nil
	}
	return err
}

// namelessVpc asks whether the VPC of an interface gives public addresses no names.
const namelessVpc = `SELECT COALESCE(v.body -> 'DNSHostnames', '') = 'false'
  FROM interface n JOIN vpc v ON v.id = n.vpc_id WHERE n.id = ? AND json_valid(v.body)`

var (
	addressByIP          = Addresses.Where("ip = ? AND account_id = ?")
	addressByAssociation = "SELECT body FROM address WHERE association_id = ? AND association_id <> '' AND account_id = ?"
	addressesOfInterface = "SELECT body FROM address WHERE interface_id = ? AND interface_id <> '' ORDER BY id"

	addressesOfInterfaces = Addresses.Where("interface_id <> '' AND interface_id " + store.InList)
)

// AddressByIP returns the address ip of account, and whether it has it.
func AddressByIP(ctx context.Context, r store.Reader, account string, ip netip.Addr) (cloud.Address, bool, error) {
	return Addresses.First(ctx, r, addressByIP, ip.String(), account)
}

// AddressByAssociation returns the address of account with this association id, and whether there is one.
func AddressByAssociation(ctx context.Context, r store.Reader, account, id string) (cloud.Address, bool, error) {
	return Addresses.First(ctx, r, addressByAssociation, id, account)
}

// AddressesOfInterface returns the public addresses that lead to an interface.
func AddressesOfInterface(ctx context.Context, rx store.Rx, id string) ([]cloud.Address, error) {
	if all, ok := preloadedChildren(Addresses, rx, KindInterface, id); ok {
		return all, nil
	}
	return Addresses.Query(ctx, rx, addressesOfInterface, id)
}

// AddressesOfInterfaces returns what AddressesOfInterface does of many, by interface id.
func AddressesOfInterfaces(ctx context.Context, rx store.Rx, ids []string) (map[string][]cloud.Address, error) {
	all, err := Addresses.Query(ctx, rx, addressesOfInterfaces, store.List(ids))
	out := map[string][]cloud.Address{}
	for _, a := range all {
		out[a.InterfaceID] = append(out[a.InterfaceID], a)
	}
	return out, err
}

// FreePublicIP returns an address of r that nobody has, or InsufficientAddressCapacity.
func FreePublicIP(ctx context.Context, tx store.Tx, r cloud.PublicRange) (netip.Addr, error) {
	if !r.Prefix.IsValid() {
		return netip.Addr{}, cloud.Faultf(cloud.NoAddressLeft, "This cloud has no pool of public addresses.")
	}
	o, err := publicPool(ctx, tx, r.Prefix)
	if err != nil {
		return netip.Addr{}, err
	}
	ip := o.pick()
	if !ip.IsValid() {
		err = cloud.Faultf(cloud.NoAddressLeft,
			"The public address pool %s is exhausted. Release an address, or ask the operator for a larger range.", r)
	}
	return ip, err
}

// Recover returns ip when it is free and account was the last to have it as an
// Elastic IP: others' names may lead there still (EC2 API Reference:
// "AllocateAddress", Address).
func Recover(ctx context.Context, tx store.Tx, account string, ip netip.Addr) (netip.Addr, error) {
	_, taken, err := FindAddress(ctx, tx.Rx, ip)
	if err != nil {
		return ip, err
	}
	last, err := tx.Column(ctx, `SELECT account_id FROM released_address WHERE ip = ?`, ip.String())
	if err == nil && (taken || len(last) == 0 || last[0] != account) {
		err = cloud.Faultf(cloud.NoAddress, "Address '%s' is not available: you can recover only an Elastic IP that this "+
			"account released and that has not been allocated since. Omit the address to allocate a new one.", ip)
	}
	return ip, err
}

// GivePublic gives an interface that wants a public address, and has none, one
// of its zone's range or of the cloud's.
func GivePublic(ctx context.Context, tx store.Tx, n *cloud.Interface, ofCloud netip.Prefix) error {
	if !n.WantsPublic {
		return nil
	}
	have, err := AddressesOfInterface(ctx, tx.Rx, n.ID)
	if err != nil || len(have) > 0 {
		return err
	}
	r, err := PublicRange(ctx, tx.Rx, n.Zone, ofCloud)
	if err != nil {
		return err
	}
	ip, err := FreePublicIP(ctx, tx, r)
	if err != nil {
		return err
	}
	return Addresses.Add(ctx, tx, cloud.NewAutoAddress(n, r, ip))
}

// SetWantsPublic stores whether an interface gets a public address by itself, and takes back an unwanted one.
func SetWantsPublic(ctx context.Context, tx store.Tx, n *cloud.Interface, wants bool) error {
	n.WantsPublic = wants
	if err := Interfaces.Put(ctx, tx, *n); err != nil || wants {
		return err
	}
	return giveBackPublic(ctx, tx, n.ID)
}

// giveBackPublic gives back the public addresses that an interface got by
// itself. Elastic IPs stay.
func giveBackPublic(ctx context.Context, tx store.Tx, eni string) error {
	all, err := AddressesOfInterface(ctx, tx.Rx, eni)
	if err != nil {
		return err
	}
	for _, a := range all {
		if !a.Auto {
			continue
		}
		if err := Addresses.Delete(ctx, tx, a); err != nil {
			return err
		}
	}
	return nil
}

// Associate makes an Elastic IP lead to the private address ip of n. What led
// there goes: another Elastic IP leads nowhere then, any other address goes back.
// With stay an Elastic IP is taken from nobody, neither a nor the other.
func Associate(
	ctx context.Context, tx store.Tx, a *cloud.Address, n *cloud.Interface, ip netip.Addr, stay bool, ofCloud netip.Prefix,
) error {
	if a.AssociationID != "" && stay {
		return alreadyAssociated(a.ID, a.AssociationID)
	}
	have, err := AddressesOfInterface(ctx, tx.Rx, n.ID)
	if err != nil {
		return err
	}
	for _, other := range have {
		switch {
		case other.PrivateIP != ip || other.ID == a.ID:
			continue
		case other.Auto:
			err = Addresses.Delete(ctx, tx, other)
		case stay:
			err = alreadyAssociated(n.ID, other.AssociationID)
		default:
			other.Disassociate()
			err = Addresses.Put(ctx, tx, other)
		}
		if err != nil {
			return err
		}
	}
	if a.AssociationID != "" { // after the others, for its old interface may get the address that went back
		if err := Disassociate(ctx, tx, *a, ofCloud); err != nil {
			return err
		}
	}
	a.AssociationID = cloud.NewID("eipassoc")
	a.InterfaceID = n.ID
	a.InstanceID = n.InstanceID
	a.PrivateIP = ip
	return Addresses.Put(ctx, tx, *a)
}

func alreadyAssociated(resource, association string) error {
	return cloud.Faultf("Resource.AlreadyAssociated", "resource %s is already associated with associate-id %s",
		resource, association)
}

// Disassociate takes an Elastic IP off its interface. One that wants a public
// address, and whose instance runs, gets another, as on EC2; when there is none
// it does without.
func Disassociate(ctx context.Context, tx store.Tx, a cloud.Address, ofCloud netip.Prefix) error {
	was := a
	a.Disassociate()
	if err := Addresses.Put(ctx, tx, a); err != nil {
		return err
	}
	n, ok, err := Interfaces.Find(ctx, tx, was.InterfaceID)
	if err != nil || !ok || n.InstanceID == "" || was.PrivateIP != n.PrivateIP {
		return err
	}
	i, ok, err := Instances.Find(ctx, tx, n.InstanceID)
	if err != nil || !ok || i.State != cloud.Pending && i.State != cloud.Running {
		return err
	}
	err = GivePublic(ctx, tx, &n, ofCloud)
	if cloud.FaultCode(err) == cloud.NoAddressLeft {
		return nil
	}
	return err
}

var addressesOfVpc = Addresses.Where(
	"interface_id <> '' AND interface_id IN (SELECT interface_id FROM private_address WHERE vpc_id = ?)",
)

// AddressesOfVpc returns the public addresses that lead to interfaces in vpc.
func AddressesOfVpc(ctx context.Context, rx store.Rx, vpc string) ([]cloud.Address, error) {
	return Addresses.Query(ctx, rx, addressesOfVpc, vpc)
}

// AddressesOfZone returns the public addresses of a zone's own range that are
// in somebody's hands, and all others that lead to an interface in the zone. It
// reads every address of the cloud.
func AddressesOfZone(ctx context.Context, rx store.Rx, zone string) ([]cloud.Address, error) {
	all, err := Addresses.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	var out []cloud.Address
	for _, a := range all {
		here := a.Zone == zone
		if !here && a.InterfaceID != "" {
			n, _, err := Interfaces.Find(ctx, rx, a.InterfaceID)
			if err != nil {
				return nil, err
			}
			here = aliases.Cluster(n.Zone) == zone
		}
		if here {
			out = append(out, a)
		}
	}
	return out, nil
}

var addressByIPAlone = Addresses.Where("ip = ?")

// FindAddress returns the public address ip, whoever has it, and whether anybody does.
func FindAddress(ctx context.Context, rx store.Rx, ip netip.Addr) (cloud.Address, bool, error) {
	return Addresses.First(ctx, rx, addressByIPAlone, ip.String())
}
