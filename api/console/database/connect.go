package database

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/nic"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/traffic"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const (
	authorize   = "ec2:AuthorizeSecurityGroupIngress"
	clientInput = "client"
	groupInput  = "GroupId"

	duplicateRule = "InvalidPermission.Duplicate"
)

// clients lists the rules that open d's port.
func (d *database) clients(r *page.Request) ui.Section {
	t := ui.Table{Label: "Who can connect", Columns: []string{"Client", "Traffic", "Rule of", ""},
		Empty: ui.Empty{Text: "Nobody yet. Choose Connect to admit an instance or a web service."}}
	s := ui.Section{Title: t.Label, Actions: []ui.Action{r.Action("Connect", d.url("connect"), authorize)}}
	rules, err := d.rules(r)
	if err != nil {
		s.Body = []ui.Component{ui.Failed(err)}
		return s
	}
	names := clientNames(r, d.vpc(), rules)
	for _, x := range rules {
		group := ui.Resource(*x.GroupId)
		t.Add("", names[sourceOf(&x)], traffic.Of(x.IpProtocol, x.FromPort, x.ToPort).Value(), group,
			ui.Buttons(r.Action("Delete rule", group.URL+"/inbound/"+*x.SecurityGroupRuleId+"/delete",
				"ec2:RevokeSecurityGroupIngress").As(ui.Danger)))
	}
	s.Body = []ui.Component{t}
	return s
}

func (d *database) rules(r *page.Request) (open []ec2.SecurityGroupRule, _ error) {
	if d.groups == nil { // an empty filter would select all groups
		return nil, nil
	}
	out, err := r.Call[ec2.DescribeSecurityGroupRulesOutput](
		&ec2.DescribeSecurityGroupRulesInput{Filters: lookup.Only("group-id", d.groups)})
	for _, x := range out.SecurityGroupRules {
		m := traffic.Of(x.IpProtocol, x.FromPort, x.ToPort)
		if !query.Val(x.IsEgress) && (m == traffic.All || m.Protocol == "tcp" && m.From <= d.port && d.port <= m.To) {
			open = append(open, x)
		}
	}
	return open, err
}

func sourceOf(x *ec2.SecurityGroupRule) string {
	return cmp.Or(query.Val(x.CidrIpv4), query.Val(x.CidrIpv6), query.Val(x.PrefixListId),
		query.Val(query.Val(x.ReferencedGroupInfo).GroupId))
}

// clientNames says whom the source of each rule admits now. What the user may not look up keeps its ID or address.
func clientNames(r *page.Request, vpc string, rules []ec2.SecurityGroupRule) map[string]ui.Value {
	names := map[string]ui.Value{}
	var groups, addresses []string
	for _, x := range rules {
		source := sourceOf(&x)
		names[source] = ui.Mono(source)
		switch address, single := strings.CutSuffix(query.Val(x.CidrIpv4), "/32"); {
		case single:
			addresses, names[source] = append(addresses, address),
				ui.Value{Text: source, Mono: true, Note: query.Val(x.Description)}
		case x.ReferencedGroupInfo != nil:
			groups = append(groups, source)
		case strings.HasSuffix(source, "/0"):
			names[source] = ui.Value{Text: "Anywhere", Note: source}
		}
	}
	found, _ := lookup.Among(groups, func(ids []string) ([]ec2.SecurityGroup, error) { return securityGroups(r, ids) })
	for _, g := range found {
		v := ui.Named(*g.GroupId, *g.GroupName)
		v.Note = "Everything in this security group"
		if stack := serviceOf(&g); stack != "" {
			v = lookup.ServiceLink(stack)
			v.Note = "Web service"
		}
		names[*g.GroupId] = v
	}
	interfaces, _ := lookup.Among(addresses, func(some []string) ([]ec2.NetworkInterface, error) {
		return nic.Describe(r,
			ec2.DescribeNetworkInterfacesInput{Filters: lookup.Only("addresses.private-ip-address", some, "vpc-id", vpc)})
	})
	owners := nic.InstanceNames(r, interfaces)
	for n := range interfaces {
		for _, a := range interfaces[n].PrivateIpAddresses {
			v := owners.Owner(&interfaces[n])
			v.Note = "At " + query.Val(a.PrivateIpAddress)
			names[query.Val(a.PrivateIpAddress)+"/32"] = v
		}
	}
	return names
}

func securityGroups(r *page.Request, ids []string, filters ...string) ([]ec2.SecurityGroup, error) {
	out, err := r.Call[ec2.DescribeSecurityGroupsOutput](
		&ec2.DescribeSecurityGroupsInput{Filters: lookup.Only("group-id", ids, filters...)})
	return out.SecurityGroups, err
}

// serviceOf returns the stack of the web service whose instances have a group, or "".
func serviceOf(g *ec2.SecurityGroup) string {
	if !slices.ContainsFunc(g.Tags, func(t ec2.Tag) bool {
		return query.Val(t.Key) == "aws:cloudformation:logical-id" && query.Val(t.Value) == lookup.ServiceGroup
	}) {
		return ""
	}
	return lookup.ServiceOf(g.Tags)
}

// Reachable lists the security groups whose rules admit that of a web service, such as those of its databases.
func Reachable(r *page.Request, group string) ui.Component {
	if group == "" {
		return nil
	}
	t := ui.Table{Label: "Databases", Columns: []string{"Security group that admits the service", "Description"},
		Empty: ui.Empty{Text: "The service is connected to no database."}}
	admitting, err := page.Items(r, page.Collection[ec2.SecurityGroup]{Name: "groups that admit " + group,
		Table: "security_group", Key: func(g *ec2.SecurityGroup) (id, order string) { return *g.GroupId, "" },
		List: func(ids []string) ([]ec2.SecurityGroup, error) {
			return securityGroups(r, ids, "ip-permission.group-id", group)
		}})
	for _, g := range admitting {
		t.Add("", ui.Named(*g.GroupId, *g.GroupName), ui.Text(query.Val(g.Description)))
	}
	s := ui.Section{Title: t.Label, Body: []ui.Component{t}, Actions: []ui.Action{ConnectAction(r, group)}}
	if err != nil {
		s.Body[0] = ui.Failed(err)
	} else if t.Rows != nil {
		s.Body = append(s.Body, ui.Paragraph("Before you delete the service, delete its rules in these groups."))
	}
	return s
}

// clientChoices returns the web services of a VPC, then its instances, and then its other security groups.
func clientChoices(r *page.Request, vpc string) ([]ui.Option, error) {
	groups, err := lookup.AllGroups(r, vpc)
	if err != nil {
		return nil, err
	}
	var services, machines, others []ui.Option
	for _, g := range groups {
		if stack := serviceOf(&g); stack != "" {
			services = append(services, ui.Option{Value: *g.GroupId, Label: "Web service " + owner.StackLink(stack).Text})
		} else {
			others = append(others, ui.Option{Value: *g.GroupId, Label: "Everything in the security group " + *g.GroupName})
		}
	}
	found, err := lookup.Instances(r, ec2.DescribeInstancesInput{MaxResults: lookup.ChoicesPage(),
		Filters: lookup.Filters("vpc-id", vpc, "instance-state-name", "pending,running,stopping,stopped")})
	for n := range found {
		if i := &found[n]; owner.FromTags(i.Tags).Group == "" { // a replacement would have another address
			machines = append(machines, ui.Option{Value: *i.InstanceId,
				Label: "Instance " + tag.Label(*i.InstanceId, i.Tags)})
		}
	}
	return slices.Concat(services, machines, others), err
}

func connectForm(r *page.Request, d *database) *ui.Page {
	p := &ui.Page{Title: "Connect to " + d.name, Parent: d.link()}
	if d.vpc() == "" {
		p.Intro = "The cluster has no instances. Add one first."
		return p
	}
	client := lookup.Choice(r, ui.Field{Name: clientInput, Label: "Client", Required: true},
		lookup.CachedChoices("database clients in "+d.vpc(), cache.Tables("instance", "security_group"),
			func(r *page.Request) ([]ui.Option, error) { return clientChoices(r, d.vpc()) }))
	client.Help = cmp.Or(client.Help, "An instance is admitted by its private address, so delete the rule when you "+
		"terminate it. A web service is admitted by its security group, which cannot be deleted while the rule exists.")
	if asked := r.URL.Query().Get(clientInput); asked != "" {
		lookup.Preset(&client, asked)
	}
	group := ui.Field{Name: groupInput, Label: "Add the rule to", Type: ui.Select, Options: ui.Options(d.groups...),
		Help: "The rule also applies to whatever else has this security group, such as a restored copy."}
	p.Intro = fmt.Sprintf("This opens TCP port %d to a client in the database's VPC. It still needs a password.", d.port)
	p.Form = &ui.Form{Submit: "Connect", Permission: authorize, Fields: []ui.Field{client, group}}
	return p
}

func connect(r *page.Request) (page.Outcome, error) {
	d, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	client, group := r.Value(clientInput), r.Value(groupInput)
	if !slices.Contains(d.groups, group) {
		return page.Outcome{}, page.Invalid(groupInput, "The database no longer has this security group.")
	}
	rule := ec2.IpPermission{IpProtocol: new("tcp"), FromPort: &d.port, ToPort: &d.port}
	if strings.HasPrefix(client, "sg-") {
		rule.UserIdGroupPairs = []ec2.UserIdGroupPair{{GroupId: &client}}
	} else {
		rule.IpRanges, err = addressOf(r, client, d.vpc())
	}
	if err != nil {
		return page.Outcome{}, page.InField(clientInput, err)
	}
	err = r.Exec(&ec2.AuthorizeSecurityGroupIngressInput{GroupId: &group, IpPermissions: []ec2.IpPermission{rule}})
	if cloud.FaultCode(err) == duplicateRule {
		return page.Done(d.link().URL, "The client could already connect."), nil
	}
	return page.Done(d.link().URL, "The client can now connect to %s.", d.name), err
}

func addressOf(r *page.Request, instance, vpc string) ([]ec2.IpRange, error) {
	if !strings.HasPrefix(instance, "i-") {
		return nil, page.Invalid(clientInput, "Enter the ID of an instance or a security group.")
	}
	i, err := lookup.Instance(r, instance)
	if err != nil {
		return nil, err
	}
	switch {
	case query.Val(i.VpcId) != vpc || i.PrivateIpAddress == nil:
		return nil, page.Invalid(clientInput, "The instance has no IPv4 address in the database's VPC, %s.", vpc)
	case owner.FromTags(i.Tags).Group != "":
		return nil, page.Invalid(clientInput, "An Auto Scaling group can replace this instance at any time. "+
			"Choose its web service or its security group instead.")
	}
	return []ec2.IpRange{{CidrIp: new(*i.PrivateIpAddress + "/32"), Description: new("Added for " + instance)}}, nil
}
