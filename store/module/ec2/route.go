package ec2

import (
	"context"
	"errors"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
)

// Gateways are internet gateways.
var Gateways = store.NewTable(
	store.Noun{Kind: KindGateway, Prefixes: []string{"igw"}, Describe: "DescribeInternetGateways",
		Uses: []store.Use{takesOne(cloud.QuotaGateways)}},
	func(g *cloud.Gateway) (id, account string) { return g.ID, g.AccountID },
	column("vpc_id", func(g *cloud.Gateway) any { return g.VpcID }))

// The second test lets SQLite use the partial index.
var gatewayOfVpc = Gateways.Where("vpc_id = ? AND vpc_id <> ''")

// GatewayOfVpc returns the internet gateway of a VPC, and whether it has one.
func GatewayOfVpc(ctx context.Context, rx store.Rx, vpc string) (cloud.Gateway, bool, error) {
	return Gateways.First(ctx, rx, gatewayOfVpc, vpc)
}

// AttachGateway gives a VPC an internet gateway, if it has none and the gateway is free.
func AttachGateway(ctx context.Context, tx store.Tx, g cloud.Gateway, v cloud.Vpc) error {
	if g.VpcID != "" {
		return cloud.Faultf("Resource.AlreadyAssociated", "resource %s is already attached to network %s", g.ID, g.VpcID)
	}
	have, ok, err := GatewayOfVpc(ctx, tx.Rx, v.ID)
	if err != nil {
		return err
	}
	if ok {
		return cloud.Faultf("InvalidParameterValue", "Network %s already has an internet gateway attached: %s", v.ID, have.ID)
	}
	g.VpcID = v.ID
	return Gateways.Put(ctx, tx, g)
}

// DetachGateway takes the internet gateway of a VPC away, DependencyViolation when
// public addresses lead into it.
func DetachGateway(ctx context.Context, tx store.Tx, g cloud.Gateway, vpc string) error {
	if g.VpcID != vpc || vpc == "" {
		return cloud.Faultf("Gateway.NotAttached", "resource %s is not attached to network %s", g.ID, cloud.Clip(vpc))
	}
	as, err := AddressesOfVpc(ctx, tx.Rx, vpc)
	if err != nil {
		return err
	}
	if len(as) > 0 {
		return cloud.Faultf("DependencyViolation", "Network %s has some mapped public address(es), such as %s. Please unmap "+
			"those before detaching the gateway.", vpc, as[0].IP)
	}
	g.VpcID = ""
	return Gateways.Put(ctx, tx, g)
}

// EndGateway deletes an internet gateway that no VPC has.
func EndGateway(ctx context.Context, tx store.Tx, g cloud.Gateway) error {
	if g.VpcID != "" {
		return cloud.Dependents("internetGateway", g.ID, g.VpcID)
	}
	return Gateways.Delete(ctx, tx, g)
}

// EgressGateways are egress-only internet gateways. Each is a VPC's from the beginning.
var EgressGateways = store.NewTable(
	store.Noun{Kind: KindEgressGateway, Prefixes: []string{"eigw"}, Describe: "DescribeEgressOnlyInternetGateways",
		Uses: []store.Use{takesOne(cloud.QuotaEgressGateways)}},
	func(g *cloud.EgressGateway) (id, account string) { return g.ID, g.AccountID },
	column("vpc_id", func(g *cloud.EgressGateway) any { return g.VpcID }))

var egressGatewayOfVpc = EgressGateways.Where("vpc_id = ?")

// EgressGatewayOfVpc returns the egress-only internet gateway of a VPC, and whether it has one.
func EgressGatewayOfVpc(ctx context.Context, rx store.Rx, vpc string) (cloud.EgressGateway, bool, error) {
	return EgressGateways.First(ctx, rx, egressGatewayOfVpc, vpc)
}

// RouteTables say where packets of subnets go.
var RouteTables = store.NewTable(
	store.Noun{Kind: KindRouteTable, Prefixes: []string{"rtb"}, Describe: "DescribeRouteTables",
		NotLimited: "a VPC may have so many"},
	func(r *cloud.RouteTable) (id, account string) { return r.ID, r.AccountID },
	column("vpc_id", func(r *cloud.RouteTable) any { return r.VpcID }))

var routeTablesOfVpc = RouteTables.Where("vpc_id = ?")

// RouteTablesOfVpc returns the route tables of a VPC.
func RouteTablesOfVpc(ctx context.Context, rx store.Rx, vpc string) ([]cloud.RouteTable, error) {
	return RouteTables.Query(ctx, rx, routeTablesOfVpc, vpc)
}

// MainRouteTable returns the one for all subnets of a VPC that name none.
func MainRouteTable(ctx context.Context, rx store.Rx, vpc string) (cloud.RouteTable, error) {
	all, err := RouteTablesOfVpc(ctx, rx, vpc)
	for _, r := range all {
		if r.Main {
			return r, nil
		}
	}
	return cloud.RouteTable{}, errors.Join(err, fmt.Errorf("VPC %s has no main route table", vpc))
}

// AddRouteTable adds a table to a VPC, if it may have one more.
func AddRouteTable(ctx context.Context, tx store.Tx, r cloud.RouteTable) error {
	have, err := RouteTablesOfVpc(ctx, tx.Rx, r.VpcID)
	if err != nil {
		return err
	}
	limits, err := tx.Limits(ctx, r.AccountID)
	if err == nil {
		err = limits.Allow(cloud.QuotaRouteTables, int64(len(have)), 1)
	}
	if err != nil {
		return err
	}
	return RouteTables.Put(ctx, tx, r)
}

// AddRoute gives a table one more route, if it may have it.
func AddRoute(ctx context.Context, tx store.Tx, t cloud.RouteTable, r cloud.Route) error {
	var more cloud.Tally
	more.Add(r.Dest, r.List)
	limits, err := tx.Limits(ctx, t.AccountID)
	if err == nil {
		err = limits.AllowEach(cloud.QuotaRoutes, t.Tally(), more)
	}
	if err != nil {
		return err
	}
	t.Routes = append(t.Routes, r)
	return RouteTables.Put(ctx, tx, t)
}

// EndRouteTable deletes a table that no subnet goes by.
func EndRouteTable(ctx context.Context, tx store.Tx, r cloud.RouteTable) error {
	if r.Main {
		return cloud.Dependents("routeTable", r.ID, r.VpcID)
	}
	subnets, err := SubnetsOfVpc(ctx, tx.Rx, r.VpcID)
	if err != nil {
		return err
	}
	for _, s := range subnets {
		if s.RouteTableID == r.ID {
			return cloud.Dependents("routeTable", r.ID, s.ID)
		}
	}
	return RouteTables.Delete(ctx, tx, r)
}

// SetMainRouteTable has all subnets that name no table go by r, and returns the id of
// the new association.
func SetMainRouteTable(ctx context.Context, tx store.Tx, r cloud.RouteTable) (string, error) {
	was, err := MainRouteTable(ctx, tx.Rx, r.VpcID)
	if err != nil {
		return "", err
	}
	if was.ID == r.ID {
		return was.AssociationID, nil
	}
	was.Main, was.AssociationID = false, ""
	r.Main, r.AssociationID = true, cloud.NewID("rtbassoc")
	return r.AssociationID, errors.Join(RouteTables.Put(ctx, tx, was), RouteTables.Put(ctx, tx, r))
}

// SetRouteTable has a subnet go by a table of its VPC.
func SetRouteTable(ctx context.Context, tx store.Tx, s *cloud.Subnet, r cloud.RouteTable) error {
	if s.VpcID != r.VpcID {
		return OtherNetwork(r.ID, s.ID)
	}
	s.RouteTableID, s.RouteAssociationID = r.ID, cloud.NewID("rtbassoc")
	return Subnets.Put(ctx, tx, *s)
}

// OtherNetwork returns the Fault of things that must be of one VPC, and are not.
func OtherNetwork(id, other string) error {
	return cloud.Faultf("InvalidParameterValue", "%s and %s belong to different networks", id, other)
}
