package vpc

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const everywhere = "0.0.0.0/0"

func addGatewayForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return n.formPage("Add internet gateway", "A subnet is public if its route table has a route to the gateway.",
		&ui.Form{Submit: "Add", Permission: "ec2:CreateInternetGateway", Fields: []ui.Field{
			{Name: "RouteTableId", Label: "Add a route to " + everywhere + " in", Type: ui.Select,
				Options: append([]ui.Option{{Label: "No route table"}}, n.tableOptions()...),
				Help:    "All subnets that use this table become public."},
		}}), nil
}

// attachGateway gives a VPC a new internet gateway, and returns its ID. table gets a route to it, unless that is "".
func attachGateway(r *page.Request, vpc, table string) (string, error) {
	out, err := r.Call[wire.CreateInternetGatewayOutput](&wire.CreateInternetGatewayInput{})
	if err != nil {
		return "", err
	}
	id := query.Val(out.InternetGateway.InternetGatewayId)
	r.OnFailure(ui.Mono(id), func() error { return r.Exec(&wire.DeleteInternetGatewayInput{InternetGatewayId: &id}) })
	if err := r.Exec(&wire.AttachInternetGatewayInput{InternetGatewayId: &id, VpcId: &vpc}); err != nil {
		return "", err
	}
	r.OnFailure(ui.Textf("The attachment of %s", id), func() error {
		return r.Exec(&wire.DetachInternetGatewayInput{InternetGatewayId: &id, VpcId: &vpc})
	})
	if table != "" {
		err = r.Exec(&wire.CreateRouteInput{RouteTableId: &table, DestinationCidrBlock: new(everywhere), GatewayId: &id})
	}
	return id, err
}

func addGateway(r *page.Request) (page.Outcome, error) {
	vpc := r.PathValue("id")
	id, err := attachGateway(r, vpc, r.Value("RouteTableId"))
	return page.Done(ui.Resource(vpc).URL, "Added the internet gateway %s.", id), err
}

func deleteGatewayForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	id := r.PathValue("gateway")
	p := ui.Confirmation{Verb: "Remove", What: "the internet gateway", Parent: n.link(),
		Permission: "ec2:DetachInternetGateway", Effect: "This detaches and deletes " + id +
			". All subnets become private. No instance may have a public IPv4 address."}.Page()
	if tables := n.tablesTo(id); tables != nil {
		p.Body = []ui.Component{danglingRoutes(tables)}
	}
	return p, nil
}

// gatewaySteps returns the calls that detach and delete an internet gateway.
func gatewaySteps(vpc, id string) []step {
	return []step{
		{&wire.DetachInternetGatewayInput{InternetGatewayId: &id, VpcId: &vpc}, "detached " + id},
		{&wire.DeleteInternetGatewayInput{InternetGatewayId: &id}, "deleted " + id},
	}
}

func deleteGateway(r *page.Request) (page.Outcome, error) {
	vpc := r.PathValue("id")
	done, err := run(r, gatewaySteps(vpc, r.PathValue("gateway")))
	return done.outcome(ui.Resource(vpc).URL, "Removed the internet gateway.", err)
}
