package balancer

import (
	"cmp"
	"strings"

	"eucad/api/console/function"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
)

// readGroups returns some target groups, or all.
func readGroups(r *page.Request, arns ...string) ([]wire.TargetGroup, error) {
	return r.All(&wire.DescribeTargetGroupsInput{TargetGroupArns: arns},
		func(out *wire.DescribeTargetGroupsOutput) []wire.TargetGroup { return out.TargetGroups })
}

// AllGroups returns the account's target groups.
func AllGroups(r *page.Request) ([]wire.TargetGroup, error) {
	return page.Items(r, page.Collection[wire.TargetGroup]{Name: "target groups", Table: "elb_target_group",
		Key:  func(x *wire.TargetGroup) (id, order string) { return *x.TargetGroupArn, "" },
		List: func([]string) ([]wire.TargetGroup, error) { return readGroups(r) }})
}

// ofFunction reports whether a group's target is a function. Such a group has no protocol, port or VPC.
func ofFunction(g *wire.TargetGroup) bool { return *g.TargetType == "lambda" }

func takesHTTP(g *wire.TargetGroup) bool { return ofFunction(g) || isHTTP(*g.Protocol) }

func portOf(port *int64) ui.Value {
	if port == nil {
		return ui.Value{}
	}
	return ui.Number(*port)
}

// targetLink leads to an instance or a function. names are those of instances.
func targetLink(id string, names map[string]string) ui.Value {
	if strings.HasPrefix(id, "arn:") {
		return function.Link(id)
	}
	return ui.Named(id, names[id])
}

func (s Sources) groupList(r *page.Request) (*ui.Page, error) {
	all, err := AllGroups(r)
	if err != nil {
		return nil, err
	}
	create := r.Action("Create target group", "/target-groups/create", prefix+"CreateTargetGroup")
	t := ui.Table{Label: "Target groups",
		Columns: []string{"Name", "Health", "Protocol", "Port", "Target type", "Load balancer"},
		Empty: ui.Empty{Text: "No target groups yet. A load balancer forwards to the instances or addresses in one.",
			Actions: []ui.Action{create}}}
	for _, g := range all {
		t.Add(*g.TargetGroupArn, Link(*g.TargetGroupArn), ui.Value{}, text(g.Protocol), portOf(g.Port),
			text(g.TargetType), each(g.LoadBalancerArns, Link))
	}
	return &ui.Page{Title: "Target groups", Live: true, Body: []ui.Component{s.withHealth(r, t, "Protocol")},
		Actions: []ui.Action{create.As(ui.Primary)}}, nil
}

func (s Sources) groupDetail(r *page.Request) (*ui.Page, error) {
	g, err := named(r, readGroups)
	if err != nil {
		return nil, err
	}
	arn := *g.TargetGroupArn
	var d ui.Details
	if !ofFunction(g) {
		d.Add("Protocol and port", ui.Value{Text: endpoint(g.Protocol, g.Port).Text, Note: query.Val(g.ProtocolVersion)})
	}
	d.Add("Target type", ui.Value{Text: *g.TargetType, Note: query.Val(g.IpAddressType)})
	d.Add("Load balancer", each(g.LoadBalancerArns, Link))
	d.Add("VPC", ui.Resource(query.Val(g.VpcId)))
	d.Add("ARN", ui.Mono(arn))
	p := &ui.Page{Title: *g.TargetGroupName, Parent: groups, Live: true,
		Actions: []ui.Action{button(r, "Delete", "/target-groups/delete", "DeleteTargetGroup").As(ui.Danger)}}
	s.judge(r, p, arn)
	p.Body = append(p.Body, ui.Box("Details", d), s.targetSection(r, arn), charts(r, cmp.Or(g.LoadBalancerArns...), arn),
		checkSection(r, groupCheckFields(g, query.Val(g.HealthCheckProtocol)), groups, "ModifyTargetGroup"),
		attributeSection(r), tagSection(r, groups, arn))
	return p, nil
}

func groupFields(r *page.Request) ([]ui.Field, error) {
	protocol := choice("Protocol", "Protocol", "HTTP", "HTTPS", "TCP", "UDP", "TCP_UDP", "TLS")
	protocol.Help = "HTTP and HTTPS are for Application Load Balancers, and the others for Network Load Balancers."
	vpc, err := lookup.VpcField(r, "The ID of a VPC.")
	fields := []ui.Field{nameField, vpc, {Name: "TargetType", Label: "Target type", Type: ui.Radios, Value: "instance",
		Options: []ui.Option{{Value: "instance", Label: "Instances"}, {Value: "ip", Label: "IP addresses"}}},
		choice("IpAddressType", "Address type", "ipv4", "ipv6"), protocol, number("Port", "Port", 80)}
	if isHTTP(lookup.Entered(r, protocol)) {
		fields = append(fields, choice("ProtocolVersion", "Protocol version", "HTTP1", "HTTP2", "GRPC"),
			ui.Field{Name: "HealthCheckPath", Label: "Health check path", Placeholder: "/"})
	}
	return fields, err
}

func createGroupForm(r *page.Request) (*ui.Page, error) {
	fields, err := groupFields(r)
	return &ui.Page{Title: "Create target group", Parent: groups,
		Form: &ui.Form{Submit: "Create", Permission: prefix + "CreateTargetGroup", Dynamic: true, Fields: fields}}, err
}

func createGroup(r *page.Request) (page.Outcome, error) {
	fields, err := groupFields(r)
	if err == nil {
		_, err = isNew(r, &wire.DescribeTargetGroupsInput{Names: []string{r.Value("Name")}}, "Name",
			"A target group with this name already exists.")
	}
	if err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateTargetGroupOutput](bind(r, &wire.CreateTargetGroupInput{}, fields))
	if err != nil {
		return page.Outcome{}, err
	}
	link := Link(*out.TargetGroups[0].TargetGroupArn)
	return page.Done(link.URL, "Created %s. Register targets next.", link.Text), nil
}

func deleteGroupForm(r *page.Request) (*ui.Page, error) {
	link := Link(r.Value("name"))
	return ui.Confirmation{Verb: "Delete", What: "the target group " + link.Text, Parent: link,
		Permission: prefix + "DeleteTargetGroup",
		Effect: "Its instances are kept. " +
			"A group cannot be deleted while a listener or a rule forwards to it."}.Page(), nil
}

func deleteGroup(r *page.Request) (page.Outcome, error) {
	arn := r.Value("name")
	return page.Done(groups.URL, "Deleted %s.", Link(arn).Text),
		r.Exec(&wire.DeleteTargetGroupInput{TargetGroupArn: &arn})
}
