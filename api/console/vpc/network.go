package vpc

import (
	"cmp"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// A network is a VPC with the parts of it that the user may read.
type network struct {
	wire.Vpc
	id, url string

	subnets    []subnet // by zone
	tables     []*table // the main one first
	gateways   []gateway
	otherSites []ui.Option // the route tables of local gateways that it is not associated with

	subnetsErr, tablesErr error
	gatewayErrs           []error
}

// A subnet is a subnet with the route table that applies to it.
type subnet struct {
	wire.Subnet
	id          string
	table       *table // nil if the tables could not be read
	association string // "" if it follows the main table
}

// A table is a route table.
type table struct {
	wire.RouteTable
	id, url string
	main    bool
}

func load(r *page.Request, id string) (*network, error) {
	out, err := r.Call[wire.DescribeVpcsOutput](&wire.DescribeVpcsInput{VpcIds: []string{id}})
	if err != nil {
		return nil, err
	}
	n := &network{Vpc: out.Vpcs[0], id: id, url: ui.Resource(id).URL} // a missing one is an error
	n.readParts(r)
	return n, nil
}

func (n *network) readParts(r *page.Request) {
	n.tablesErr = n.readTables(r)
	n.subnetsErr = n.readSubnets(r)
	n.readGateways(r)
}

func (n *network) readTables(r *page.Request) error {
	out, err := r.Call[wire.DescribeRouteTablesOutput](
		&wire.DescribeRouteTablesInput{Filters: lookup.Filters("vpc-id", n.id)})
	if err != nil {
		return err
	}
	for _, w := range out.RouteTables {
		t := &table{RouteTable: w, id: query.Val(w.RouteTableId)}
		t.url = n.url + "/route-tables/" + t.id
		t.main = slices.ContainsFunc(w.Associations, func(a wire.RouteTableAssociation) bool { return query.Val(a.Main) })
		n.tables = append(n.tables, t)
	}
	ui.SortFunc(n.tables, func(a, b *table) int { return cmp.Compare(a.order(), b.order()) })
	return nil
}

func (t *table) order() string {
	if t.main {
		return ""
	}
	return nameOr(t.id, t.Tags) + t.id
}

func (n *network) readSubnets(r *page.Request) error {
	out, err := r.Call[wire.DescribeSubnetsOutput](&wire.DescribeSubnetsInput{Filters: lookup.Filters("vpc-id", n.id)})
	if err != nil {
		return err
	}
	for _, w := range out.Subnets {
		s := subnet{Subnet: w, id: query.Val(w.SubnetId)}
		for _, t := range n.tables {
			if t.main {
				s.table = t
			}
			for _, a := range t.Associations {
				if query.Val(a.SubnetId) == s.id {
					s.table, s.association = t, query.Val(a.RouteTableAssociationId)
				}
			}
		}
		n.subnets = append(n.subnets, s)
	}
	ui.SortFunc(n.subnets, func(a, b subnet) int {
		return cmp.Or(cmp.Compare(query.Val(a.AvailabilityZone), query.Val(b.AvailabilityZone)),
			cmp.Compare(nameOr(a.id, a.Tags), nameOr(b.id, b.Tags)))
	})
	return nil
}

func (n *network) link() ui.Value { return ui.Named(n.id, tag.Name(n.Tags)) }
func (s *subnet) link() ui.Value  { return ui.Named(s.id, tag.Name(s.Tags)) }

// formPage returns a page that leads back to the VPC.
func (n *network) formPage(title, intro string, f *ui.Form) *ui.Page {
	return &ui.Page{Title: title, Parent: n.link(), Intro: intro, Form: f}
}

func (s *subnet) blocks() (cidrs []string) {
	if s.CidrBlock != nil {
		cidrs = append(cidrs, *s.CidrBlock)
	}
	for _, b := range s.Ipv6CidrBlockAssociationSet {
		cidrs = append(cidrs, query.Val(b.Ipv6CidrBlock))
	}
	return cidrs
}

// access returns a badge that says whether the subnet is public, or nothing if that is not known.
func (s *subnet) access() ui.Value {
	switch {
	case s.table == nil:
		return ui.Value{}
	case s.table.public():
		return ui.Badge("Public", ui.Good)
	}
	return ui.Badge("Private", ui.Neutral)
}

// public reports whether t has a working route to an internet gateway, which is AWS's definition of a public subnet.
func (t *table) public() bool {
	return slices.ContainsFunc(t.Routes, func(w wire.Route) bool {
		return kindOf(targetOf(&w)) == internetGateway && !blackhole(&w)
	})
}

func (t *table) label() string {
	if t.main {
		return tag.Label(t.id, t.Tags) + ", the main table"
	}
	return tag.Label(t.id, t.Tags)
}

// tableOptions returns the route tables as choices.
func (n *network) tableOptions() (options []ui.Option) {
	for _, t := range n.tables {
		access := ": private"
		if t.public() {
			access = ": public"
		}
		options = append(options, ui.Option{Value: t.id, Label: t.label() + access})
	}
	return options
}

// users returns links to the subnets that use a table.
func (n *network) users(t *table) (links []ui.Value) {
	for _, s := range n.subnets {
		if s.table == t {
			links = append(links, s.link())
		}
	}
	return links
}
