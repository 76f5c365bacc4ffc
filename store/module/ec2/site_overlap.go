package ec2

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A siteRange is a range that matters to routing at the site, with its owner in words.
type siteRange struct {
	cidr    netip.Prefix
	owner   string
	account string // of a VPC
}

func siteRanges(owner, account string, cidrs ...netip.Prefix) (all []siteRange) {
	for _, p := range cidrs {
		all = append(all, siteRange{p, owner, account})
	}
	return all
}

func rangesOfSite(n *cloud.SiteNetwork, cidrs ...netip.Prefix) []siteRange {
	return siteRanges("the site network "+n.Name, "", cidrs...)
}

// A siteOverlap is two ranges that must be disjoint, and are not.
type siteOverlap [2]siteRange

func overlapBetween(some, others []siteRange) *siteOverlap {
	for _, a := range some {
		for _, b := range others {
			if a.owner != b.owner && a.cidr.Overlaps(b.cidr) {
				return &siteOverlap{a, b}
			}
		}
	}
	return nil
}

// describe explains the overlap to an account, which learns nothing of other accounts' VPCs, or with "" to the
// operator.
func (o *siteOverlap) describe(account string) string {
	name := func(r siteRange) string {
		if account != "" && r.account != "" && r.account != account {
			return "a CIDR block of another account's VPC"
		}
		return fmt.Sprintf("%s of %s", r.cidr, r.owner)
	}
	return name(o[0]) + " overlaps " + name(o[1])
}

// findSiteOverlap returns a violation of the rules below, or nil. Each change that could cause one is made first and
// then checked here, so the order of operations does not matter.
//
// The site's routers have one table. So site networks must not overlap each other, although they may share a subnet.
// A VPC with a grant must overlap neither them nor what another VPC was granted. Its peers must not overlap its site
// networks, whose machines would otherwise pass for members of the peers' security groups.
func findSiteOverlap(ctx context.Context, rx store.Rx) (*siteOverlap, error) {
	sites, err := SiteNetworks.All(ctx, rx)
	if err != nil || len(sites) == 0 {
		return nil, err
	}
	var ranges, addresses, taken []siteRange
	bySite := map[string][]siteRange{}
	for _, n := range sites {
		bySite[n.ID] = rangesOfSite(&n, n.Ranges...)
		ranges = append(ranges, bySite[n.ID]...)
		addresses = append(addresses, rangesOfSite(&n, netip.PrefixFrom(n.Address.Addr(), 32))...)
		taken = slices.Concat(taken, bySite[n.ID], rangesOfSite(&n, n.Address.Masked()))
	}
	if o := cmp.Or(overlapBetween(ranges, ranges), overlapBetween(addresses, addresses)); o != nil {
		return o, nil
	}
	grants, err := SiteGrants.All(ctx, rx)
	for _, g := range grants {
		taken = append(taken, siteRanges("the VPC "+g.VpcID, g.AccountID, g.CIDRs...)...)
	}
	for _, g := range grants {
		own, peers, err := rangesWithPeers(ctx, rx, g.VpcID)
		if o := cmp.Or(overlapBetween(own, taken), overlapBetween(peers, bySite[g.SiteID])); o != nil || err != nil {
			return o, err
		}
	}
	return nil, err
}

// rangesWithPeers returns the IPv4 blocks of a VPC, and those of the VPCs that it is peered with.
func rangesWithPeers(ctx context.Context, rx store.Rx, vpc string) (own, peers []siteRange, err error) {
	v, _, err1 := Vpcs.Find(ctx, rx, vpc)
	peerings, err2 := PeeringsOfVpc(ctx, rx, vpc)
	for _, p := range peerings {
		if p.State != cloud.PeeringActive {
			continue
		}
		peer, _, err := Vpcs.Find(ctx, rx, p.Other(vpc).VpcID)
		if err != nil {
			return nil, nil, err
		}
		peers = append(peers, siteRanges("the peered VPC "+peer.ID, peer.AccountID, peer.IPv4Ranges()...)...)
	}
	return siteRanges("the VPC "+vpc, v.AccountID, v.IPv4Ranges()...), peers, cmp.Or(err1, err2)
}

// refuseSiteOverlap returns a Fault if the operator's change has caused an overlap.
func refuseSiteOverlap(ctx context.Context, tx store.Tx) error {
	o, err := findSiteOverlap(ctx, tx.Rx)
	if o != nil {
		return cloud.Faultf("InvalidParameterValue", "The range %s.", o.describe(""))
	}
	return err
}

// refuseVpcOverlap returns a Fault if an account's change has caused an overlap.
func refuseVpcOverlap(ctx context.Context, tx store.Tx, account string) error {
	o, err := findSiteOverlap(ctx, tx.Rx)
	if o != nil {
		return cloud.Faultf("InvalidVpc.Range", "The request conflicts with the routes of a local gateway: %s.",
			o.describe(account))
	}
	return err
}

// CheckSitesAgainst returns a Fault if a range of public addresses contains a local gateway's address or overlaps a
// granted block. It may lie within a site network's ranges, because gateways drop packets from and to it.
func CheckSitesAgainst(ctx context.Context, rx store.Rx, public netip.Prefix) error {
	sites, err1 := SiteNetworks.All(ctx, rx)
	grants, err2 := SiteGrants.All(ctx, rx)
	var all []siteRange
	for _, n := range sites {
		all = append(all, rangesOfSite(&n, netip.PrefixFrom(n.Address.Addr(), 32))...)
	}
	for _, g := range grants {
		all = append(all, siteRanges("the VPC "+g.VpcID+", which has a grant for a site network", "", g.CIDRs...)...)
	}
	if o := overlapBetween(siteRanges("public addresses", "", public), all); o != nil {
		return cloud.Faultf("InvalidParameterValue", "The range %s.", o.describe(""))
	}
	return cmp.Or(err1, err2)
}
