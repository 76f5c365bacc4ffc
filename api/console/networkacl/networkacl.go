// Package networkacl has the console's pages for network ACLs, and their sections on the pages of VPCs and subnets.
package networkacl

import (
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

const root = "/network-acls"

// Register adds the pages.
func Register(o page.Router) {
	o.Form("/vpcs/{id}/network-acls/create", createForm, create)
	o.Form("/subnets/{id}/network-acl", chooseForm, choose)
	o.Page(root+"/{id}", owner.EC2.Mark(detail))
	o.Form(root+"/{id}/delete", owner.EC2.Mark(deleteForm), remove)
	for _, d := range directions {
		base := root + "/{id}/" + d.name
		o.Form(base+"/add", d.addForm, d.add)
		o.Form(base+"/{number}/edit", owner.EC2.Mark(d.editForm), d.edit)
		o.Form(base+"/{number}/delete", owner.EC2.Mark(d.deleteForm), d.remove)
	}
}

func describe(r *page.Request, filter, value string) ([]wire.NetworkAcl, error) {
	out, err := r.Call[wire.DescribeNetworkAclsOutput](&wire.DescribeNetworkAclsInput{
		Filters: []wire.Filter{{Name: &filter, Values: []string{value}}}})
	return out.NetworkAcls, err
}

// load returns the ACL that the URL names.
func load(r *page.Request) (*wire.NetworkAcl, error) {
	out, err := r.Call[wire.DescribeNetworkAclsOutput](
		&wire.DescribeNetworkAclsInput{NetworkAclIds: []string{r.PathValue("id")}})
	if err != nil {
		return nil, err
	}
	return &out.NetworkAcls[0], nil // a missing one is an error
}

func link(a *wire.NetworkAcl) ui.Value { return ui.Named(*a.NetworkAclId, tag.Name(a.Tags)) }

func subnets(a *wire.NetworkAcl) []ui.Value {
	return service.Convert(a.Associations,
		func(x *wire.NetworkAclAssociation) ui.Value { return ui.Resource(*x.SubnetId) })
}

// Section lists the ACLs of a VPC.
func Section(r *page.Request, vpc string) ui.Section {
	t := ui.Table{Label: "Network ACLs", Columns: []string{"Network ACL", "Default", "Subnets"}}
	acls, err := describe(r, "vpc-id", vpc)
	if err != nil {
		return ui.Box(t.Label, ui.Failed(err))
	}
	for _, a := range acls {
		t.Add("", link(&a), ui.YesNo(query.Val(a.IsDefault)), ui.Number(int64(len(a.Associations))))
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t}, Actions: []ui.Action{
		r.Action("Create network ACL", ui.Resource(vpc).URL+"/network-acls/create", "ec2:CreateNetworkAcl")}}
}

const defaultStays = "A default network ACL is deleted only with its VPC."

func detail(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(*a.NetworkAclId))
	d.Add("Default of its VPC", ui.YesNo(query.Val(a.IsDefault)))
	d.Add("Subnets", ui.List(subnets(a)...))
	remove := r.Action("Delete network ACL", link(a).URL+"/delete", "ec2:DeleteNetworkAcl").As(ui.Danger)
	if query.Val(a.IsDefault) {
		remove.Disabled = defaultStays
	}
	p := &ui.Page{Title: link(a).Text, Parent: ui.Resource(*a.VpcId), Actions: []ui.Action{remove},
		Intro: "The matching rule with the lowest number decides. Replies need a rule of their own, usually for the " +
			"ports 1024-65535.",
		Body: []ui.Component{ui.Box("Details", d)}}
	for _, direction := range directions {
		p.Body = append(p.Body, direction.section(r, a))
	}
	p.Body = append(p.Body, tag.Section(r, *a.NetworkAclId, a.Tags))
	return p, nil
}

func createForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create network ACL", Parent: ui.Resource(r.PathValue("id")),
		Intro: "A new ACL denies all traffic. Add rules to it, and then choose it on the page of a subnet.",
		Form: &ui.Form{Submit: "Create", Permission: "ec2:CreateNetworkAcl",
			Fields: []ui.Field{{Name: "Name", Label: "Name", Causes: []string{"tag value"}}}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateNetworkAclOutput](&wire.CreateNetworkAclInput{VpcId: new(r.PathValue("id")),
		ClientToken: service.Optional(r.ClientToken()), TagSpecifications: tag.Named("network-acl", r.Value("Name"))})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(link(out.NetworkAcl).URL, "Created the network ACL %s.", *out.NetworkAcl.NetworkAclId), nil
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	a, err := load(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "the network ACL " + link(a).Text, Parent: link(a),
		Permission: "ec2:DeleteNetworkAcl", Effect: "Its rules are deleted too."}
	if query.Val(a.IsDefault) {
		c.Effect, c.Refused = defaultStays, true
	} else if len(a.Associations) > 0 {
		c.Lead, c.Items, c.Refused = "First choose another network ACL for:", subnets(a), true
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	a, err := load(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(ui.Resource(*a.VpcId).URL, "Deleted the network ACL %s.", *a.NetworkAclId),
		r.Exec(&wire.DeleteNetworkAclInput{NetworkAclId: a.NetworkAclId})
}
