package route

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var siteRouteActions = action.Table[*Server]{
	"SearchLocalGatewayRoutes": action.Read((*Server).searchLocalGatewayRoutes),
}

// checkLocalGateway returns a Fault unless a VPC can have a route to the local gateway id. The destination may be wider
// than the site's ranges; the gateway drops the rest.
func checkLocalGateway(ctx context.Context, rx store.Rx, id, vpc string, to dest) error {
	n, err1 := action.SiteNetwork(ctx, rx, "lgw", id)
	_, associated, err2 := ec2.SiteAssociation(ctx, rx, vpc, n.ID)
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return err
	case !associated:
		return cloud.Faultf("InvalidParameterValue", "The VPC %s is not associated with the route table of the local "+
			"gateway %s. Call CreateLocalGatewayRouteTableVpcAssociation first.", vpc, id)
	case to.ipv6 || to.list == "" && !slices.ContainsFunc(n.Ranges, to.cidr.Overlaps):
		return cloud.Faultf("InvalidParameterValue", "The local gateway %s leads to %v, and not to %s.", id, n.Ranges, to)
	}
	return nil
}

// A siteRoute is a route of a local gateway: a static one to the site, or a propagated one to a subnet.
type siteRoute struct {
	dest         netip.Prefix
	kind, subnet string
}

// siteRoutes returns the routes to the site, and to the caller's subnets that it can reach.
func siteRoutes(ctx context.Context, rx store.Rx, n *cloud.SiteNetwork) (all []siteRoute, _ error) {
	for _, p := range n.Ranges {
		all = append(all, siteRoute{dest: p, kind: "static"})
	}
	associations, err := action.List(ctx, rx, ec2.SiteAssociations)
	for _, a := range associations {
		if a.SiteID != n.ID {
			continue
		}
		g, _, err1 := ec2.SiteGrant(ctx, rx, a.VpcID, n.ID)
		subnets, err2 := ec2.SubnetsOfVpc(ctx, rx, a.VpcID)
		if err := cmp.Or(err1, err2); err != nil {
			return nil, err
		}
		for _, s := range subnets {
			if slices.ContainsFunc(g.CIDRs, s.CIDR.Overlaps) {
				all = append(all, siteRoute{s.CIDR, "propagated", s.ID})
			}
		}
	}
	return all, err
}

func covers(outer, inner netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Overlaps(inner)
}

// siteRouteFilters returns the fields for a request. A route's values for a search are those of the request that it
// satisfies.
func siteRouteFilters(filters []wire.Filter) query.Fields[siteRoute] {
	search := func(match func(route, asked netip.Prefix) bool) func(siteRoute) []string {
		return func(r siteRoute) (values []string) {
			for _, f := range filters {
				for _, v := range f.Values {
					if asked, err := netip.ParsePrefix(v); err == nil && match(r.dest, asked.Masked()) {
						values = append(values, v)
					}
				}
			}
			return values
		}
	}
	return query.Fields[siteRoute]{
		"prefix-list-id":                    func(siteRoute) []string { return nil },
		"route-search.exact-match":          search(func(route, asked netip.Prefix) bool { return route == asked }),
		"route-search.longest-prefix-match": search(covers), // no two routes overlap
		"route-search.subnet-of-match":      search(func(route, asked netip.Prefix) bool { return covers(asked, route) }),
		"route-search.supernet-of-match":    search(covers),
		"state":                             func(siteRoute) []string { return action.One("active") },
		"type":                              func(r siteRoute) []string { return action.One(r.kind) },
	}
}

func (s *Server) searchLocalGatewayRoutes(
	ctx context.Context, rx store.Rx, in *wire.SearchLocalGatewayRoutesInput,
) (*wire.SearchLocalGatewayRoutesOutput, error) {
	n, err1 := action.SiteNetwork(ctx, rx, "lgw-rtb", *in.LocalGatewayRouteTableId)
	match, err2 := query.Compile(wire.Filters(in.Filters), siteRouteFilters(in.Filters), nil)
	all, err3 := siteRoutes(ctx, rx, &n)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return nil, err
	}
	key := func(r siteRoute) string { return r.dest.String() }
	slices.SortFunc(all, func(a, b siteRoute) int { return cmp.Compare(key(a), key(b)) })
	page, next, err := query.Page(ctx, action.Keep(all, match), key, in.MaxResults, in.NextToken, query.Thousand)
	g, out := s.localGatewayOf(ctx, n), &wire.SearchLocalGatewayRoutesOutput{NextToken: next}
	for _, r := range page {
		w := wire.LocalGatewayRoute{DestinationCidrBlock: new(key(r)), Type: &r.kind, State: new("active"),
			LocalGatewayRouteTableId: &g.table, LocalGatewayRouteTableArn: &g.tableARN, OwnerId: &g.owner,
			SubnetId: action.Opt(r.subnet)}
		if r.subnet == "" {
			w.LocalGatewayVirtualInterfaceGroupId = &g.group
		}
		out.Routes = append(out.Routes, w)
	}
	return out, err
}
