package ec2

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// keepRoutes merges the routes of each changed table. A deleted table returns with only its local routes.
func keepRoutes(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, RouteTables, func(t, newest *cloud.RouteTable) error {
		return mergeRoutes(ctx, r.Tx, t, cmp.Or(newest, &cloud.RouteTable{}))
	})
}

// mergeRoutes stores t with the newest target for each of its destinations. A target that the backup lacks makes a
// blackhole. A newer destination is dropped, unless its traffic would then take a wider route, perhaps past a firewall.
func mergeRoutes(ctx context.Context, tx store.Tx, t, newest *cloud.RouteTable) error {
	saved := *t
	t.Routes = slices.DeleteFunc(slices.Clone(t.Routes), func(r cloud.Route) bool {
		local := r.Target == cloud.RouteLocal || r.Origin == "CreateRouteTable" // ReplaceRoute can change its target
		return !local || newest.Route(r.Dest, r.List.ListID()) >= 0
	})
	for _, route := range newest.Routes {
		diverts := route.Target != cloud.RouteLocal && hasWiderRoute(newest, route)
		if !diverts && saved.Route(route.Dest, route.List.ListID()) < 0 {
			continue
		}
		routes, err := restorableRoutes(ctx, tx.Rx, newest, route)
		if err != nil {
			return err
		}
		t.Routes = append(t.Routes, routes...)
	}
	return RouteTables.Put(ctx, tx, *t)
}

func destinations(r cloud.Route) []netip.Prefix {
	if r.List != nil {
		return r.List.Prefixes
	}
	return []netip.Prefix{r.Dest}
}

func hasWiderRoute(t *cloud.RouteTable, r cloud.Route) bool {
	for _, other := range t.Routes {
		for _, wide := range destinations(other) {
			covered := func(p netip.Prefix) bool { return wide.Bits() <= p.Bits() && wide.Overlaps(p) }
			if other.Target != r.Target && slices.ContainsFunc(destinations(r), covered) {
				return true
			}
		}
	}
	return false
}

// restorableRoutes adapts a route of the table newest to the backup's endpoints and prefix lists. A prefix that is not
// in the restored list gets a route of its own.
func restorableRoutes(
	ctx context.Context, rx store.Rx, newest *cloud.RouteTable, r cloud.Route,
) (routes []cloud.Route, err error) {
	if r.List == nil {
		return []cloud.Route{r}, nil
	}
	if strings.HasPrefix(r.Target, "vpce-") { // only its endpoint can remove such a route
		if _, ok, err := Endpoints.Find(ctx, rx, r.Target); !ok {
			return nil, err
		}
	}
	list, ok, err := PrefixLists.Find(ctx, rx, r.List.ID)
	restored := list.Peer()
	if ok {
		routes = append(routes, cloud.Route{List: restored, Target: r.Target, Origin: r.Origin})
	}
	for _, p := range r.List.Prefixes {
		if list.ID != cloud.S3Addresses && !slices.Contains(restored.Prefixes, p) && newest.Route(p, "") < 0 {
			routes = append(routes, cloud.Route{Dest: p, Target: r.Target, Origin: r.Origin})
		}
	}
	return routes, err
}

func mergeGateway(g, newest *cloud.Gateway) {
	if g.VpcID != newest.VpcID {
		g.VpcID = ""
	}
}

func keepNatGatewaysDeleted(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, NatGateways, func(g, newest *cloud.NatGateway) error {
		if g.Ended.IsZero() && (newest == nil || !newest.Ended.IsZero()) {
			return EndNatGateway(ctx, r.Tx, *g)
		}
		return nil
	})
}

// keepSubnetRouteTables keeps subnets with their newest route tables.
func keepSubnetRouteTables(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Subnets, func(s, newest *cloud.Subnet) error {
		if newest == nil || newest.RouteTableID == s.RouteTableID {
			return nil
		}
		if newest.RouteTableID != "" {
			if _, ok, err := successorTable(ctx, r, s.VpcID, s.RouteTableID, newest.RouteTableID); !ok || err != nil {
				return err
			}
		}
		s.RouteTableID, s.RouteAssociationID = newest.RouteTableID, newest.RouteAssociationID
		return Subnets.Put(ctx, r.Tx, *s)
	})
}

// keepMainRouteTables keeps VPCs with their newest main route tables.
func keepMainRouteTables(ctx context.Context, r *store.Restoration) error {
	for c := range store.ChangesOf(r, RouteTables) {
		if c.Newest == nil || !c.Newest.Main {
			continue
		}
		t, ok, err := successorTable(ctx, r, c.Newest.VpcID, "", c.ID)
		if ok && err == nil {
			_, err = SetMainRouteTable(ctx, r.Tx, t)
		}
		if err != nil && !store.Damaged(err) {
			return err
		}
	}
	return nil
}

// successorTable returns the route table id, which has taken the place of former, or of the main table if former is "".
// If the backup lacks it, it is added as if it were the newest version of former.
func successorTable(ctx context.Context, r *store.Restoration, vpc, former, id string) (cloud.RouteTable, bool, error) {
	t, exists, err1 := RouteTables.Find(ctx, r, id)
	all, err2 := RouteTablesOfVpc(ctx, r.Rx, vpc)
	n := slices.IndexFunc(all, func(t cloud.RouteTable) bool { return t.ID == former || former == "" && t.Main })
	newest := store.ChangeOf(r, RouteTables, id).Newest
	if err := cmp.Or(err1, err2); err != nil || exists || n < 0 || newest == nil {
		return t, exists, err
	}
	// The former table's own changes say nothing about its successor.
	routes := cmp.Or(store.ChangeOf(r, RouteTables, all[n].ID).Backup, &all[n]).Routes
	t = cloud.RouteTable{ID: id, AccountID: newest.AccountID, VpcID: vpc, Routes: routes}
	err := mergeRoutes(ctx, r.Tx, &t, newest)
	return t, true, err
}
