package vpc

import (
	"cmp"
	"strconv"

	"eucad/api/console/networkacl"
	"eucad/api/console/nic"
	"eucad/api/console/page"
	"eucad/api/console/resourcemap"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// loadSubnet returns the subnet that the URL names, and the parts of its VPC.
func loadSubnet(r *page.Request) (*network, *subnet, error) {
	id := r.PathValue("id")
	out, err := r.Call[wire.DescribeSubnetsOutput](&wire.DescribeSubnetsInput{SubnetIds: []string{id}})
	if err != nil {
		return nil, nil, err
	}
	vpc := query.Val(out.Subnets[0].VpcId) // a missing one is an error
	n, err := load(r, vpc)
	if ui.Denied(err) { // only the VPC's name is missing then
		n, err = &network{id: vpc, url: ui.Resource(vpc).URL}, nil
		n.readParts(r)
	}
	if err != nil {
		return nil, nil, err
	}
	if s := n.subnet(id); s != nil {
		return n, s, nil
	}
	return nil, nil, cmp.Or(n.subnetsErr, page.ErrNotFound)
}

// tableAction returns the action that gives the subnet another route table.
func (s *subnet) tableAction() string {
	if s.association == "" {
		return "ec2:AssociateRouteTable"
	}
	return "ec2:ReplaceRouteTableAssociation"
}

func subnetDetail(r *page.Request) (*ui.Page, error) {
	n, s, err := loadSubnet(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(s.id))
	d.Add("Zone", ui.Text(query.Val(s.AvailabilityZone)))
	d.Add("Address ranges", monoList(s.blocks()))
	d.Add("Free IPv4 addresses", ui.Number(query.Val(s.AvailableIpAddressCount)))
	d.Add("New instances get a public IP", ui.YesNo(query.Val(s.MapPublicIpOnLaunch)))
	d.Add("Default subnet of its zone", ui.YesNo(query.Val(s.DefaultForAz)))
	base := s.link().URL
	routes := resourcemap.Draw(n.lane(r, s.table, []subnet{*s}))
	if n.tablesErr != nil {
		routes = ui.Failed(n.tablesErr)
	}
	return &ui.Page{Title: s.link().Text, Parent: n.link(), Status: s.access(), Styles: []string{resourcemap.Styles},
		Actions: []ui.Action{r.Action("Change public IP setting", base+"/public-ip", "ec2:ModifySubnetAttribute"),
			r.Action("Delete subnet", base+"/delete", "ec2:DeleteSubnet").As(ui.Danger)},
		Body: []ui.Component{
			ui.Box("Details", d),
			ui.Section{Title: "Routes", Body: []ui.Component{routes},
				Actions: []ui.Action{r.Action("Choose route table", base+"/route-table", s.tableAction())}},
			networkacl.SubnetSection(r, s.id),
			nic.Section(r, "subnet-id", s.id, ui.Empty{Text: "This subnet is empty. Choose it when you launch an instance."}),
			tag.Section(r, s.id, s.Tags),
		}}, nil
}

func chooseTableForm(r *page.Request) (*ui.Page, error) {
	n, s, err := loadSubnet(r)
	if err != nil {
		return nil, err
	}
	if n.tablesErr != nil {
		return nil, n.tablesErr
	}
	return &ui.Page{Title: "Choose route table", Parent: s.link(),
		Intro: "The new routes apply at once, which can break open connections.",
		Form: &ui.Form{Submit: "Save", Permission: s.tableAction(), Fields: []ui.Field{
			{Name: "RouteTableId", Label: "Route table", Type: ui.Select, Value: s.table.id, Options: n.tableOptions()},
		}}}, nil
}

func chooseTable(r *page.Request) (page.Outcome, error) {
	n, s, err := loadSubnet(r)
	if err != nil {
		return page.Outcome{}, err
	}
	if n.tablesErr != nil {
		return page.Outcome{}, n.tablesErr
	}
	table := r.Optional("RouteTableId")
	if s.association == "" {
		err = r.Exec(&wire.AssociateRouteTableInput{RouteTableId: table, SubnetId: &s.id})
	} else {
		err = r.Exec(&wire.ReplaceRouteTableAssociationInput{RouteTableId: table, AssociationId: &s.association})
	}
	return page.Done(s.link().URL, "The subnet now uses the route table %s.", query.Val(table)), err
}

func publicIPField(on bool) ui.Field {
	return ui.Field{Name: "MapPublicIpOnLaunch", Label: "Give new instances a public IPv4 address", Type: ui.Checkbox,
		Value: strconv.FormatBool(on), Help: "The address is reachable only if the subnet is public."}
}

func publicIPForm(r *page.Request) (*ui.Page, error) {
	_, s, err := loadSubnet(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Change public IP setting", Parent: s.link(), Intro: "Existing instances are not changed.",
		Form: &ui.Form{Submit: "Save", Permission: "ec2:ModifySubnetAttribute",
			Fields: []ui.Field{publicIPField(query.Val(s.MapPublicIpOnLaunch))}}}, nil
}

func mapPublicIP(r *page.Request, subnet string, on bool) error {
	return r.Exec(&wire.ModifySubnetAttributeInput{SubnetId: &subnet,
		MapPublicIpOnLaunch: &wire.AttributeBooleanValue{Value: &on}})
}

func setPublicIP(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	return page.Done(ui.Resource(id).URL, "Saved the setting."), mapPublicIP(r, id, r.Value("MapPublicIpOnLaunch") != "")
}

func deleteSubnetForm(r *page.Request) (*ui.Page, error) {
	_, s, err := loadSubnet(r)
	if err != nil {
		return nil, err
	}
	p := ui.Confirmation{Verb: "Delete", What: "the subnet " + s.link().Text, Parent: s.link(),
		Effect:     "Its flow logs and CIDR reservations are deleted too. Its route table stays.",
		Permission: "ec2:DeleteSubnet", Fields: []ui.Field{{Name: "vpc", Type: ui.Hidden,
			Value: query.Val(s.VpcId)}}}.Page()
	p.Body, err = inUse(r, "subnet-id", s.id)
	if err != nil {
		p.Body = []ui.Component{ui.Failed(err)}
	}
	return p, nil
}

// inUse shows the interfaces that keep a VPC or a subnet from being deleted. It is nil if there are none.
func inUse(r *page.Request, filter, id string) ([]ui.Component, error) {
	owners, commands, err := nic.Obstacles(r, filter, id)
	if len(owners) == 0 {
		return nil, err
	}
	n := ui.Notice{Tone: ui.Warning, Title: "It is in use. First terminate or delete:", Items: owners}
	return []ui.Component{n, commands}, err
}

func deleteSubnet(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	return page.Done(cmp.Or(ui.Resource(r.Value("vpc")).URL, parent.URL), "Deleted the subnet %s.", id),
		r.Exec(&wire.DeleteSubnetInput{SubnetId: &id})
}
