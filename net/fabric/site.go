package fabric

import "net/netip"

// A Site is a network of the operator's that this host connects to VPCs without NAT.
//
// One host at a time is its gateway and has its Address, to which the site routes the VPCs' blocks. Like a public
// address, that is subject to Config.Gated. Config.Hosts and Config.PublicRanges are never reached through it.
type Site struct {
	ID        string // "lgw-…"
	Name      string
	Interface string       // of the host
	Address   netip.Prefix // with the length of the interface's subnet
	Router    netip.Addr   `json:",omitzero"` // the next hop to Ranges outside that subnet
	Ranges    []netip.Prefix

	Standby bool `json:",omitempty"` // another host is the gateway; this one only checks that it could take over
}

// A SiteLink connects some of a VPC's blocks to a Site.
type SiteLink struct {
	Site  string
	CIDRs []netip.Prefix
}
