package vpc

import (
	"net/netip"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func zoneField(r *page.Request, label string) ui.Field {
	return lookup.Choice(r, ui.Field{Name: "AvailabilityZone", Label: label}, lookup.Zones)
}

func createForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create VPC", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "ec2:CreateVpc", Fields: []ui.Field{
			nameField,
			{Name: "CidrBlock", Label: "IPv4 range", Value: "10.0.0.0/16", Required: true,
				Causes: []string{"InvalidVpc.Range"},
				Help:   "From /16 to /28. VPCs can be peered only if their ranges do not overlap."},
			{Name: "public-subnet", Label: "Add a public subnet and an internet gateway", Type: ui.Checkbox, Value: "true",
				Help: "Instances in this subnet get a public IP address. Without a subnet, nothing can be launched yet."},
			zoneField(r, "Zone of the subnet"),
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateVpcOutput](
		&wire.CreateVpcInput{CidrBlock: r.Optional("CidrBlock"), TagSpecifications: tag.Named("vpc", r.Value("Name"))})
	if err != nil {
		return page.Outcome{}, err
	}
	id := query.Val(out.Vpc.VpcId)
	r.OnFailure(ui.Resource(id), func() error { return r.Exec(&wire.DeleteVpcInput{VpcId: &id}) })
	if r.Value("public-subnet") != "" {
		err = addPublicSubnet(r, &network{Vpc: *out.Vpc, id: id})
	}
	return page.Done(ui.Resource(id).URL, "Created the VPC %s.", id), err
}

// addPublicSubnet uses a table of its own, so that subnets that are added later are private.
func addPublicSubnet(r *page.Request, n *network) error {
	table, err := newTable(r, n.id, "public")
	if err != nil {
		return err
	}
	r.OnFailure(ui.Mono(table), func() error { return r.Exec(&wire.DeleteRouteTableInput{RouteTableId: &table}) })
	if _, err := attachGateway(r, n.id, table); err != nil {
		return err
	}
	_, err = newSubnet(r, &wire.CreateSubnetInput{VpcId: &n.id, CidrBlock: new(n.freeBlock()),
		TagSpecifications: tag.Named("subnet", "public")}, table, true)
	return err
}

// newSubnet creates a subnet in the form's zone, and sets what CreateSubnet has no parameters for. table may be "".
func newSubnet(r *page.Request, in *wire.CreateSubnetInput, table string, publicIP bool) (string, error) {
	out, err := r.Call[wire.CreateSubnetOutput](r.Bind(in, "AvailabilityZone"))
	if err != nil {
		return "", err
	}
	id := query.Val(out.Subnet.SubnetId)
	r.OnFailure(ui.Resource(id), func() error { return r.Exec(&wire.DeleteSubnetInput{SubnetId: &id}) })
	if table != "" {
		err = r.Exec(&wire.AssociateRouteTableInput{RouteTableId: &table, SubnetId: &id})
	}
	if err == nil && publicIP {
		err = mapPublicIP(r, id, true)
	}
	return id, err
}

// freeBlock suggests a subnet's IPv4 range: the first free /24, or a smaller one so that more fit.
func (n *network) freeBlock() string {
	const smallest = 28
	var used []netip.Prefix
	for _, s := range n.subnets {
		if p, err := netip.ParsePrefix(query.Val(s.CidrBlock)); err == nil {
			used = append(used, p)
		}
	}
	for bits := 24; bits <= smallest; bits++ {
		for _, b := range n.CidrBlockAssociationSet {
			whole, err := netip.ParsePrefix(query.Val(b.CidrBlock))
			if err != nil || bits < min(whole.Bits()+1, smallest) {
				continue
			}
			for p := netip.PrefixFrom(whole.Addr(), bits); whole.Contains(p.Addr()); p = next(p) {
				if !slices.ContainsFunc(used, p.Overlaps) {
					return p.String()
				}
			}
		}
	}
	return ""
}

// next returns the block of the same size that follows p, which has at most 256 addresses.
func next(p netip.Prefix) netip.Prefix {
	a := p.Addr()
	for range 1 << (a.BitLen() - p.Bits()) {
		a = a.Next()
	}
	return netip.PrefixFrom(a, p.Bits())
}

func createSubnetForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	fields := []ui.Field{nameField, zoneField(r, "Zone"),
		{Name: "CidrBlock", Label: "IPv4 range", Value: n.freeBlock(), Required: true,
			Help: "A free part of the VPC's " + query.Val(n.CidrBlock) + ", from /16 to /28."}}
	if len(n.Ipv6CidrBlockAssociationSet) > 0 {
		fields = append(fields, ui.Field{Name: "Ipv6CidrBlock", Label: "IPv6 range", Causes: []string{"ipv6CidrBlock"},
			Help: "A free /64 of the VPC's " + query.Val(n.Ipv6CidrBlockAssociationSet[0].Ipv6CidrBlock) + "."})
	}
	if tables := n.tableOptions(); len(tables) > 1 {
		tables[0].Value = "" // the main table applies without an association
		fields = append(fields, ui.Field{Name: "RouteTableId", Label: "Route table", Type: ui.Select, Options: tables})
	}
	return n.formPage("Create subnet", "",
		&ui.Form{Submit: "Create", Permission: "ec2:CreateSubnet", Fields: append(fields, publicIPField(false))}), nil
}

func createSubnet(r *page.Request) (page.Outcome, error) {
	vpc := r.PathValue("id")
	in := &wire.CreateSubnetInput{VpcId: &vpc, TagSpecifications: tag.Named("subnet", r.Value("Name"))}
	id, err := newSubnet(r, r.Bind(in, "CidrBlock", "Ipv6CidrBlock"), r.Value("RouteTableId"),
		r.Checked("MapPublicIpOnLaunch"))
	return page.Done(ui.Resource(vpc).URL, "Created the subnet %s.", id), err
}
