package vpc

import (
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const (
	associateAction    = "ec2:CreateLocalGatewayRouteTableVpcAssociation"
	disassociateAction = "ec2:DeleteLocalGatewayRouteTableVpcAssociation"
)

// readLocalGateways adds those that the VPC is associated with, and notes the account's others.
func (n *network) readLocalGateways(r *page.Request) error {
	tables, err := r.Call[wire.DescribeLocalGatewayRouteTablesOutput](&wire.DescribeLocalGatewayRouteTablesInput{})
	if ui.Denied(err) { // few accounts have any, so policies that list actions seldom name this one
		return nil
	}
	if err != nil || len(tables.LocalGatewayRouteTables) == 0 {
		return err
	}
	out, err := r.Call[wire.DescribeLocalGatewayRouteTableVpcAssociationsOutput](
		&wire.DescribeLocalGatewayRouteTableVpcAssociationsInput{Filters: lookup.Filters("vpc-id", n.id)})
	if err != nil {
		return err
	}
	associations := map[string]string{}
	for _, a := range out.LocalGatewayRouteTableVpcAssociations {
		associations[query.Val(a.LocalGatewayId)] = query.Val(a.LocalGatewayRouteTableVpcAssociationId)
	}
	for _, t := range tables.LocalGatewayRouteTables {
		id, table := query.Val(t.LocalGatewayId), query.Val(t.LocalGatewayRouteTableId)
		if associations[id] == "" {
			n.otherSites = append(n.otherSites, ui.Option{Value: table, Label: label(ui.Named(id, tag.Name(t.Tags)))})
			continue
		}
		n.gateways = append(n.gateways, gateway{id: id, state: "associated", tags: t.Tags, association: associations[id],
			leadsTo: strings.Join(append(siteRanges(r, table), "without NAT"), ", ")})
	}
	return nil
}

// siteRanges returns where a local gateway leads, as far as the user may know.
func siteRanges(r *page.Request, table string) (all []string) {
	out, err := r.Call[wire.SearchLocalGatewayRoutesOutput](
		&wire.SearchLocalGatewayRoutesInput{LocalGatewayRouteTableId: &table, Filters: lookup.Filters("type", "static")})
	if err != nil {
		return []string{"A site network"}
	}
	for _, route := range out.Routes {
		all = append(all, query.Val(route.DestinationCidrBlock))
	}
	return all
}

func associateForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return n.formPage("Associate local gateway",
		"A local gateway leads to a site network. The operator of this cloud must have granted it to this VPC.",
		&ui.Form{Submit: "Associate", Permission: associateAction, Fields: []ui.Field{
			{Name: "Table", Label: "Local gateway", Type: ui.Select, Required: true, Options: n.otherSites}}}), nil
}

func associate(r *page.Request) (page.Outcome, error) {
	vpc := r.PathValue("id")
	return page.Done(ui.Resource(vpc).URL, "Associated the local gateway. Now add a route to it."),
		r.Exec(&wire.CreateLocalGatewayRouteTableVpcAssociationInput{LocalGatewayRouteTableId: r.Optional("Table"),
			VpcId: &vpc})
}

func disassociateForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	for _, g := range n.gateways {
		if g.association == r.PathValue("association") {
			return ui.Confirmation{Verb: "Disassociate", What: "the local gateway " + label(g.value()), Parent: n.link(),
				Effect:     "Connections with the site network end, and the routes to it become black holes.",
				Permission: disassociateAction}.Page(), nil
		}
	}
	return nil, page.ErrNotFound
}

func disassociate(r *page.Request) (page.Outcome, error) {
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Disassociated the local gateway."),
		r.Exec(disassociation(r.PathValue("association")))
}

func disassociation(id string) any {
	return &wire.DeleteLocalGatewayRouteTableVpcAssociationInput{LocalGatewayRouteTableVpcAssociationId: &id}
}
