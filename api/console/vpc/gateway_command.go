package vpc

import (
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// gatewayCommands shows how to create the gateways that have no form.
func gatewayCommands(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	vpc, table := []string{"--vpc-id", n.id}, "ROUTE_TABLE_ID"
	if len(n.tables) > 0 {
		table = n.tables[0].id
	}
	command := func(label, subcommand string, options ...[]string) ui.Component {
		return ui.Code{Label: label, Text: lookup.Command(r.Site, subcommand, options...)}
	}
	p := n.formPage("Add another gateway", "Create these with the AWS CLI, and replace the words in capitals. "+
		"The VPC's page then shows them, and can delete them.", nil)
	p.Body = []ui.Component{
		command("Egress-only internet gateway, for IPv6", "create-egress-only-internet-gateway", vpc),
		command("Endpoint for S3", "create-vpc-endpoint", vpc,
			[]string{"--service-name", "com.amazonaws." + r.Site.Region + ".s3"}, []string{"--route-table-ids", table}),
		command("Peering connection", "create-vpc-peering-connection", vpc, []string{"--peer-vpc-id", "OTHER_VPC_ID"}),
		command("Accept a peering connection, as the owner of the other VPC", "accept-vpc-peering-connection",
			[]string{"--vpc-peering-connection-id", "CONNECTION_ID"})}
	return p, nil
}
