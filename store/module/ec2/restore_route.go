package ec2

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// gatewayPrefixes begin the IDs of the targets that lead out of a VPC. A route to an interface is not among them,
// because traffic would bypass a firewall appliance without it.
var gatewayPrefixes = []string{"eigw", "igw", "lgw", "nat", "pcx", "vpce"}

// mergeRouteTable drops the removed routes out of the VPC.
func mergeRouteTable(t, newest *cloud.RouteTable) {
	t.Routes = slices.DeleteFunc(t.Routes, func(r cloud.Route) bool {
		n := newest.Route(r.Dest, r.List.ListID())
		if n >= 0 {
			mergeListPeer(r.List, newest.Routes[n].List)
		}
		prefix, _, _ := strings.Cut(r.Target, "-")
		removed := n < 0 || newest.Routes[n].Target != r.Target
		return removed && slices.Contains(gatewayPrefixes, prefix)
	})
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
// If the backup lacks it, it is added with the routes that it has kept, because its others may need newer resources.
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
	mergeRouteTable(&t, newest)
	return t, true, RouteTables.Put(ctx, r.Tx, t)
}

// keepAddressesMoved takes Elastic IPs off the interfaces that they have left, and then repeats their moves. Two steps
// are needed, because addresses may have been swapped.
func keepAddressesMoved(ctx context.Context, r *store.Restoration) error {
	var moved []cloud.Address
	err := store.EachRestored(ctx, r, Addresses, func(a, newest *cloud.Address) error {
		if a.Auto || newest != nil && newest.InterfaceID == a.InterfaceID && newest.PrivateIP == a.PrivateIP {
			return nil
		}
		// A balancer or NAT gateway that returns cannot do without its address.
		if n, ok, err := Interfaces.Find(ctx, r, a.InterfaceID); !ok || n.Manager != "" {
			return err
		}
		if newest != nil {
			moved = append(moved, *newest)
		}
		a.Disassociate()
		return Addresses.Put(ctx, r.Tx, *a)
	})
	for _, a := range moved {
		if moveErr := repeatAssociation(ctx, r.Tx, a); !store.Damaged(moveErr) {
			err = cmp.Or(err, moveErr)
		}
	}
	return err
}

// repeatAssociation stores the newest version of an Elastic IP, if the backup has its private address.
func repeatAssociation(ctx context.Context, tx store.Tx, a cloud.Address) error {
	n, ok, err1 := Interfaces.Find(ctx, tx, a.InterfaceID)
	others, err2 := AddressesOfInterface(ctx, tx.Rx, a.InterfaceID)
	if err := cmp.Or(err1, err2); err != nil || !ok || n.Manager != "" || !slices.Contains(n.IPv4(), a.PrivateIP) {
		return err
	}
	if i := slices.IndexFunc(others, func(o cloud.Address) bool { return o.PrivateIP == a.PrivateIP }); i >= 0 {
		if !others[i].Auto { // the operator has brought it back
			return nil
		}
		if err := Addresses.Delete(ctx, tx, others[i]); err != nil {
			return err
		}
	}
	a.InstanceID = n.InstanceID
	return Addresses.Put(ctx, tx, a)
}
