package scaling

import (
	"slices"
	"strings"
	"time"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/chart"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

func (s Sources) detail(r *page.Request) (*ui.Page, error) {
	g, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	name, h := *g.AutoScalingGroupName, s.NewChecker(r).Examine(g)
	var sizes ui.Details
	sizes.Add("Instances in service", ui.Number(inService(g)))
	sizes.Add("Desired", ui.Number(*g.DesiredCapacity))
	sizes.Add("Minimum", ui.Number(*g.MinSize))
	sizes.Add("Maximum", ui.Number(*g.MaxSize))
	p := &ui.Page{Title: name, Parent: parent, Status: h.Badge(), Live: true,
		Actions: []ui.Action{button(r, name, "Edit", "/edit", "UpdateAutoScalingGroup").As(ui.Primary),
			CapacityAction(r, name), button(r, name, "Roll out", "/refresh", "StartInstanceRefresh"),
			button(r, name, "Delete", "/delete", "DeleteAutoScalingGroup").As(ui.Danger)},
		Body: append(h.Notices(), ui.Tiles(sizes), h.Rollout(), h.Instances(), charts(r, name), activities(r),
			policies(r, name), schedule(r), settings(g), tagSection(r, g))}
	lookup.MarkOwner(p, ec2Tags(g))
	return p, nil
}

func charts(r *page.Request, name string) ui.Section {
	ec2 := chart.Source{"AWS/EC2", "AutoScalingGroupName", name}
	group := chart.Source{"AWS/AutoScaling", "AutoScalingGroupName", name}
	return chart.Section(r, chart.API(r),
		chart.New("CPU", "%", ec2.Line("Average", "CPUUtilization", "Average"),
			ec2.Line("Busiest", "CPUUtilization", "Maximum")),
		// Each running instance has one status check a minute, even if the group collects no metrics of its own.
		chart.New("Capacity", "", ec2.Line("Running", "StatusCheckFailed", "SampleCount").Per(time.Minute),
			group.Line("Desired", "GroupDesiredCapacity", "Average")),
		chart.New("Network", "B/s", ec2.Rate("In", "NetworkIn"), ec2.Rate("Out", "NetworkOut")))
}

// section returns a table in a box, or why it could not be read.
func section(t ui.Table, err error, actions ...ui.Action) ui.Component {
	switch {
	case err != nil:
		return ui.Box(t.Label, ui.Failed(err))
	case len(t.Rows) == 0 && t.Empty.Text == "":
		return nil
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t}, Actions: actions}
}

func activities(r *page.Request) ui.Component {
	out, err := r.Call[wire.DescribeScalingActivitiesOutput](&wire.DescribeScalingActivitiesInput{
		AutoScalingGroupName: groupName(r), MaxRecords: new(int64(10)), NextToken: r.Optional("older")})
	t := ui.Table{Label: "Activities", Columns: []string{"Started", "Status", "Activity", "Cause"},
		Empty: ui.Empty{Text: "The group has launched and terminated nothing recently."}}
	for _, a := range out.Activities {
		t.Add("", ui.Time(*a.StartTime), state(a.StatusCode),
			ui.Value{Text: query.Val(a.Description), Note: query.Val(a.StatusMessage)}, ui.Text(*a.Cause))
	}
	var pages []ui.Action
	add := func(label, token string) {
		url := page.URL(base+"/detail", "name", r.FormValue("name"), "range", r.Value("range"), "older", token)
		pages = append(pages, r.Action(label, url, ""))
	}
	if r.Value("older") != "" {
		add("Latest", "")
	}
	if next := out.NextToken; next != nil {
		add("Older", *next)
	}
	return section(t, err, pages...)
}

func schedule(r *page.Request) ui.Component {
	out, err := r.Call[wire.DescribeScheduledActionsOutput](
		&wire.DescribeScheduledActionsInput{AutoScalingGroupName: groupName(r), MaxRecords: new(int64(100))})
	t := ui.Table{Label: "Scheduled actions",
		Columns: []string{"Name", "Start", "Recurrence", "Desired", "Minimum", "Maximum"}}
	size := func(n *int64) ui.Value {
		if n == nil {
			return ui.Value{}
		}
		return ui.Number(*n)
	}
	for _, a := range out.ScheduledUpdateGroupActions {
		t.Add("", ui.Text(*a.ScheduledActionName), ui.Time(query.Val(a.StartTime)),
			ui.Value{Text: query.Val(a.Recurrence), Mono: true, Note: query.Val(a.TimeZone)},
			size(a.DesiredCapacity), size(a.MinSize), size(a.MaxSize))
	}
	if err != nil || t.Rows == nil {
		return section(t, err)
	}
	name, first := *groupName(r), "--scheduled-action-name="+*out.ScheduledUpdateGroupActions[0].ScheduledActionName
	return ui.Box(t.Label, t, command("Delete an action", name, "delete-scheduled-action", first),
		command("Add an action", name, "put-scheduled-update-group-action", "--scheduled-action-name=NAME",
			"--recurrence=0 8 * * *", "--desired-capacity=1"))
}

func settings(g *wire.AutoScalingGroup) ui.Section {
	var subnets, balancers, suspended ui.Value
	for id := range strings.SplitSeq(query.Val(g.VPCZoneIdentifier), ",") {
		subnets.Items = append(subnets.Items, ui.Resource(id))
	}
	for _, name := range slices.Concat(g.TargetGroupARNs, g.LoadBalancerNames) {
		balancers.Items = append(balancers.Items, balancer.Link(name))
	}
	for _, p := range g.SuspendedProcesses {
		suspended.Items = append(suspended.Items, ui.Text(*p.ProcessName))
	}
	var d ui.Details
	d.Add("Launches from", launchSource(g))
	d.Add("Zones", ui.Text(strings.Join(g.AvailabilityZones, ", ")))
	d.Add("Subnets", subnets)
	d.Add("Load balancing", balancers)
	d.Add("Health checks", ui.Textf("%s, after %d s", *g.HealthCheckType, query.Val(g.HealthCheckGracePeriod)))
	d.Add("Suspended processes", suspended)
	if g.WarmPoolConfiguration != nil {
		d.Add("Warm pool", ui.Number(query.Val(g.WarmPoolSize)))
	}
	d.Add("Created", ui.Time(*g.CreatedTime))
	d.Add("ARN", ui.Mono(*g.AutoScalingGroupARN))
	s, name := ui.Box("Details", d), *g.AutoScalingGroupName
	if suspended.Items != nil {
		s.Body = append(s.Body, command("Resume the processes", name, "resume-processes"))
	}
	if g.WarmPoolConfiguration != nil {
		s.Body = append(s.Body, command("Resize the warm pool", name, "put-warm-pool", "--min-size=1"),
			command("Delete the warm pool", name, "delete-warm-pool"))
	}
	return s
}
