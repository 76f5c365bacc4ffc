package vpc

import (
	"cmp"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

// deletion returns the action that deletes a gateway in one call, and its input. It returns "" for the other kinds.
func (g *gateway) deletion() (action string, in any) {
	switch prefix, _, _ := strings.Cut(g.id, "-"); prefix {
	case "nat":
		return "ec2:DeleteNatGateway", &wire.DeleteNatGatewayInput{NatGatewayId: &g.id}
	case "eigw":
		return "ec2:DeleteEgressOnlyInternetGateway",
			&wire.DeleteEgressOnlyInternetGatewayInput{EgressOnlyInternetGatewayId: &g.id}
	case "vpce":
		return "ec2:DeleteVpcEndpoints", &wire.DeleteVpcEndpointsInput{VpcEndpointIds: []string{g.id}}
	case "pcx":
		return "ec2:DeleteVpcPeeringConnection", &wire.DeleteVpcPeeringConnectionInput{VpcPeeringConnectionId: &g.id}
	}
	return "", nil
}

// loadGateway returns the VPC and the gateway that the URL names, which has a deletion.
func loadGateway(r *page.Request) (*network, *gateway, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, nil, err
	}
	if g := n.gateway(r.PathValue("gateway")); g != nil {
		if action, _ := g.deletion(); action != "" {
			return n, g, nil
		}
	}
	return nil, nil, cmp.Or(cmp.Or(n.gatewayErrs...), page.ErrNotFound)
}

func deleteOtherForm(r *page.Request) (*ui.Page, error) {
	n, g, err := loadGateway(r)
	if err != nil {
		return nil, err
	}
	action, _ := g.deletion()
	c := ui.Confirmation{Verb: "Delete", What: label(g.value()), Parent: n.link(), Permission: action,
		Effect: "Connections through it end.", Items: []ui.Value{{Text: kindOf(g.id).name, Note: n.leadsTo(g)}}}
	if tables := n.tablesTo(g.id); tables != nil && kindOf(g.id).member != "" { // an endpoint deletes its own routes
		c.Body = append(c.Body, danglingRoutes(tables))
	}
	if g.addresses != nil {
		c.Body = append(c.Body, ui.Notice{Tone: ui.Neutral, Title: "Its Elastic IPs are kept until you release them:",
			Items: g.addresses})
	}
	return c.Page(), nil
}

func danglingRoutes(tables []ui.Value) ui.Notice {
	return ui.Notice{Tone: ui.Warning, Items: tables,
		Title: "The routes to it stay in these route tables, and drop their traffic until you delete them:"}
}

func deleteOther(r *page.Request) (page.Outcome, error) {
	n, g, err := loadGateway(r)
	if err != nil {
		return page.Outcome{}, err
	}
	_, in := g.deletion()
	return page.Done(n.url, "Deleted %s.", g.id), step{in: in}.call(r, false)
}
