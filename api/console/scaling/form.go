package scaling

import (
	"slices"
	"strings"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

const (
	subnetsField = "SubnetId"
	targetsField = "TargetGroupARNs"
)

// change runs an action on the group that the URL names, and returns to its page.
func change(r *page.Request, message string, in any) (page.Outcome, error) {
	return page.Done(Link(r.FormValue("name")).URL, "%s", message), r.Exec(in)
}

func sizeFields(g *group) []ui.Field {
	desired, least, most := lookup.Integer("DesiredCapacity", "Desired", *g.DesiredCapacity),
		lookup.Integer("MinSize", "Minimum", *g.MinSize), lookup.Integer("MaxSize", "Maximum", *g.MaxSize)
	desired.Causes, least.Causes, most.Causes = []string{"Desired capacity"}, []string{"negative"}, []string{"Max bound"}
	return []ui.Field{desired, least, most}
}

// changedSizes returns an update with the form's sizes. Unless the user has edited the desired capacity, the group
// keeps its current one within the new limits.
func changedSizes(r *page.Request) *wire.UpdateAutoScalingGroupInput {
	in := r.Bind(&wire.UpdateAutoScalingGroupInput{AutoScalingGroupName: groupName(r)}, "MinSize", "MaxSize")
	if r.Edited("DesiredCapacity") {
		in.DesiredCapacity = r.Int("DesiredCapacity")
	}
	return in
}

func subnetsOf(g *group) []string {
	return slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(query.Val(g.VPCZoneIdentifier), ",", " ")))
}

func targetGroups(r *page.Request) (options []ui.Option, _ error) {
	groups, err := balancer.AllGroups(r)
	for _, g := range groups {
		if *g.TargetType == "instance" {
			options = append(options, ui.Option{Value: *g.TargetGroupArn, Label: *g.TargetGroupName})
		}
	}
	return options, err
}

// settingFields returns the fields that follow the template, with a group's values.
func settingFields(r *page.Request, g *group) ([]ui.Field, error) {
	subnets, err := lookup.SubnetsField(r, "")
	if subnets.Heading = "Network"; g.AutoScalingGroupARN != nil {
		lookup.PresetAll(&subnets, subnetsOf(g))
	}
	if len(subnetsOf(g)) == 0 && len(g.AvailabilityZones) > 0 {
		subnets.Help = "With none chosen, the group keeps its zones: " + strings.Join(g.AvailabilityZones, ", ") + "."
	}
	targets := lookup.Choice(r, ui.Field{Name: targetsField, Label: "Target groups", Causes: []string{"targetgroup"},
		Help: "The group registers its instances in them, so that load balancers send them requests."}, targetGroups)
	if targets.Type == ui.Select {
		if targets.Type = ui.Checkboxes; len(targets.Options) == 0 {
			targets.Help = "You have no target group. The group does not need one unless it is behind a load balancer."
		}
	}
	lookup.PresetAll(&targets, g.TargetGroupARNs)
	check := ui.Field{Name: "HealthCheckType", Label: "Replace an instance", Type: ui.Select, Heading: "Health checks",
		Options: []ui.Option{{Value: "ELB", Label: "If it stops, or fails a status check or a load balancer's health check"},
			{Value: "EC2", Label: "Only if it stops, or fails a status check"}}}
	lookup.Preset(&check, *g.HealthCheckType)
	grace := lookup.Integer("HealthCheckGracePeriod", "Grace period in seconds", query.Val(g.HealthCheckGracePeriod))
	grace.Help = "A new instance has this long to start before failed checks count."
	sizes := sizeFields(g)
	sizes[0].Heading = "Capacity"
	return append(sizes, subnets, targets, check, grace), err
}

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create Auto Scaling group", Parent: parent}
	template := templateFields(r, nil, r.Value("template"), r.Value("version"))
	if template[0].Type == ui.Select && len(template[0].Options) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "A group launches its instances from a launch template. Create one first. " +
			"To get a group behind a load balancer in one step, create a web service.", Actions: []ui.Action{
			r.Action("Create launch template", "/launch-templates/create?for=group", "ec2:CreateLaunchTemplate").As(ui.Primary),
			r.Action("Create web service", "/web-services/create", "cloudformation:CreateStack")}}}
		return p, nil
	}
	fields, err := settingFields(r, &group{DesiredCapacity: new(int64(1)), MinSize: new(int64(1)), MaxSize: new(int64(4)),
		HealthCheckType: new("ELB"), HealthCheckGracePeriod: new(int64(300))})
	fields = slices.Insert(fields, 3, ui.Field{Name: "TargetValue", Label: "Target CPU load in percent", Type: ui.Integer,
		Help: "The group grows and shrinks to keep this average. Leave it empty for a fixed size."})
	p.Form = &ui.Form{Submit: "Create", Permission: "autoscaling:CreateAutoScalingGroup", Dynamic: true,
		Fields: slices.Concat([]ui.Field{{Name: "name", Label: "Name", Required: true,
			Causes: []string{"AlreadyExists", "AutoScalingGroupName"}}}, template, fields)}
	return p, err
}

var errNoSubnet = page.Invalid(subnetsField, "Choose at least one subnet.")

func create(r *page.Request) (page.Outcome, error) {
	subnets := strings.Join(lookup.Posted(r, subnetsField), ",")
	if subnets == "" {
		return page.Outcome{}, errNoSubnet
	}
	target := r.Float("TargetValue")
	if err := checkCPUTarget("TargetValue", target); err != nil {
		return page.Outcome{}, err
	}
	in := r.Bind(&wire.CreateAutoScalingGroupInput{AutoScalingGroupName: groupName(r), VPCZoneIdentifier: &subnets,
		LaunchTemplate: postedTemplate(r, &group{}).LaunchTemplate, TargetGroupARNs: lookup.Posted(r, targetsField)},
		"DesiredCapacity", "MinSize", "MaxSize", "HealthCheckType", "HealthCheckGracePeriod")
	done, err := change(r, "Created the group.", in)
	if err != nil || target == nil {
		return done, err
	}
	err = r.Exec(&wire.PutScalingPolicyInput{AutoScalingGroupName: groupName(r), PolicyName: new("cpu"),
		PolicyType: new(tracking), TargetTrackingConfiguration: trackCPU(*target)})
	if err != nil {
		return page.Partly(done.URL, "Created the group, but not its scaling policy.", err), nil
	}
	return done, nil
}

func editForm(r *page.Request, g *group) (*ui.Page, error) {
	id, version := TemplateOf(g)
	fields, err := settingFields(r, g)
	return &ui.Page{Title: "Edit " + *g.AutoScalingGroupName,
		Intro: "Another template or version applies only to new instances. To replace the running ones, use Roll out. " +
			"A lower capacity terminates instances.",
		Form: &ui.Form{Submit: "Save", Permission: "autoscaling:UpdateAutoScalingGroup", Dynamic: true,
			Fields: append(templateFields(r, g, id, version), fields...)}}, err
}

// edit names the template and the subnets only if they change, because that needs the permissions of a launch.
func edit(r *page.Request) (page.Outcome, error) {
	g, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in, template := r.Bind(changedSizes(r), "HealthCheckType", "HealthCheckGracePeriod"), postedTemplate(r, g)
	in.LaunchTemplate, in.MixedInstancesPolicy = template.LaunchTemplate, template.MixedInstancesPolicy
	if subnets := lookup.Posted(r, subnetsField); !slices.Equal(subnets, subnetsOf(g)) {
		if len(subnets) == 0 {
			return page.Outcome{}, errNoSubnet
		}
		in.VPCZoneIdentifier = new(strings.Join(subnets, ","))
	}
	done, err := change(r, "Saved the group's settings.", in)
	if err != nil {
		return done, err
	}
	if err := changeTargets(r, g.TargetGroupARNs, lookup.Posted(r, targetsField)); err != nil {
		return page.Partly(done.URL, "Saved the group's settings, but not all changes of its target groups.", err), nil
	}
	return done, nil
}

// changeTargets attaches target groups before it detaches others, so that the group keeps serving.
func changeTargets(r *page.Request, current, wanted []string) error {
	const perCall = 10
	without := func(all, others []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(arn string) bool { return slices.Contains(others, arn) })
	}
	for some := range slices.Chunk(without(wanted, current), perCall) {
		err := r.Exec(&wire.AttachLoadBalancerTargetGroupsInput{AutoScalingGroupName: groupName(r), TargetGroupARNs: some})
		if err != nil {
			return err
		}
	}
	for some := range slices.Chunk(without(current, wanted), perCall) {
		err := r.Exec(&wire.DetachLoadBalancerTargetGroupsInput{AutoScalingGroupName: groupName(r), TargetGroupARNs: some})
		if err != nil {
			return err
		}
	}
	return nil
}

// CapacityAction leads to the form for a group's sizes.
func CapacityAction(r *page.Request, name string) ui.Action {
	return button(r, name, "Change capacity", "/capacity", "UpdateAutoScalingGroup")
}

func capacityForm(_ *page.Request, g *group) (*ui.Page, error) {
	return &ui.Page{Title: "Change capacity",
		Intro: "A lower capacity terminates instances. Scaling policies may change the desired capacity again.",
		Form:  &ui.Form{Submit: "Save", Permission: "autoscaling:UpdateAutoScalingGroup", Fields: sizeFields(g)}}, nil
}

func changeCapacity(r *page.Request) (page.Outcome, error) {
	return change(r, "Changed the capacity.", changedSizes(r))
}
