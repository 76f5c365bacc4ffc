package store

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"eucad/store/cloud"
)

// Endpoints are VPC endpoints of both types.
var Endpoints = NewTable(
	Noun{Kind: KindEndpoint, Prefixes: []string{"vpce"}, Describe: "DescribeVpcEndpoints",
		NotForHosts: "its route tables or its interfaces change with it",
		Uses:        []Use{{"'" + cloud.QuotaEndpoints + "'", isGatewayEndpoint}}},
	func(e *cloud.Endpoint) (id, account string) { return e.ID, e.AccountID },
	Column[cloud.Endpoint]{"vpc_id", func(e *cloud.Endpoint) any { return e.VpcID }})

// isGatewayEndpoint counts for the quota. A damaged row must not fail the trigger that evaluates it.
const isGatewayEndpoint = `CASE WHEN NOT json_valid(row.body) THEN 1 WHEN row.body ->> '$.Service' IS NULL THEN 1
	ELSE 0 END`

// LeadToEndpoint gives a route table of its VPC the route to an endpoint.
func (tx Tx) LeadToEndpoint(ctx context.Context, e *cloud.Endpoint, t cloud.RouteTable) error {
	if t.VpcID != e.VpcID {
		return OtherNetwork(t.ID, e.ID)
	}
	list, ok, err := PrefixLists.Find(ctx, tx, cloud.S3Addresses)
	if err != nil || !ok {
		return errors.Join(err, cloud.NotFound(cloud.S3Addresses))
	}
	if at := t.Route(netip.Prefix{}, list.ID); at >= 0 && t.Routes[at].Target == e.ID {
		return nil
	} else if at >= 0 {
		return cloud.Faultf("RouteAlreadyExists", "route table %s already has a route with destination-prefix-list-id %s",
			t.ID, list.ID)
	}
	return tx.AddRoute(ctx, t, cloud.Route{List: list.Peer(), Target: e.ID, Origin: "CreateRoute"})
}

// LeaveEndpoint takes the route to an endpoint out of a table, and reports whether it had one.
func (tx Tx) LeaveEndpoint(ctx context.Context, e *cloud.Endpoint, t cloud.RouteTable) (bool, error) {
	at := slices.IndexFunc(t.Routes, func(r cloud.Route) bool { return r.Target == e.ID })
	if at < 0 {
		return false, nil
	}
	t.Routes = slices.Delete(t.Routes, at, at+1)
	return true, RouteTables.Put(ctx, tx, t)
}

// EndpointFor returns the endpoint by which an address of a VPC reaches S3, as the route table
// of its subnet has it.
func (rx Rx) EndpointFor(ctx context.Context, vpc string, from netip.Addr) (e cloud.Endpoint, ok bool, err error) {
	subnets, err := rx.SubnetsOfVpc(ctx, vpc)
	if err != nil {
		return e, false, err
	}
	tables, err := rx.RouteTablesOfVpc(ctx, vpc)
	if err != nil {
		return e, false, err
	}
	var ipv6Only cloud.Interface
	if cloud.LinkLocalRange.Contains(from) {
		ipv6Only, _, err = rx.interfaceWith(ctx, vpc, "", from)
	}
	at := slices.IndexFunc(subnets, func(s cloud.Subnet) bool {
		return s.CIDR.Contains(from) || s.ID == ipv6Only.SubnetID
	})
	if err != nil || at < 0 {
		return e, false, err
	}
	own := subnets[at].RouteTableID
	for _, t := range tables {
		if t.ID != own && (own != "" || !t.Main) {
			continue
		}
		for _, r := range t.Routes {
			if r.List.ListID() == cloud.S3Addresses {
				return Endpoints.Find(ctx, rx, r.Target)
			}
		}
	}
	return e, false, nil
}

// EndEndpoint deletes an endpoint with its routes or its interfaces.
func (tx Tx) EndEndpoint(ctx context.Context, e cloud.Endpoint) error {
	interfaces, err := tx.InterfacesOfEndpoint(ctx, &e)
	if err != nil {
		return err
	}
	for _, n := range interfaces {
		if err := tx.RemoveEndpointInterface(ctx, &e, n); err != nil {
			return err
		}
	}
	tables, err := tx.RouteTablesOfVpc(ctx, e.VpcID)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if _, err := tx.LeaveEndpoint(ctx, &e, t); err != nil {
			return err
		}
	}
	return Endpoints.Delete(ctx, tx, e)
}
