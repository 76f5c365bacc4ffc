package cloud

import (
	"net/netip"
	"slices"
	"strings"
	"time"
)

// An Interface is a network interface (ENI).
type Interface struct {
	ID                string
	AccountID         string
	VpcID             string
	SubnetID          string
	Zone              string
	Description       string       `json:",omitempty"`
	MAC               string       // lower case, colons
	PrivateIP         netip.Addr   // the zero Addr in an IPv6-only subnet
	Secondary         []netip.Addr `json:",omitempty"`
	IPv6              []netip.Addr `json:",omitempty"`
	PrimaryIPv6       bool         `json:",omitempty"` // the first of IPv6 is the primary one, and stays
	Groups            []string     // security group ids
	NoSourceDestCheck bool         `json:",omitempty"`
	Manager           string       `json:",omitempty"` // the gateway, endpoint, balancer or service guest that owns it

	Prefixes   []netip.Prefix `json:",omitempty"` // delegated to it: /28 of IPv4, /80 of IPv6
	LinkLocal  netip.Addr     `json:",omitzero"`  // of LinkLocalRange, in place of PrivateIP
	PrivateDNS PrivateDNS     `json:",omitzero"`  // of its instance; counts only while it IsPrimary
	Endpoint   *EndpointDNS   `json:",omitempty"` // set if it belongs to an interface endpoint
	Balancer   BalancerPort   `json:",omitzero"`  // set if it is a node of a load balancer

	InstanceID          string `json:",omitempty"`
	DeviceIndex         int64
	AttachmentID        string `json:",omitempty"`
	Attached            time.Time
	DeleteOnTermination bool
	WantsPublic         bool `json:",omitempty"` // gets a public address from the pool whenever its instance runs

	Detached *Detachment `json:",omitempty"` // its last attachment, if that was ended by DetachNetworkInterface
}

// A BalancerPort puts an interface on a host without an instance.
type BalancerPort struct {
	Kind string // "application", "network" or "classic"
	Host string `json:",omitempty"` // "" until it is placed

	Internal bool `json:",omitempty"` // the internet gateway does not lead to its IPv6 address
}

// OfBalancer reports whether the interface is a node of a load balancer.
func (n *Interface) OfBalancer() bool { return n.Balancer.Kind != "" }

// A Detachment is an attachment that has ended.
type Detachment struct {
	AttachmentID string
	InstanceID   string
	DeviceIndex  int64
	At           time.Time
}

// detachmentShown is how long an attachment can be found after it has ended. Terraform polls it by
// id for the status "detached", and waits for minutes if it finds nothing.
const detachmentShown = time.Minute

// RecentDetachment returns the attachment that has just ended, or nil.
func (n *Interface) RecentDetachment(now time.Time) *Detachment {
	if n.InstanceID != "" || n.Detached == nil || now.Sub(n.Detached.At) >= detachmentShown {
		return nil
	}
	return n.Detached
}

// SetPrimaryIPv6 makes the first IPv6 address the primary one, which it stays.
func (n *Interface) SetPrimaryIPv6(on bool) error {
	switch {
	case on && len(n.IPv6) == 0:
		return Faultf("InvalidParameterValue", "The interface has no IPv6 address to make primary.")
	case !on && n.PrimaryIPv6:
		return Faultf("InvalidParameterValue", "The primary IPv6 address %s of the interface %s cannot be disabled.",
			n.IPv6[0], n.ID)
	}
	n.PrimaryIPv6 = on
	return nil
}

// Addrs returns all addresses of the interface that others in its VPC reach it by, the
// primary private one first.
func (n *Interface) Addrs() []netip.Addr {
	return append(n.IPv4(), n.IPv6...)
}

// IPv4 returns the private IPv4 addresses of the interface, the primary one first.
func (n *Interface) IPv4() []netip.Addr {
	if n.IPv6Only() {
		return nil
	}
	return slices.Concat([]netip.Addr{n.PrivateIP}, n.Secondary)
}

// IPv6Only reports whether the interface is in a subnet without IPv4.
func (n *Interface) IPv6Only() bool { return !n.PrivateIP.IsValid() }

// IsPrimary reports whether the interface is the first one of an instance.
func (n *Interface) IsPrimary() bool { return n.InstanceID != "" && n.DeviceIndex == 0 }

// LinkLocalRange has the IPv4 addresses of interfaces in IPv6-only subnets. As on EC2, a guest uses
// that address only for metadata, DNS and time, so that images which expect those on IPv4 still boot.
// The services themselves are in the upper half of 169.254.0.0/16.
var LinkLocalRange = netip.MustParsePrefix("169.254.0.0/17")

// MaxPrivateIPs is how many private addresses an interface has at most, and how many IPv6
// ones: EC2's most, for its largest types.
const MaxPrivateIPs = 50

// MAC returns the MAC address of an interface: locally administered, made of the id,
// so that it is known wherever the id is; of its end, for ids that were made together
// begin alike.
func MAC(eni string) string {
	hex := "0000000000" + strings.TrimPrefix(eni, "eni-")
	hex = hex[len(hex)-10:]
	return "02:" + hex[0:2] + ":" + hex[2:4] + ":" + hex[4:6] + ":" + hex[6:8] + ":" + hex[8:10]
}

// An Address is a public IPv4 address in somebody's hands: an Elastic IP, or
// (Auto) one that an instance got from the pool and gives back when it stops.
type Address struct {
	ID            string // "eipalloc-…"
	AccountID     string
	IP            netip.Addr
	Auto          bool   `json:",omitempty"`
	Zone          string `json:",omitempty"` // of whose own public range it is; "": of the cloud's
	AssociationID string `json:",omitempty"`
	InterfaceID   string `json:",omitempty"`
	InstanceID    string `json:",omitempty"`
	PrivateIP     netip.Addr
	Unnamed       bool `json:",omitempty"` // the VPC that it leads into gives it no name; the store sees to it
}

// DNSName returns the public DNS name of the address, "" for none.
func (a *Address) DNSName(region, domain string) string {
	if a.Unnamed {
		return ""
	}
	return PublicName(a.IP, region, domain)
}

// NewAutoAddress returns the address ip of r that n gets for as long as its instance runs.
func NewAutoAddress(n *Interface, r PublicRange, ip netip.Addr) Address {
	return Address{
		ID:            NewID("eipalloc"),
		AccountID:     n.AccountID,
		IP:            ip,
		Auto:          true,
		Zone:          r.Zone,
		AssociationID: NewID("eipassoc"),
		InterfaceID:   n.ID,
		InstanceID:    n.InstanceID,
		PrivateIP:     n.PrivateIP,
	}
}

// Disassociate makes a lead nowhere.
func (a *Address) Disassociate() {
	a.AssociationID = ""
	a.InterfaceID = ""
	a.InstanceID = ""
	a.PrivateIP = netip.Addr{}
}
