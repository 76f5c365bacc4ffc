package ec2

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// SiteNetworks belong to the cloud. An account sees those for which it has a grant.
var SiteNetworks = store.NewTable(store.Noun{Kind: KindSiteNetwork},
	func(n *cloud.SiteNetwork) (id, account string) { return n.ID, "" })

// SiteGrants allow VPCs on site networks.
var SiteGrants = store.NewTable(store.Noun{Kind: KindSiteGrant},
	func(g *cloud.SiteGrant) (id, account string) { return g.ID, g.AccountID },
	// A column called vpc_id would keep the VPC from being deleted.
	column("granted_vpc", func(g *cloud.SiteGrant) any { return g.VpcID }))

// SiteAssociations connect VPCs to local gateways.
var SiteAssociations = store.NewTable(
	store.Noun{Kind: KindSiteAssociation, Prefixes: []string{"lgw-vpc-assoc"},
		Describe: "DescribeLocalGatewayRouteTableVpcAssociations", NotLimited: "each needs a grant from the operator"},
	func(a *cloud.SiteAssociation) (id, account string) { return a.ID, a.AccountID },
	column("vpc_id", func(a *cloud.SiteAssociation) any { return a.VpcID }))

var (
	siteGrantsOfVpc = SiteGrants.Where("granted_vpc = ?")
	siteGrant       = SiteGrants.Where("granted_vpc = ? AND body ->> 'SiteID' = ?")
	siteAssociation = SiteAssociations.Where("vpc_id = ? AND body ->> 'SiteID' = ?")
)

// SiteGrant returns a VPC's grant for a site network, and whether there is one.
func SiteGrant(ctx context.Context, rx store.Rx, vpc, site string) (cloud.SiteGrant, bool, error) {
	return SiteGrants.First(ctx, rx, siteGrant, vpc, site)
}

// SiteAssociation returns a VPC's association with a site network, and whether there is one.
func SiteAssociation(ctx context.Context, rx store.Rx, vpc, site string) (cloud.SiteAssociation, bool, error) {
	return SiteAssociations.First(ctx, rx, siteAssociation, vpc, site)
}

// usedSiteGrants returns the grants of a VPC that have an association, by the ID of that.
func usedSiteGrants(ctx context.Context, rx store.Rx, vpc string) (map[string]cloud.SiteGrant, error) {
	used := map[string]cloud.SiteGrant{}
	grants, err := SiteGrants.Query(ctx, rx, siteGrantsOfVpc, vpc)
	for _, g := range grants {
		a, ok, err := SiteAssociation(ctx, rx, vpc, g.SiteID)
		if err != nil {
			return nil, err
		}
		if ok {
			used[a.ID] = g
		}
	}
	return used, err
}

// PutSiteNetwork adds or changes a site network.
func PutSiteNetwork(ctx context.Context, tx store.Tx, n cloud.SiteNetwork) error {
	if err := n.Check(); err != nil {
		return err
	}
	if err := SiteNetworks.Put(ctx, tx, n); err != nil {
		return err
	}
	return refuseSiteOverlap(ctx, tx)
}

// GrantSite allows a VPC's present IPv4 blocks on a site network.
func GrantSite(ctx context.Context, tx store.Tx, site string, v cloud.Vpc) error {
	g, _, err := SiteGrant(ctx, tx.Rx, v.ID, site)
	if err != nil {
		return err
	}
	g = cloud.SiteGrant{ID: cmp.Or(g.ID, cloud.NewID("grant")), AccountID: v.AccountID, VpcID: v.ID, SiteID: site,
		CIDRs: v.IPv4Ranges()}
	if err := SiteGrants.Put(ctx, tx, g); err != nil {
		return err
	}
	return refuseSiteOverlap(ctx, tx)
}

// RevokeSite deletes a grant and its association. The VPC's routes to the gateway become black holes.
func RevokeSite(ctx context.Context, tx store.Tx, g cloud.SiteGrant) error {
	a, ok, err := SiteAssociation(ctx, tx.Rx, g.VpcID, g.SiteID)
	if ok {
		err = SiteAssociations.Delete(ctx, tx, a)
	}
	return errors.Join(err, SiteGrants.Delete(ctx, tx, g))
}

// AssociateSite connects a VPC to a site network for which it has a grant.
func AssociateSite(ctx context.Context, tx store.Tx, site string, v cloud.Vpc) (cloud.SiteAssociation, error) {
	_, granted, err1 := SiteGrant(ctx, tx.Rx, v.ID, site)
	a, exists, err2 := SiteAssociation(ctx, tx.Rx, v.ID, site)
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return a, err
	case !granted:
		return a, cloud.Faultf("OperationNotPermitted",
			"The VPC %s has no grant for the local gateway %s. Ask the operator of this cloud.", v.ID, site)
	case exists:
		return a, cloud.Faultf("Resource.AlreadyAssociated", "The VPC %s is already associated with %s by %s.", v.ID,
			site, a.ID)
	}
	a = cloud.SiteAssociation{ID: cloud.NewID("lgw-vpc-assoc"), AccountID: v.AccountID, VpcID: v.ID, SiteID: site}
	return a, SiteAssociations.Add(ctx, tx, a)
}

// revokeSitesOf deletes the grants of a VPC that is being deleted.
func revokeSitesOf(ctx context.Context, tx store.Tx, vpc string) error {
	grants, err := SiteGrants.Query(ctx, tx, siteGrantsOfVpc, vpc)
	for _, g := range grants {
		err = errors.Join(err, RevokeSite(ctx, tx, g))
	}
	return err
}

// revokeSiteCIDR removes a block that a VPC gives up from its grants.
func revokeSiteCIDR(ctx context.Context, tx store.Tx, vpc string, cidr netip.Prefix) error {
	grants, err := SiteGrants.Query(ctx, tx, siteGrantsOfVpc, vpc)
	for _, g := range grants {
		if i := slices.Index(g.CIDRs, cidr); i >= 0 {
			g.CIDRs = slices.Delete(g.CIDRs, i, i+1)
			err = errors.Join(err, SiteGrants.Put(ctx, tx, g))
		}
	}
	return err
}
