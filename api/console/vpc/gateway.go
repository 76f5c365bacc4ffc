package vpc

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// A kind is a kind of target of routes.
type kind struct {
	name   string
	member string // of CreateRouteInput; "" if it cannot be chosen
}

var (
	internetGateway = kind{"Internet gateway", "GatewayId"}
	egressGateway   = kind{"Egress-only internet gateway", "EgressOnlyInternetGatewayId"}
	localGateway    = kind{"Local gateway", "LocalGatewayId"}

	kinds = map[string]kind{ // by the prefix of the ID
		"igw": internetGateway, "eigw": egressGateway, "nat": {"NAT gateway", "NatGatewayId"},
		"pcx": {"Peering connection", "VpcPeeringConnectionId"}, "vpce": {"Endpoint", ""}, "lgw": localGateway,
		"i": {"Instance", "InstanceId"}, "eni": {"Network interface", "NetworkInterfaceId"},
	}
)

func kindOf(id string) kind {
	prefix, _, _ := strings.Cut(id, "-")
	return kinds[prefix]
}

// A gateway is a way out of a VPC.
type gateway struct {
	id, state string
	tags      []wire.Tag
	leadsTo   string
	fault     string   // why it carries no traffic, although the API may call it available
	location  []string // the subnets that it is in
	unrouted  bool     // it is reached by its address, without a route

	association string     // of a local gateway with the VPC
	addresses   []ui.Value // the Elastic IPs of a NAT gateway
}

func (g *gateway) value() ui.Value { return ui.Named(g.id, tag.Name(g.tags)) }

func (n *network) readGateways(r *page.Request) {
	for _, read := range []func(*page.Request) error{
		n.readInternetGateway, n.readEgressGateways, n.readNATGateways, n.readEndpoints, n.readPeerings,
		n.readLocalGateways,
	} {
		if err := read(r); err != nil {
			n.gatewayErrs = append(n.gatewayErrs, err)
		}
	}
	n.gateways = slices.DeleteFunc(n.gateways, func(g gateway) bool { // the API lists these for a while
		return slices.Contains([]string{"deleted", "failed", "rejected", "expired"}, strings.ToLower(g.state))
	})
}

func (n *network) readInternetGateway(r *page.Request) error {
	out, err := r.Call[wire.DescribeInternetGatewaysOutput](
		&wire.DescribeInternetGatewaysInput{Filters: lookup.Filters("attachment.vpc-id", n.id)})
	for _, g := range out.InternetGateways {
		n.gateways = append(n.gateways, gateway{id: query.Val(g.InternetGatewayId), state: "attached", tags: g.Tags,
			leadsTo: "The internet, in both directions"})
	}
	return err
}

func (n *network) readEgressGateways(r *page.Request) error {
	all, err := page.Items(r, page.Collection[wire.EgressOnlyInternetGateway]{
		Name: "egress-only gateways", Table: "egress_gateway",
		Key: func(x *wire.EgressOnlyInternetGateway) (id, order string) { return *x.EgressOnlyInternetGatewayId, "" },
		List: func([]string) ([]wire.EgressOnlyInternetGateway, error) {
			out, err := r.Call[wire.DescribeEgressOnlyInternetGatewaysOutput](&wire.DescribeEgressOnlyInternetGatewaysInput{})
			return out.EgressOnlyInternetGateways, err
		}})
	for _, g := range all { // it has no filter by VPC
		if len(g.Attachments) > 0 && query.Val(g.Attachments[0].VpcId) == n.id {
			n.gateways = append(n.gateways, gateway{id: query.Val(g.EgressOnlyInternetGatewayId), state: "attached",
				tags: g.Tags, leadsTo: "The IPv6 internet, outbound only"})
		}
	}
	return err
}

func (n *network) readNATGateways(r *page.Request) error {
	out, err := r.Call[wire.DescribeNatGatewaysOutput](
		&wire.DescribeNatGatewaysInput{Filter: lookup.Filters("vpc-id", n.id)})
	for _, w := range out.NatGateways {
		g := gateway{id: query.Val(w.NatGatewayId), state: query.Val(w.State), tags: w.Tags,
			leadsTo: "Private networks, outbound only", location: []string{query.Val(w.SubnetId)}}
		for _, a := range w.NatGatewayAddresses {
			if a.AllocationId != nil {
				g.addresses = append(g.addresses, ui.Named(*a.AllocationId, query.Val(a.PublicIp)))
			}
		}
		if len(w.NatGatewayAddresses) > 0 && w.NatGatewayAddresses[0].PublicIp != nil {
			g.leadsTo = "The internet, outbound only, as " + *w.NatGatewayAddresses[0].PublicIp
			if s := n.subnet(g.location[0]); s != nil && s.table != nil && !s.table.public() {
				g.fault = "Not to the internet, because its own subnet is private"
			}
		}
		n.gateways = append(n.gateways, g)
	}
	return err
}

func (n *network) readEndpoints(r *page.Request) error {
	out, err := r.Call[wire.DescribeVpcEndpointsOutput](
		&wire.DescribeVpcEndpointsInput{Filters: lookup.Filters("vpc-id", n.id)})
	for _, e := range out.VpcEndpoints {
		n.gateways = append(n.gateways, gateway{id: query.Val(e.VpcEndpointId), state: query.Val(e.State), tags: e.Tags,
			leadsTo: query.Val(e.ServiceName), location: e.SubnetIds, unrouted: query.Val(e.VpcEndpointType) != "Gateway"})
	}
	return err
}

func (n *network) readPeerings(r *page.Request) error {
	var all []wire.VpcPeeringConnection
	for _, side := range []string{"requester", "accepter"} {
		out, err := r.Call[wire.DescribeVpcPeeringConnectionsOutput](
			&wire.DescribeVpcPeeringConnectionsInput{Filters: lookup.Filters(side+"-vpc-info.vpc-id", n.id)})
		if err != nil {
			return err
		}
		all = append(all, out.VpcPeeringConnections...)
	}
	ui.SortFunc(all, func(a, b wire.VpcPeeringConnection) int {
		return strings.Compare(*a.VpcPeeringConnectionId, *b.VpcPeeringConnectionId)
	})
	for _, p := range all {
		near, far := query.Val(p.RequesterVpcInfo), query.Val(p.AccepterVpcInfo)
		if query.Val(far.VpcId) == n.id {
			near, far = far, near
		}
		other := label(ui.Value{Text: query.Val(far.VpcId), Note: query.Val(far.CidrBlock)})
		if owner := query.Val(far.OwnerId); owner != query.Val(near.OwnerId) {
			other += " of account " + owner
		}
		n.gateways = append(n.gateways, gateway{id: query.Val(p.VpcPeeringConnectionId), tags: p.Tags,
			state: query.Val(query.Val(p.Status).Code), leadsTo: other})
	}
	return nil
}

func (n *network) subnet(id string) *subnet {
	for i := range n.subnets {
		if n.subnets[i].id == id {
			return &n.subnets[i]
		}
	}
	return nil
}

func (n *network) gateway(id string) *gateway {
	for i := range n.gateways {
		if n.gateways[i].id == id {
			return &n.gateways[i]
		}
	}
	return nil
}

// tablesTo returns the route tables that have a route to a target.
func (n *network) tablesTo(target string) (tables []ui.Value) {
	for _, t := range n.tables {
		if slices.ContainsFunc(t.Routes, func(w wire.Route) bool { return targetOf(&w) == target }) {
			tables = append(tables, ui.Named(t.id, tag.Name(t.Tags)))
		}
	}
	return tables
}

// leadsTo says where a gateway leads, and where it is.
func (n *network) leadsTo(g *gateway) string {
	var places []string
	for _, id := range g.location {
		places = append(places, nameOr(id, query.Val(n.subnet(id)).Tags))
	}
	if places == nil {
		return cmp.Or(g.fault, g.leadsTo)
	}
	return cmp.Or(g.fault, g.leadsTo) + " (in subnet " + strings.Join(places, ", ") + ")"
}

func (n *network) gatewaySection(r *page.Request) ui.Section {
	s := ui.Section{Title: "Gateways",
		Actions: []ui.Action{r.Action("Add internet gateway", n.url+"/internet-gateway/add", "ec2:CreateInternetGateway")}}
	t := ui.Table{Label: "Gateways", Columns: []string{"Gateway", "State", "Destination", "Route tables", ""},
		Empty: ui.Empty{Text: "This VPC has no gateways. Add an internet gateway to connect it to the internet."}}
	for _, g := range n.gateways {
		routes, buttons := ui.List(n.tablesTo(g.id)...), ui.Value{}
		state := ui.State(g.state)
		if routes.Items == nil && n.tablesErr == nil && !g.unrouted {
			if routes = ui.Badge("No route", ui.Warning); state.Tone == ui.Good {
				state.Tone = ui.Neutral
			}
		}
		if g.fault != "" {
			state.Tone = ui.Bad
		}
		if kindOf(g.id) == internetGateway {
			s.Actions = nil // a VPC has at most one
			buttons = ui.Buttons(
				r.Action("Remove", n.url+"/internet-gateway/"+g.id+"/delete", "ec2:DetachInternetGateway").As(ui.Danger))
		}
		if action, _ := g.deletion(); action != "" && !strings.EqualFold(g.state, "deleting") {
			buttons = ui.Buttons(r.Action("Delete gateway", n.url+"/gateways/"+g.id+"/delete", action).As(ui.Danger))
		}
		if g.association != "" {
			buttons = ui.Buttons(
				r.Action("Disassociate", n.url+"/local-gateways/"+g.association+"/delete", disassociateAction).As(ui.Danger))
		}
		t.Add("", ui.Value{Text: kindOf(g.id).name, Note: label(g.value())}, state, ui.Text(n.leadsTo(&g)), routes, buttons)
	}
	s.Actions = append(s.Actions, r.Action("Create NAT gateway", n.url+"/nat-gateways/create", "ec2:CreateNatGateway"),
		r.Action("Add another gateway", n.url+"/gateways/commands", ""))
	if n.otherSites != nil {
		s.Actions = append(s.Actions, r.Action("Associate local gateway", n.url+"/local-gateways/add", associateAction))
	}
	for _, err := range n.gatewayErrs {
		s.Body = append(s.Body, ui.Failed(err))
	}
	if t.Rows != nil || cmp.Or(n.gatewayErrs...) == nil {
		s.Body = append(s.Body, t)
	}
	return s
}
