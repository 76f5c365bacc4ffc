// Package vpc has the console's pages for VPCs, with their subnets, route tables and gateways.
package vpc

import (
	"cmp"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/networkacl"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/resourcemap"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/vpcs", list)
	o.Page("/vpcs/{id}", owner.EC2.Mark(detail))
	o.Form("/vpcs/create", createForm, create)
	o.Form("/vpcs/{id}/delete", owner.EC2.Mark(deleteForm), remove)
	o.Form("/vpcs/{id}/aws-names", awsNamesForm, setAWSNames)

	o.Form("/vpcs/{id}/internet-gateway/add", addGatewayForm, addGateway)
	o.Form("/vpcs/{id}/internet-gateway/{gateway}/delete", ownerOf("gateway").Mark(deleteGatewayForm), deleteGateway)
	o.Form("/vpcs/{id}/nat-gateways/create", natForm, createNAT)
	o.Page("/vpcs/{id}/gateways/commands", gatewayCommands)
	o.Form("/vpcs/{id}/gateways/{gateway}/delete", ownerOf("gateway").Mark(deleteOtherForm), deleteOther)
	o.Form("/vpcs/{id}/local-gateways/add", associateForm, associate)
	o.Form("/vpcs/{id}/local-gateways/{association}/delete", disassociateForm, disassociate)

	o.Form("/vpcs/{id}/route-tables/create", createTableForm, createTable)
	o.Form("/vpcs/{id}/route-tables/{table}/rename", ownerOf("table").Mark(renameTableForm), renameTable)
	o.Form("/vpcs/{id}/route-tables/{table}/delete", ownerOf("table").Mark(deleteTableForm), deleteTable)
	o.Form("/vpcs/{id}/route-tables/{table}/routes/add", addRouteForm, addRoute)
	o.Form("/vpcs/{id}/route-tables/{table}/routes/edit", ownerOf("table").Mark(editRouteForm), editRoute)
	o.Form("/vpcs/{id}/route-tables/{table}/routes/delete", ownerOf("table").Mark(deleteRouteForm), deleteRoute)

	o.Form("/vpcs/{id}/subnets/create", createSubnetForm, createSubnet)
	o.Page("/subnets/{id}", owner.EC2.Mark(subnetDetail))
	o.Form("/subnets/{id}/route-table", chooseTableForm, chooseTable)
	o.Form("/subnets/{id}/public-ip", publicIPForm, setPublicIP)
	o.Form("/subnets/{id}/delete", owner.EC2.Mark(deleteSubnetForm), deleteSubnet)
}

// ownerOf finds the stack of the part of a VPC that a wildcard of the path names.
func ownerOf(wildcard string) owner.Finder {
	return owner.Converted("AWS::EC2::", func(r *page.Request, _ string) string { return r.PathValue(wildcard) })
}

var parent = ui.Link("VPCs", "/vpcs")

// blocks returns the CIDR blocks of a VPC, those of IPv4 first.
func blocks(v *wire.Vpc) (cidrs []string) {
	for _, b := range v.CidrBlockAssociationSet {
		cidrs = append(cidrs, query.Val(b.CidrBlock))
	}
	for _, b := range v.Ipv6CidrBlockAssociationSet {
		cidrs = append(cidrs, query.Val(b.Ipv6CidrBlock))
	}
	return cidrs
}

func monoList(texts []string) (v ui.Value) {
	for _, text := range texts {
		v.Items = append(v.Items, ui.Mono(text))
	}
	return v
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create VPC", "/vpcs/create", "ec2:CreateVpc")
	t := ui.Table{Label: "VPCs", Columns: []string{"Name", "Address ranges", "Default"},
		Empty: ui.Empty{Text: "No VPCs yet. Create one to give your instances a network.", Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		out, err := r.Call[wire.DescribeVpcsOutput](&wire.DescribeVpcsInput{Filters: lookup.Only("vpc-id", rows.IDs)})
		for _, v := range out.Vpcs {
			id := query.Val(v.VpcId)
			rows.Add(id, ui.Named(id, tag.Name(v.Tags)), monoList(blocks(&v)), ui.YesNo(query.Val(v.IsDefault)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Watch{Rows: "vpc"}})
	return &ui.Page{Title: "VPCs", Live: true, Actions: []ui.Action{create.As(ui.Primary)},
		Body: []ui.Component{t}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(n.id))
	d.Add("Address ranges", monoList(blocks(&n.Vpc)))
	d.Add("Default VPC", ui.YesNo(query.Val(n.IsDefault)))
	d.Add("AWS host names", ui.Value{Text: n.awsNames()})
	d.Add("Security groups", ui.Link("Show its groups", page.URL("/security-groups", "vpc", n.id)))
	return &ui.Page{Title: n.link().Text, Parent: parent, Live: true, Styles: []string{resourcemap.Styles},
		Actions: []ui.Action{r.Action("Change AWS host names", n.url+"/aws-names", "ec2:CreateTags"),
			r.Action("Delete VPC", n.url+"/delete", "ec2:DeleteVpc").As(ui.Danger)},
		Body: []ui.Component{ui.Box("Details", d), n.mapSection(r), n.gatewaySection(r), networkacl.Section(r, n.id),
			tag.Section(r, n.id, n.Tags)},
	}, nil
}

// label returns how a sentence or a choice names a Value that has a name above an ID.
func label(v ui.Value) string {
	if v.Note == "" {
		return v.Text
	}
	return v.Text + " (" + v.Note + ")"
}

// progress records the steps of an action that takes several calls, so that a failure can say what has been done.
type progress []string

func (p *progress) add(step string) { *p = append(*p, step) }

// outcome reports success with text. After a failure that has changed nothing, the form is shown again.
func (p progress) outcome(url, text string, err error) (page.Outcome, error) {
	if err == nil || len(p) == 0 {
		return page.Done(url, "%s", text), err
	}
	return page.Partly(url, "Only partly done: "+strings.Join(p, ", ")+". The next step failed:", err), nil
}

// nameOr returns the name in tags, or else the ID.
func nameOr(id string, tags []wire.Tag) string { return cmp.Or(tag.Name(tags), id) }
