package action

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// SiteNetworks returns those for which one of the caller's VPCs has a grant, by ID.
func SiteNetworks(ctx context.Context, rx store.Rx) ([]cloud.SiteNetwork, error) {
	grants, err := List(ctx, rx, ec2.SiteGrants)
	if err != nil || len(grants) == 0 {
		return nil, err
	}
	all, err := ec2.SiteNetworks.All(ctx, rx)
	return Keep(all, func(n cloud.SiteNetwork) bool {
		return slices.ContainsFunc(grants, func(g cloud.SiteGrant) bool { return g.SiteID == n.ID })
	}), err
}

// SiteNetwork returns one of SiteNetworks by the ID of its local gateway ("lgw") or route table ("lgw-rtb").
func SiteNetwork(ctx context.Context, rx store.Rx, prefix, id string) (none cloud.SiteNetwork, _ error) {
	if err := cloud.CheckID(prefix, id); err != nil {
		return none, err
	}
	all, err := SiteNetworks(ctx, rx)
	if err != nil {
		return none, err
	}
	for _, n := range all {
		if cloud.SitePartID(prefix, n.ID) == id {
			return n, nil
		}
	}
	return none, cloud.NotFound(id)
}
