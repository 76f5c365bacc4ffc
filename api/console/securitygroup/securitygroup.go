// Package securitygroup has the console's pages for security groups and their rules.
package securitygroup

import (
	"cmp"
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/nic"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/traffic"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/security-groups", list)
	o.Page("/security-groups/{id}", owner.EC2.Mark(detail))
	o.Form("/security-groups/create", createForm, create)
	o.Form("/security-groups/delete", owner.EC2.Mark(deleteForm), remove)
	for _, d := range []direction{inbound, outbound} {
		o.Form("/security-groups/{id}/"+d.name+"/add", d.addForm, d.add)
		o.Form("/security-groups/{id}/"+d.name+"/{rule}/edit", owner.EC2.Mark(d.editForm), d.edit)
		o.Form("/security-groups/{id}/"+d.name+"/{rule}/delete", owner.EC2.Mark(d.deleteForm), d.remove)
	}
}

var parent = ui.Link("Security groups", "/security-groups")

func describe(r *page.Request, in wire.DescribeSecurityGroupsInput) ([]wire.SecurityGroup, error) {
	out, err := r.Call[wire.DescribeSecurityGroupsOutput](&in)
	return out.SecurityGroups, err
}

// A group is a security group with all groups of its VPC, which its rules can name.
type group struct {
	wire.SecurityGroup
	id, url   string
	neighbors cache.Index[neighbor]
}

// A neighbor is a group in the same VPC.
type neighbor struct {
	name  string
	peers []string // the groups that its rules name
}

func load(r *page.Request, id string) (*group, error) {
	found, err := describe(r, wire.DescribeSecurityGroupsInput{GroupIds: []string{id}})
	if err != nil {
		return nil, err
	}
	g := &group{SecurityGroup: found[0], id: id, url: ui.Resource(id).URL} // a missing one is an error
	g.neighbors, err = neighbors(r, query.Val(g.VpcId))
	return g, err
}

func neighbors(r *page.Request, vpc string) (cache.Index[neighbor], error) {
	return page.Indexed(r, "names of the groups in "+vpc, cache.Watch{Rows: "security_group"},
		func(ids []string) (entries []cache.Entry[neighbor], _ error) {
			groups, err := describe(r, wire.DescribeSecurityGroupsInput{Filters: lookup.Only("group-id", ids, "vpc-id", vpc)})
			for _, g := range groups {
				e := cache.Entry[neighbor]{ID: *g.GroupId, Value: neighbor{name: query.Val(g.GroupName)}}
				for _, p := range slices.Concat(g.IpPermissions, g.IpPermissionsEgress) {
					for _, pair := range p.UserIdGroupPairs {
						e.Value.peers = append(e.Value.peers, query.Val(pair.GroupId))
					}
				}
				entries = append(entries, e)
			}
			return entries, err
		})
}

func link(g *wire.SecurityGroup) ui.Value {
	return ui.Named(query.Val(g.GroupId), query.Val(g.GroupName))
}

// referrers returns the other groups whose rules name g.
func (g *group) referrers() (links []ui.Value) {
	for _, other := range g.neighbors.Entries {
		if other.ID != g.id && slices.Contains(other.Value.peers, g.id) {
			links = append(links, ui.Named(other.ID, other.Value.name))
		}
	}
	return links
}

func (g *group) isDefault() bool { return query.Val(g.GroupName) == "default" }

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create security group", "/security-groups/create", "ec2:CreateSecurityGroup")
	t := ui.Table{Label: "Security groups", Columns: []string{"Name", "Description", "Allows inbound", "VPC"},
		Bulk: []ui.Action{r.Action("Delete", "/security-groups/delete", "ec2:DeleteSecurityGroup").As(ui.Danger)},
		Empty: ui.Empty{Text: "No security groups yet. Create a VPC first; each one comes with a default group.",
			Actions: []ui.Action{r.Action("Create VPC", "/vpcs/create", "ec2:CreateVpc")}}}
	read := func(rows *page.Rows) error {
		groups, err := describe(r, wire.DescribeSecurityGroupsInput{Filters: lookup.Only("group-id", rows.IDs)})
		for _, g := range groups {
			rows.Add(query.Val(g.GroupId), link(&g), ui.Text(query.Val(g.Description)), traffic.Summary(g.IpPermissions),
				ui.Resource(query.Val(g.VpcId)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"VPC"},
		Watch: cache.Watch{Rows: "security_group"}})
	return &ui.Page{Title: "Security groups", Live: true, Actions: []ui.Action{create.As(ui.Primary)},
		Body: []ui.Component{t}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	g, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(g.id))
	d.Add("Description", ui.Text(query.Val(g.Description)))
	d.Add("VPC", ui.Resource(query.Val(g.VpcId)))
	d.Add("Named in the rules of", ui.List(g.referrers()...))
	remove := r.Action("Delete group", page.URL("/security-groups/delete", "id", g.id), "ec2:DeleteSecurityGroup")
	if g.isDefault() {
		remove.Disabled = defaultStays
	}
	rules, err := describeRules(r, g.id)
	return &ui.Page{Title: query.Val(g.GroupName), Parent: parent, Actions: []ui.Action{remove.As(ui.Danger)},
		Body: []ui.Component{
			ui.Box("Details", d),
			inbound.section(r, g, rules, err),
			outbound.section(r, g, rules, err),
			nic.Section(r, "group-id", g.id,
				ui.Empty{Text: "Nothing uses this group. Choose it when you launch an instance."}),
			tag.Section(r, g.id, g.Tags),
		}}, nil
}

func createForm(r *page.Request) (*ui.Page, error) {
	vpc, err := lookup.VpcField(r, "The ID of a VPC. Leave it empty for the default VPC.")
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Create security group", Parent: parent,
		Intro: "A new group allows all outbound traffic and no inbound traffic. You can add rules in the next step.",
		Form: &ui.Form{Submit: "Create", Permission: "ec2:CreateSecurityGroup", Fields: []ui.Field{
			{Name: "GroupName", Label: "Name", Required: true, Causes: []string{"group name", "InvalidGroup.Duplicate"}},
			{Name: "GroupDescription", Label: "Description", Causes: []string{"group description"},
				Help: "The name and the description cannot be changed later."},
			vpc,
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name := r.Value("GroupName")
	out, err := r.Call[wire.CreateSecurityGroupOutput](&wire.CreateSecurityGroupInput{GroupName: &name,
		Description: new(cmp.Or(r.Value("GroupDescription"), name)), VpcId: r.Optional("VpcId")})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(ui.Resource(query.Val(out.GroupId)).URL, "Created the security group %s.", name), nil
}
