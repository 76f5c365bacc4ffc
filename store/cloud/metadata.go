package cloud

import (
	"net/netip"
	"slices"
	"time"
)

// Metadata is what an instance may learn of itself from the metadata service.
type Metadata struct {
	InstanceID     string
	AccountID      string
	ReservationID  string
	LaunchIndex    int64
	ImageID        string
	KernelID       string
	RamdiskID      string
	Type           string
	Arch           string
	Region         string
	Zone           string
	ZoneID         string
	Domain         string // of services: "amazonaws.com" on EC2, ours here
	Launched       time.Time
	Hostname       string // private DNS name
	PublicHostname string
	UserData       []byte // nil for none
	KeyName        string
	PublicKey      string // "" for none
	Mappings       []MetadataMapping
	Interfaces     []MetadataInterface // by device index; the first is primary
	Groups         []string            // names, of the primary interface
	Monitoring     bool                // detailed monitoring was asked for
	System         string              // what runs the guest, in EC2's words: "nitro" or "xen"; "" is not told
	Tags           []Tag
	Options        MetadataOptions
	Spot           *SpotMetadata `json:",omitempty"` // nil for other instances
	Hibernation    bool          `json:",omitempty"` // is configured
	TargetState    string        `json:",omitempty"` // see Instance

	// These are set in a VPC with AWSNames.
	GuestCA     string   `json:",omitempty"` // in PEM
	VolumeNames []string `json:",omitempty"` // "vol-0123456789abcdef0 sdf"

	Profile *ProfileAssociation `json:",omitempty"`
	Role    *InstanceRole       `json:"-"` // never in a plan: the node fetches it
	SSHKeys []ManagedKey        `json:"-"` // never in a plan: the front end pushes them
}

// A MetadataMapping is one line of block-device-mapping: "ami" → "sda1".
type MetadataMapping struct{ Name, Device string }

// A MetadataInterface is one folder of network/interfaces/macs.
type MetadataInterface struct {
	ID             string
	MAC            string
	DeviceIndex    int64
	PrivateIPs     []netip.Addr // the first is primary
	PublicIPs      []netip.Addr // of the private address at the same place; zero for none
	IPv6s          []netip.Addr
	Prefixes       []netip.Prefix `json:",omitempty"` // delegated, of both IP versions
	LinkLocal      netip.Addr     `json:",omitzero"`  // see Interface
	Hostname       string
	PublicHostname string
	SubnetID       string
	SubnetCIDR     netip.Prefix
	SubnetIPv6     netip.Prefix
	VpcID          string
	VpcCIDR        netip.Prefix
	VpcSecondary   []netip.Prefix `json:",omitempty"` // IPv4 ranges that were added to VpcCIDR
	VpcIPv6        []netip.Prefix
	GroupIDs       []string
	GroupNames     []string
}

// Sources returns the addresses that the guest may ask from. See PrefixAddrs for IPv6 prefixes.
func (n *MetadataInterface) Sources() []netip.Addr {
	out := slices.Concat(n.PrivateIPs, n.IPv6s, PrefixAddrs(n.Prefixes...))
	if n.LinkLocal.IsValid() {
		out = append(out, n.LinkLocal)
	}
	return out
}
