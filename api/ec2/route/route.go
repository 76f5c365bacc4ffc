// Package route serves the actions about where packets of VPCs go: route tables, and
// the gateways and peerings that they lead to.
package route

import (
	"context"
	"net/netip"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Actions are what the family serves: each file has a table of its own.
var Actions = action.Join(
	associationActions, egressActions, endpointActions, gatewayActions, natActions, peeringActions, routeActions,
	tableActions, localGatewayActions, siteAssociationActions, siteRouteActions,
)

var routeActions = action.Table[*Server]{
	"CreateRoute":  action.Write((*Server).createRoute),
	"DeleteRoute":  action.Write((*Server).deleteRoute),
	"ReplaceRoute": action.Write((*Server).replaceRoute),
}

// A Server serves the actions of this family.
type Server struct{ *action.Env }

// createRoute adds a route to a table.
func (s *Server) createRoute(
	ctx context.Context, tx store.Tx, in *wire.CreateRouteInput,
) (*wire.CreateRouteOutput, error) {
	to, err := destination(in.DestinationCidrBlock, in.DestinationIpv6CidrBlock, in.DestinationPrefixListId)
	if err != nil {
		return nil, err
	}
	way, err := oneTarget(targets{
		"carrierGatewayId": in.CarrierGatewayId, "coreNetworkArn": in.CoreNetworkArn,
		"egressOnlyInternetGatewayId": in.EgressOnlyInternetGatewayId, "gatewayId": in.GatewayId,
		"instanceId": in.InstanceId, "localGatewayId": in.LocalGatewayId, "natGatewayId": in.NatGatewayId,
		"networkInterfaceId": in.NetworkInterfaceId, "odbNetworkArn": in.OdbNetworkArn,
		"transitGatewayId": in.TransitGatewayId, "vpcEndpointId": in.VpcEndpointId,
		"vpcPeeringConnectionId": in.VpcPeeringConnectionId,
	})
	if err != nil {
		return nil, err
	}
	t, err := action.Get(ctx, tx, ec2.RouteTables, *in.RouteTableId)
	if err != nil {
		return nil, err
	}
	if to.in(&t) >= 0 {
		return nil, cloud.Faultf("RouteAlreadyExists", "The route identified by %s already exists.", to)
	}
	r := cloud.Route{Dest: to.cidr, Origin: "CreateRoute"}
	if r.List, err = to.peer(ctx, tx); err != nil {
		return nil, err
	}
	if r.Target, err = way.find(ctx, tx, &t, to); err != nil {
		return nil, err
	}
	return &wire.CreateRouteOutput{Return: new(true)}, ec2.AddRoute(ctx, tx, t, r)
}

// replaceRoute has a route lead elsewhere.
func (s *Server) replaceRoute(
	ctx context.Context, tx store.Tx, in *wire.ReplaceRouteInput,
) (*wire.ReplaceRouteOutput, error) {
	to, err := destination(in.DestinationCidrBlock, in.DestinationIpv6CidrBlock, in.DestinationPrefixListId)
	if err != nil {
		return nil, err
	}
	all := targets{
		"carrierGatewayId": in.CarrierGatewayId, "coreNetworkArn": in.CoreNetworkArn,
		"egressOnlyInternetGatewayId": in.EgressOnlyInternetGatewayId, "gatewayId": in.GatewayId,
		"instanceId": in.InstanceId, "localGatewayId": in.LocalGatewayId, "natGatewayId": in.NatGatewayId,
		"networkInterfaceId": in.NetworkInterfaceId, "odbNetworkArn": in.OdbNetworkArn,
		"transitGatewayId": in.TransitGatewayId, "vpcEndpointId": in.VpcEndpointId,
		"vpcPeeringConnectionId": in.VpcPeeringConnectionId,
	}
	if query.Val(in.LocalTarget) {
		all["localTarget"] = new(cloud.RouteLocal)
	}
	way, err := oneTarget(all)
	if err != nil {
		return nil, err
	}
	t, err := action.Get(ctx, tx, ec2.RouteTables, *in.RouteTableId)
	if err != nil {
		return nil, err
	}
	at := to.in(&t)
	if at < 0 {
		return nil, cloud.Faultf("InvalidParameterValue",
			"There is no route defined for '%s' in the route table. Use CreateRoute instead.", to)
	}
	if ofEndpoint(&t.Routes[at]) {
		return nil, cloud.Faultf("InvalidParameterValue", "cannot replace VPC endpoint route %s in route table %s", to, t.ID)
	}
	if _, err := to.peer(ctx, tx); err != nil {
		return nil, err
	}
	if t.Routes[at].Target, err = way.find(ctx, tx, &t, to); err != nil {
		return nil, err
	}
	return nil, ec2.RouteTables.Put(ctx, tx, t)
}

// deleteRoute takes a route out of a table.
func (s *Server) deleteRoute(
	ctx context.Context, tx store.Tx, in *wire.DeleteRouteInput,
) (*wire.DeleteRouteOutput, error) {
	to, err := destination(in.DestinationCidrBlock, in.DestinationIpv6CidrBlock, in.DestinationPrefixListId)
	if err != nil {
		return nil, err
	}
	t, err := action.Get(ctx, tx, ec2.RouteTables, *in.RouteTableId)
	if err != nil {
		return nil, err
	}
	at := to.in(&t)
	switch {
	case at < 0:
		return nil, cloud.Faultf("InvalidRoute.NotFound", "no route with destination-cidr-block %s in route table %s", to,
			t.ID)
	case ofEndpoint(&t.Routes[at]):
		return nil, cloud.Faultf("InvalidParameterValue", "cannot remove VPC endpoint route %s in route table %s", to, t.ID)
	case t.Routes[at].Origin != "CreateRoute":
		return nil, cloud.Faultf("InvalidParameterValue", "cannot remove local route %s in route table %s", to, t.ID)
	}
	t.Routes = append(t.Routes[:at:at], t.Routes[at+1:]...)
	return nil, ec2.RouteTables.Put(ctx, tx, t)
}

// ofEndpoint reports whether a route is one of a VPC endpoint's, with which it comes and goes.
func ofEndpoint(r *cloud.Route) bool { return strings.HasPrefix(r.Target, "vpce-") }

// A dest is where a route leads to: a range, or a prefix list.
type dest struct {
	cidr netip.Prefix
	list string
	ipv6 bool // of a list, after peer
}

func destination(v4, v6, list *string) (d dest, err error) {
	switch {
	case v4 != nil && v6 != nil || list != nil && (v4 != nil || v6 != nil):
		return d, cloud.Faultf("InvalidParameterCombination", "A route must have exactly one destination.")
	case list != nil:
		d.list = *list
		return d, action.CheckIDs("pl", d.list)
	case v6 != nil:
		d.ipv6 = true
		d.cidr, err = action.ParseIPv6CIDR("destinationIpv6CidrBlock", *v6)
		return d, err
	case v4 == nil:
		return d, action.Missing("destinationCidrBlock")
	}
	d.cidr, err = action.ParseCIDR("destinationCidrBlock", *v4)
	return d, err
}

// peer returns the prefix list that d is, nil for a range.
func (d *dest) peer(ctx context.Context, tx store.Tx) (*cloud.ListPeer, error) {
	if d.list == "" {
		return nil, nil
	}
	l, err := action.Get(ctx, tx, ec2.PrefixLists, d.list)
	d.ipv6 = l.IPv6
	return l.Peer(), err
}

// String returns the destination as messages name it.
func (d dest) String() string {
	if d.list != "" {
		return d.list
	}
	return d.cidr.String()
}

// in returns where the route to d is in a table, or -1.
func (d dest) in(t *cloud.RouteTable) int { return t.Route(d.cidr, d.list) }

// targets are where a request may have a route lead, by parameter; nil: not there.
type targets map[string]*string

// served are the targets that there are, with what EC2's faults call them.
var served = map[string]string{
	"egressOnlyInternetGatewayId": "egress-only internet gateway", "gatewayId": "network gateway",
	"instanceId": "instance", "localTarget": "", "natGatewayId": "NAT gateway", "localGatewayId": "local gateway",
	"networkInterfaceId": "interface", "vpcPeeringConnectionId": "VPC peering connection",
}

// A way is the one target that a request names.
type way struct{ param, id string }

func oneTarget(all targets) (w way, err error) {
	for param, id := range all {
		switch {
		case id == nil:
		case w.param != "":
			return w, cloud.Faultf("InvalidParameterCombination",
				"A route must have exactly one target; the request specifies %s and %s.",
				min(w.param, param), max(w.param, param))
		default:
			w = way{param, *id}
		}
	}
	if _, ok := served[w.param]; !ok && w.param != "" {
		return w, action.Unsupported("A route with the target " + w.param)
	}
	if w.param == "" {
		return w, cloud.Faultf("MissingParameter", "The request must contain exactly one of gatewayId, natGatewayId, "+
			"networkInterfaceId, vpcPeeringConnectionId or instanceId")
	}
	// EC2 accepts a NAT gateway as GatewayId, and Terraform configurations rely on it.
	if w.param == "gatewayId" && strings.HasPrefix(w.id, "nat-") {
		w.param = "natGatewayId"
	}
	// Before anything else, for Terraform's provider says what to do about the gateway "local".
	if w.param == "gatewayId" && !strings.HasPrefix(w.id, "igw-") {
		return w, cloud.Faultf("InvalidGatewayID.NotFound", "The gateway ID '%s' does not exist", cloud.Clip(w.id))
	}
	return w, nil
}

// find returns what the route to a destination in t leads to by w: a gateway, an interface
// or a peering of t's VPC.
func (w way) find(ctx context.Context, tx store.Tx, t *cloud.RouteTable, to dest) (string, error) {
	dest := to.cidr
	v, err := action.Get(ctx, tx, ec2.Vpcs, t.VpcID)
	if err != nil {
		return "", err
	}
	inside := false // the route leads away what would be local
	for _, r := range v.Ranges() {
		inside = inside || dest.IsValid() && r.CIDR.Bits() <= dest.Bits() && r.CIDR.Contains(dest.Addr())
	}
	id, vpc := w.id, ""
	switch w.param {
	case "localTarget":
		if !inside {
			return "", cloud.Faultf("InvalidParameterValue",
				"The destination %s is outside the VPC, so its target cannot be local.", dest)
		}
		return cloud.RouteLocal, nil
	case "gatewayId":
		g, err := action.Get(ctx, tx, ec2.Gateways, id)
		if err != nil {
			return "", err
		}
		vpc = g.VpcID
	case "egressOnlyInternetGatewayId":
		g, err := action.Get(ctx, tx, ec2.EgressGateways, id)
		if err != nil {
			return "", err
		}
		if vpc = g.VpcID; !to.ipv6 {
			return "", cloud.Faultf("InvalidParameterValue",
				"An egress-only internet gateway requires an IPv6 destination, not %s.", to)
		}
	case "localGatewayId":
		if err := checkLocalGateway(ctx, tx.Rx, id, v.ID, to); err != nil {
			return "", err
		}
		vpc = v.ID
	case "natGatewayId":
		if to.ipv6 && !dest.Overlaps(cloud.NAT64Prefix) {
			return "", cloud.Faultf("InvalidParameterValue",
				"A NAT gateway translates only the IPv6 destinations in %s, not %s.", cloud.NAT64Prefix, to)
		}
		g, err := action.Get(ctx, tx, ec2.NatGateways, id)
		if err != nil {
			return "", err
		}
		if vpc = g.VpcID; !g.Ended.IsZero() {
			return "", cloud.NotFound(id)
		}
	case "vpcPeeringConnectionId":
		p, err := action.Get(ctx, tx, ec2.Peerings, id)
		if err != nil {
			return "", err
		}
		// A route to a pending peering is a black hole until the peering is accepted.
		if state := p.At(tx.Now()); state != cloud.PeeringActive && state != cloud.PeeringPending {
			return "", cloud.Faultf("InvalidParameterValue", "VPC peering connection %s is %s, not active.", p.ID, state)
		}
		if vpc = p.Accepter.VpcID; p.Requester.VpcID == t.VpcID {
			vpc = t.VpcID
		}
	case "instanceId":
		i, err := action.Get(ctx, tx, ec2.Instances, id)
		if err != nil {
			return "", err
		}
		if len(i.Interfaces) != 1 {
			return "", cloud.Faultf("InvalidInstanceID", "There are %d interfaces attached to instance '%s'. Please specify an "+
				"interface ID for the operation instead.", len(i.Interfaces), i.ID)
		}
		id = i.Interfaces[0]
		fallthrough
	case "networkInterfaceId":
		n, err := action.Refer(ctx, tx, ec2.Interfaces, id)
		if err != nil {
			return "", err
		}
		if n.OfBalancer() {
			return "", cloud.Faultf("InvalidParameterValue", "The interface %s belongs to a load balancer and cannot be "+
				"the target of a route.", id)
		}
		if n.Endpoint != nil {
			return "", cloud.Faultf("InvalidParameterValue", "The interface %s belongs to a VPC endpoint and forwards "+
				"no traffic.", id)
		}
		if vpc = n.VpcID; inside && vpc == t.VpcID {
			return id, mustBeSubnet(ctx, tx, t, dest)
		}
	}
	switch {
	case vpc != t.VpcID:
		return "", cloud.Faultf("InvalidParameterValue", "route table %s and %s %s belong to different networks", t.ID,
			served[w.param], id)
	case inside:
		return "", cloud.Faultf("InvalidParameterValue",
			"The destination CIDR block %s is equal to or more specific than one "+
				"of this VPC's CIDR blocks. This route can target only an interface or an instance.", dest)
	}
	return id, nil
}

// mustBeSubnet returns the Fault of a route that leads a part of the VPC through an
// appliance, when that part is no subnet (VPC guide: "Middlebox routing").
func mustBeSubnet(ctx context.Context, tx store.Tx, t *cloud.RouteTable, dest netip.Prefix) error {
	subnets, err := ec2.SubnetsOfVpc(ctx, tx.Rx, t.VpcID)
	if err != nil || t.Route(dest, "") >= 0 {
		return err
	}
	for _, s := range subnets {
		if s.CIDR == dest || s.IPv6 == dest {
			return nil
		}
	}
	return cloud.Faultf("InvalidParameterValue", "Route destination doesn't match any subnet CIDR blocks: %s", dest)
}
