package scaling

import (
	"slices"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// Badge is green only if the group has its desired capacity, and all of that is known to pass its checks.
func (h *Health) Badge() ui.Value {
	desired := *h.g.DesiredCapacity
	switch {
	case h.g.Status != nil:
		return ui.Badge("deleting", ui.Busy)
	case h.noLaunch && h.working == 0:
		return ui.Badge("cannot launch", ui.Bad)
	case h.problems != nil && (h.working == 0 || h.unreachable):
		return ui.Badge("not serving", ui.Bad)
	case h.problems != nil:
		return ui.Badge("degraded", ui.Warning)
	case active(h.refresh) && h.refresh.RollbackDetails != nil:
		return ui.Badge("rolling back", ui.Busy)
	case active(h.refresh):
		return ui.Badge("rolling out", ui.Busy)
	case h.working < desired || h.starting != nil || h.provisioning:
		return ui.Badge("starting", ui.Busy)
	case desired == 0:
		return ui.Badge("scaled to zero", ui.Neutral)
	case h.unknown != nil:
		return ui.Badge("health unknown", ui.Neutral)
	}
	return ui.Badge("healthy", ui.Good)
}

// Summary is Badge with the first problem.
func (h *Health) Summary() ui.Value {
	v := h.Badge()
	if h.problems != nil && h.g.Status == nil {
		v.Note = h.problems[0].Text
	}
	return v
}

// Notices say what is wrong with the group.
func (h *Health) Notices() (all []ui.Component) {
	if h.g.Status != nil {
		return nil
	}
	var output []ui.Action
	if h.failing != "" {
		url := ui.Resource(h.failing).URL + "/output"
		output = []ui.Action{h.r.Action("Read its console output", url, "ec2:GetConsoleOutput")}
	}
	if h.problems != nil {
		title := "The group has problems"
		if h.failing != "" {
			title = "Instances fail their health checks"
		}
		all = append(all, ui.Notice{Tone: h.Badge().Tone, Title: title, Items: slices.Concat(h.problems, h.starting),
			Actions: output})
	} else if h.starting != nil {
		all = append(all, ui.Notice{Tone: ui.Warning, Title: "New instances do not pass their health checks yet",
			Text: ui.Textf("They may still be booting. Failed checks count after the grace period of %d seconds.",
				query.Val(h.g.HealthCheckGracePeriod)).Text, Items: h.starting, Actions: output})
	}
	if f := h.refresh; f != nil && (*f.Status == "Failed" || *f.Status == "RollbackFailed") {
		all = append(all, ui.Notice{Tone: ui.Bad, Title: "The latest rollout has failed", Text: query.Val(f.StatusReason)})
	}
	if n := h.outdated(); n > 0 {
		_, version := TemplateOf(h.g)
		all = append(all, ui.Notice{Tone: ui.Warning, Title: "New instances will differ from the running ones",
			Text: ui.Textf("The group launches version %s of its template, but %d of its instances run another version.",
				version, n).Text, Actions: []ui.Action{RollOutAction(h.r, *h.g.AutoScalingGroupName, version)}})
	}
	if h.unknown != nil {
		n := ui.Failed(h.unknown)
		n.Title = "The group's health is not fully known"
		all = append(all, n)
	}
	return all
}

// outdated counts the members in service whose version is not the one that the group launches, outside a rollout.
func (h *Health) outdated() (n int) {
	if active(h.refresh) || !numbered(h.g) {
		return 0
	}
	id, version := TemplateOf(h.g)
	for _, i := range h.g.Instances {
		if t := i.LaunchTemplate; t != nil && *i.LifecycleState == "InService" && *t.LaunchTemplateId == id &&
			*t.Version != version {
			n++
		}
	}
	return n
}

// Instances lists the members. A page can have no other paged list.
func (h *Health) Instances() ui.Component {
	const name, targets = 0, 3 // columns
	t := ui.Table{Label: "Instances", Empty: ui.Empty{Text: "The group has no instances."},
		Columns: []string{"Instance", "Lifecycle", "Health", "Target health", "Version", "Type", "Zone"}}
	for _, i := range h.g.Instances {
		lifecycle, version := state(i.LifecycleState), ui.Value{}
		if *i.ProtectedFromScaleIn {
			lifecycle.Note = "Protected from scale-in"
		}
		if spec := i.LaunchTemplate; spec != nil {
			version = lookup.VersionLink(*spec.LaunchTemplateId, *spec.Version)
		}
		t.Add(*i.InstanceId, ui.Resource(*i.InstanceId), lifecycle, state(i.HealthStatus), h.targetHealth(*i.InstanceId),
			version, ui.Text(query.Val(i.InstanceType)), ui.Text(*i.AvailabilityZone))
	}
	if len(t.Rows) > page.PageSize {
		t = h.r.List(t, "Lifecycle", "Health")
	}
	var shown []wire.Instance
	for _, row := range t.Rows {
		shown = append(shown, wire.Instance{InstanceId: &row.ID})
	}
	instances := h.readInstances(shown)
	for _, row := range t.Rows {
		row.Cells[name] = ui.Named(row.ID, tag.Name(query.Val(instances[row.ID]).Tags))
		if slices.ContainsFunc(row.Cells[targets].Items, func(v ui.Value) bool { return v.Tone != ui.Good }) {
			for n := range row.Cells[:targets] { // the group's own opinion lags behind
				if row.Cells[n].Tone == ui.Good {
					row.Cells[n].Tone = ui.Neutral
				}
			}
		}
	}
	return section(t, nil)
}

func (h *Health) targetHealth(id string) (list ui.Value) {
	for _, t := range h.targets[id] {
		v := t.badge()
		if len(h.targets[id]) > 1 {
			v.Note = balancer.Link(t.source).Text
		}
		list.Items = append(append(list.Items, v), t.causes...)
	}
	return list
}
