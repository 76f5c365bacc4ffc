package route

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

var localGatewayActions = action.Table[*Server]{
	"DescribeLocalGatewayRouteTableVirtualInterfaceGroupAssociations": action.Read(
		(*Server).describeLocalGatewayRouteTableVirtualInterfaceGroupAssociations),

	"DescribeLocalGatewayRouteTables":            action.Read((*Server).describeLocalGatewayRouteTables),
	"DescribeLocalGatewayVirtualInterfaceGroups": action.Read((*Server).describeLocalGatewayVirtualInterfaceGroups),
	"DescribeLocalGatewayVirtualInterfaces":      action.Read((*Server).describeLocalGatewayVirtualInterfaces),
	"DescribeLocalGateways":                      action.Read((*Server).describeLocalGateways),
}

// A localGateway is a site network as an account with a grant sees it. It has exactly one of each part, which only the
// operator changes. The account appears as its owner, and the network's name as the tag Name.
type localGateway struct {
	cloud.SiteNetwork
	owner, tableARN string

	table, vif, group, groupAssociation string // the IDs of its parts
}

func (s *Server) localGatewayOf(ctx context.Context, n cloud.SiteNetwork) *localGateway {
	g := &localGateway{SiteNetwork: n, owner: action.Account(ctx), table: cloud.SitePartID("lgw-rtb", n.ID),
		vif: cloud.SitePartID("lgw-vif", n.ID), group: cloud.SitePartID("lgw-vif-grp", n.ID),
		groupAssociation: cloud.SitePartID("lgw-vif-grp-assoc", n.ID)}
	g.tableARN = *s.ARN(g.owner, "local-gateway-route-table", g.table)
	return g
}

func (g *localGateway) tags() []wire.Tag { return []wire.Tag{{Key: new("Name"), Value: &g.Name}} }

func (g *localGateway) peerAddress() string {
	if !g.Router.IsValid() {
		return ""
	}
	return g.Router.String()
}

// fields returns the values of the filters, which the gateway's parts have in common. "" matches nothing.
func (g *localGateway) fields(state string) map[string]string {
	return map[string]string{
		"owner-id": g.owner, "state": state, "local-address": g.Address.String(), "peer-address": g.peerAddress(),
		"outpost-arn": "", "local-bgp-asn": "", "peer-bgp-asn": "", "vlan": "",

		"local-gateway-id":              g.ID,
		"local-gateway-route-table-arn": g.tableARN,
		"local-gateway-route-table-id":  g.table,
		"local-gateway-route-table-virtual-interface-group-association-id": g.groupAssociation,
		"local-gateway-route-table-virtual-interface-group-id":             g.group,
		"local-gateway-virtual-interface-group-id":                         g.group,
		"local-gateway-virtual-interface-id":                               g.vif,
	}
}

// chooseLocalGateways returns the page of gateways whose parts sel asks for. As on EC2, unknown IDs match nothing.
func (s *Server) chooseLocalGateways(
	ctx context.Context, rx store.Rx, state string, sel action.Selection,
) ([]*localGateway, *string, error) {
	if err := action.NamedOrPaged(sel.Param, sel.IDs, sel.Max); err != nil {
		return nil, nil, err
	}
	fields := query.Fields[*localGateway]{}
	for name := range new(localGateway).fields(state) {
		fields[name] = func(g *localGateway) []string { return action.Some(g.fields(state)[name]) }
	}
	match, err := query.Compile(wire.Filters(sel.Filters), fields,
		func(g *localGateway) map[string]string { return map[string]string{"Name": g.Name} })
	if err != nil {
		return nil, nil, err
	}
	networks, err := action.SiteNetworks(ctx, rx)
	if err != nil {
		return nil, nil, err
	}
	var all []*localGateway
	for _, n := range networks {
		if len(sel.IDs) == 0 || slices.Contains(sel.IDs, cloud.SitePartID(sel.Prefix, n.ID)) {
			all = append(all, s.localGatewayOf(ctx, n))
		}
	}
	return query.Page(ctx, action.Keep(all, match), func(g *localGateway) string { return g.ID }, sel.Max, sel.Token,
		query.Thousand)
}

func (s *Server) describeLocalGateways(
	ctx context.Context, rx store.Rx, in *wire.DescribeLocalGatewaysInput,
) (*wire.DescribeLocalGatewaysOutput, error) {
	page, next, err := s.chooseLocalGateways(ctx, rx, "available", action.Selection{Param: "localGatewayIds",
		Prefix: "lgw", IDs: in.LocalGatewayIds, Filters: in.Filters, Max: in.MaxResults, Token: in.NextToken})
	out := &wire.DescribeLocalGatewaysOutput{NextToken: next}
	for _, g := range page {
		out.LocalGateways = append(out.LocalGateways,
			wire.LocalGateway{LocalGatewayId: &g.ID, OwnerId: &g.owner, State: new("available"), Tags: g.tags()})
	}
	return out, err
}

func (s *Server) describeLocalGatewayRouteTables(
	ctx context.Context, rx store.Rx, in *wire.DescribeLocalGatewayRouteTablesInput,
) (*wire.DescribeLocalGatewayRouteTablesOutput, error) {
	page, next, err := s.chooseLocalGateways(ctx, rx, "available", action.Selection{Param: "localGatewayRouteTableIds",
		Prefix: "lgw-rtb", IDs: in.LocalGatewayRouteTableIds, Filters: in.Filters, Max: in.MaxResults, Token: in.NextToken})
	out := &wire.DescribeLocalGatewayRouteTablesOutput{NextToken: next}
	for _, g := range page {
		out.LocalGatewayRouteTables = append(out.LocalGatewayRouteTables, wire.LocalGatewayRouteTable{
			LocalGatewayId: &g.ID, LocalGatewayRouteTableId: &g.table, LocalGatewayRouteTableArn: &g.tableARN,
			Mode: new("direct-vpc-routing"), OwnerId: &g.owner, State: new("available"), Tags: g.tags()})
	}
	return out, err
}

func (s *Server) describeLocalGatewayVirtualInterfaces(
	ctx context.Context, rx store.Rx, in *wire.DescribeLocalGatewayVirtualInterfacesInput,
) (*wire.DescribeLocalGatewayVirtualInterfacesOutput, error) {
	page, next, err := s.chooseLocalGateways(ctx, rx, "available", action.Selection{
		Param: "localGatewayVirtualInterfaceIds", Prefix: "lgw-vif", IDs: in.LocalGatewayVirtualInterfaceIds,
		Filters: in.Filters, Max: in.MaxResults, Token: in.NextToken})
	out := &wire.DescribeLocalGatewayVirtualInterfacesOutput{NextToken: next}
	for _, g := range page {
		out.LocalGatewayVirtualInterfaces = append(out.LocalGatewayVirtualInterfaces, wire.LocalGatewayVirtualInterface{
			LocalGatewayId: &g.ID, LocalGatewayVirtualInterfaceId: &g.vif, LocalGatewayVirtualInterfaceGroupId: &g.group,
			LocalGatewayVirtualInterfaceArn: s.ARN(g.owner, "local-gateway-virtual-interface", g.vif), OwnerId: &g.owner,
			LocalAddress: new(g.Address.String()), PeerAddress: action.Opt(g.peerAddress()),
			ConfigurationState: new("available"), Tags: g.tags()})
	}
	return out, err
}

func (s *Server) describeLocalGatewayVirtualInterfaceGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeLocalGatewayVirtualInterfaceGroupsInput,
) (*wire.DescribeLocalGatewayVirtualInterfaceGroupsOutput, error) {
	page, next, err := s.chooseLocalGateways(ctx, rx, "available", action.Selection{
		Param: "localGatewayVirtualInterfaceGroupIds", Prefix: "lgw-vif-grp", IDs: in.LocalGatewayVirtualInterfaceGroupIds,
		Filters: in.Filters, Max: in.MaxResults, Token: in.NextToken})
	var groups []wire.LocalGatewayVirtualInterfaceGroup
	for _, g := range page {
		groups = append(groups, wire.LocalGatewayVirtualInterfaceGroup{LocalGatewayId: &g.ID, OwnerId: &g.owner,
			LocalGatewayVirtualInterfaceGroupId: &g.group, LocalGatewayVirtualInterfaceIds: []string{g.vif},
			ConfigurationState: new("available"), Tags: g.tags(),
			LocalGatewayVirtualInterfaceGroupArn: s.ARN(g.owner, "local-gateway-virtual-interface-group", g.group)})
	}
	return &wire.DescribeLocalGatewayVirtualInterfaceGroupsOutput{NextToken: next,
		LocalGatewayVirtualInterfaceGroups: groups}, err
}

func (s *Server) describeLocalGatewayRouteTableVirtualInterfaceGroupAssociations(
	ctx context.Context, rx store.Rx, in *wire.DescribeLocalGatewayRouteTableVirtualInterfaceGroupAssociationsInput,
) (*wire.DescribeLocalGatewayRouteTableVirtualInterfaceGroupAssociationsOutput, error) {
	page, next, err := s.chooseLocalGateways(ctx, rx, "associated", action.Selection{
		Param: "localGatewayRouteTableVirtualInterfaceGroupAssociationIds", Prefix: "lgw-vif-grp-assoc",
		IDs: in.LocalGatewayRouteTableVirtualInterfaceGroupAssociationIds, Filters: in.Filters, Max: in.MaxResults,
		Token: in.NextToken})
	var all []wire.LocalGatewayRouteTableVirtualInterfaceGroupAssociation
	for _, g := range page {
		all = append(all, wire.LocalGatewayRouteTableVirtualInterfaceGroupAssociation{LocalGatewayId: &g.ID,
			LocalGatewayRouteTableId: &g.table, LocalGatewayRouteTableArn: &g.tableARN, OwnerId: &g.owner,
			LocalGatewayVirtualInterfaceGroupId: &g.group, State: new("associated"), Tags: g.tags(),
			LocalGatewayRouteTableVirtualInterfaceGroupAssociationId: &g.groupAssociation})
	}
	return &wire.DescribeLocalGatewayRouteTableVirtualInterfaceGroupAssociationsOutput{NextToken: next,
		LocalGatewayRouteTableVirtualInterfaceGroupAssociations: all}, err
}
