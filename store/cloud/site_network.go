package cloud

import (
	"net/netip"
	"slices"
	"strings"

	"eucad/store/base/lazy"
)

// A SiteNetwork is one of the operator's own networks, which VPCs reach without NAT. Tenants see it as a local gateway.
type SiteNetwork struct {
	ID        string // "lgw-…"
	Name      string
	Zone      string       // whose gateway head connects it
	Interface string       // of each head of that zone
	Address   netip.Prefix // the local gateway's own, with the length of the interface's subnet
	Router    netip.Addr   `json:",omitzero"` // the next hop to Ranges outside that subnet
	Ranges    []netip.Prefix
}

// A SiteGrant is the operator's permission to associate a VPC with a SiteNetwork.
type SiteGrant struct {
	ID        string
	AccountID string
	VpcID     string
	SiteID    string

	// CIDRs are the VPC's IPv4 blocks as the operator saw them. If later ones counted, a tenant could choose its source
	// addresses at the site.
	CIDRs []netip.Prefix
}

// A SiteAssociation is a tenant's use of a SiteGrant: EC2's association of a VPC with a local gateway's route table.
type SiteAssociation struct {
	ID        string // "lgw-vpc-assoc-…"
	AccountID string
	VpcID     string
	SiteID    string
}

// SitePartID returns the ID of a part that each local gateway has exactly once, such as its route table ("lgw-rtb").
func SitePartID(prefix, siteID string) string { return prefix + strings.TrimPrefix(siteID, "lgw") }

// maxSiteRanges keeps the gateway's filter short, which has one rule for each.
const maxSiteRanges = 50

var (
	siteName   = lazy.Regexp(`^[a-z0-9][a-z0-9-]{0,39}$`)
	deviceName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,14}$`)
)

// Check returns a Fault if the settings are invalid in themselves.
func (n *SiteNetwork) Check() error {
	invalid := func(format string, args ...any) error { return Faultf("InvalidParameterValue", format, args...) }
	subnet := n.Address.Masked()
	switch {
	case !siteName.MatchString(n.Name) || strings.HasPrefix(n.Name, "lgw-"):
		return invalid("The name %q must be 1 to 40 lowercase letters, digits and hyphens, and not start with lgw-.",
			Clip(n.Name))
	case !deviceName.MatchString(n.Interface):
		return invalid("%q is not the name of a network interface, such as eno2 or eno1.40.", Clip(n.Interface))
	case !isHostOf(subnet, n.Address.Addr()):
		return invalid("%s is not an IPv4 host address with its subnet's length, such as 192.168.40.2/24.", n.Address)
	case n.Router.IsValid() && (!isHostOf(subnet, n.Router) || n.Router == n.Address.Addr()):
		return invalid("The router %s must be another host in %s.", n.Router, subnet)
	case len(n.Ranges) == 0 || len(n.Ranges) > maxSiteRanges:
		return invalid("A site network needs 1 to %d ranges.", maxSiteRanges)
	}
	for i, p := range n.Ranges {
		switch earlier := slices.IndexFunc(n.Ranges[:i], p.Overlaps); {
		case !p.Addr().Is4():
			return invalid("The range %s is not IPv4.", p)
		case p != p.Masked():
			return invalid("The range %s has host bits set. Specify %s or %s/32.", p, p.Masked(), p.Addr())
		case earlier >= 0:
			return invalid("The ranges %s and %s overlap.", n.Ranges[earlier], p)
		case !n.Router.IsValid() && (p.Bits() < subnet.Bits() || !subnet.Overlaps(p)):
			return invalid("The range %s reaches beyond the subnet %s. Specify the router that leads to it.", p, subnet)
		}
	}
	return nil
}

// isHostOf reports whether a host in an IPv4 subnet can have the address. In a /31, both can (RFC 3021).
func isHostOf(subnet netip.Prefix, a netip.Addr) bool {
	return a.Is4() && subnet.Contains(a) && (subnet.Bits() == 31 || a != subnet.Addr() && subnet.Contains(a.Next()))
}

// IPv4Ranges returns the VPC's IPv4 CIDR blocks.
func (v *Vpc) IPv4Ranges() (all []netip.Prefix) {
	for _, r := range v.Ranges() {
		if r.CIDR.Addr().Is4() {
			all = append(all, r.CIDR)
		}
	}
	return all
}
