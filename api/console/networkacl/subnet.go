package networkacl

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const replaceAssociation = "ec2:ReplaceNetworkAclAssociation"

// ofSubnet returns the ACL of a subnet, and the ID of their association.
func ofSubnet(r *page.Request, subnet string) (_ *wire.NetworkAcl, association *string, _ error) {
	acls, err := describe(r, "association.subnet-id", subnet)
	for _, a := range acls {
		for _, x := range a.Associations {
			if *x.SubnetId == subnet {
				return &a, x.NetworkAclAssociationId, nil
			}
		}
	}
	return nil, nil, cmp.Or(err, page.ErrNotFound)
}

// SubnetSection shows the ACL of a subnet.
func SubnetSection(r *page.Request, subnet string) ui.Section {
	const title = "Network ACL"
	a, _, err := ofSubnet(r, subnet)
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	return ui.Section{Title: title, Body: []ui.Component{ui.Details{{Label: "Filtered by", Value: link(a)}}},
		Actions: []ui.Action{r.Action("Choose network ACL", ui.Resource(subnet).URL+"/network-acl", replaceAssociation)}}
}

func chooseForm(r *page.Request) (*ui.Page, error) {
	subnet := r.PathValue("id")
	current, _, err := ofSubnet(r, subnet)
	if err != nil {
		return nil, err
	}
	acls, err := describe(r, "vpc-id", *current.VpcId)
	f := ui.Field{Name: "NetworkAclId", Label: "Network ACL", Type: ui.Select, Value: *current.NetworkAclId}
	for _, a := range acls {
		label := tag.Label(*a.NetworkAclId, a.Tags)
		if query.Val(a.IsDefault) {
			label += ", the default"
		}
		f.Options = append(f.Options, ui.Option{Value: *a.NetworkAclId, Label: label})
	}
	return &ui.Page{Title: "Choose network ACL", Parent: ui.Resource(subnet),
		Intro: "Its rules apply at once, which can break open connections.",
		Form:  &ui.Form{Submit: "Save", Permission: replaceAssociation, Fields: []ui.Field{f}}}, err
}

func choose(r *page.Request) (page.Outcome, error) {
	subnet := r.PathValue("id")
	_, association, err := ofSubnet(r, subnet)
	if err == nil {
		err = r.Exec(r.Bind(&wire.ReplaceNetworkAclAssociationInput{AssociationId: association}, "NetworkAclId"))
	}
	return page.Done(ui.Resource(subnet).URL, "The subnet now uses the network ACL %s.", r.Value("NetworkAclId")), err
}
