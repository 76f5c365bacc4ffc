package scaling

import (
	"cmp"
	"strconv"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

const (
	startRefresh = "autoscaling:StartInstanceRefresh"

	// With these percentages, a new instance must be healthy before an old one is terminated.
	minHealthy, maxHealthy = 100, 110
)

// RollOutAction leads to the form that rolls out a version of a group's template.
func RollOutAction(r *page.Request, name, version string) ui.Action {
	return button(r, name, "Roll out version "+version, "/refresh", "StartInstanceRefresh", "version", version)
}

// latestRefresh returns nil if the group has never had one.
func latestRefresh(r *page.Request, g *group) (*wire.InstanceRefresh, error) {
	out, err := r.Call[wire.DescribeInstanceRefreshesOutput](
		&wire.DescribeInstanceRefreshesInput{AutoScalingGroupName: g.AutoScalingGroupName, MaxRecords: new(int64(1))})
	if err != nil || len(out.InstanceRefreshes) == 0 {
		return nil, err
	}
	return &out.InstanceRefreshes[0], nil
}

// Previous returns the latest version of the group's template, other than its current one, that a rollout has
// completed. It is "" if there is none. settled is false before the first rollout, and during one.
func (h *Health) Previous() (version string, settled bool) {
	if h.refresh == nil || active(h.refresh) || !numbered(h.g) {
		return "", false
	}
	out, err := h.r.Call[wire.DescribeInstanceRefreshesOutput](
		&wire.DescribeInstanceRefreshesInput{AutoScalingGroupName: h.g.AutoScalingGroupName, MaxRecords: new(int64(50))})
	id, current := TemplateOf(h.g)
	for _, f := range out.InstanceRefreshes {
		desired := query.Val(f.DesiredConfiguration)
		t := query.Val(mainTemplate(desired.LaunchTemplate, desired.MixedInstancesPolicy))
		if *f.Status == "Successful" && query.Val(t.LaunchTemplateId) == id && query.Val(t.Version) != current {
			return query.Val(t.Version), true
		}
	}
	return "", err == nil
}

func active(f *wire.InstanceRefresh) bool { return f != nil && f.EndTime == nil }

// stopActions returns the buttons that end an active refresh.
func stopActions(r *page.Request, g *group, f *wire.InstanceRefresh) []ui.Action {
	if !active(f) || *f.Status == "Cancelling" {
		return nil
	}
	name := *g.AutoScalingGroupName
	cancel := button(r, name, "Cancel rollout", "/cancel-refresh", "CancelInstanceRefresh").Immediate()
	if f.RollbackDetails != nil {
		return []ui.Action{cancel}
	}
	back := button(r, name, "Roll back", "/roll-back", "RollbackInstanceRefresh").Immediate()
	if f.DesiredConfiguration == nil || !numbered(g) {
		back.Disabled = cmp.Or(back.Disabled, "Only a rollout that leaves a numbered version can be rolled back.")
	}
	return []ui.Action{back, cancel}
}

// Rollout shows the latest instance refresh. It is nil if there is none.
func (h *Health) Rollout() ui.Component {
	t := ui.Table{Label: "Latest rollout", Columns: []string{"Started", "To", "Status", "Progress", "Reason"}}
	if f := h.refresh; f != nil {
		to, desired := ui.Text("The group's own settings"), query.Val(f.DesiredConfiguration)
		if spec := mainTemplate(desired.LaunchTemplate, desired.MixedInstancesPolicy); spec != nil {
			to = templateLink(spec)
		}
		percent, reason := query.Val(f.PercentageComplete), ui.Text(query.Val(f.StatusReason))
		if b := f.RollbackDetails; b != nil {
			reason = ui.Value{Text: query.Val(b.RollbackReason), Note: reason.Text}
		}
		t.Add("", ui.Time(query.Val(f.StartTime)), to, state(f.Status),
			ui.Progress(float64(percent), 100, ui.Number(percent).Text+" %"), reason)
	}
	return section(t, h.refreshErr, stopActions(h.r, h.g, h.refresh)...)
}

// Occupied says that a group cannot start a rollout, because one is in progress. It is nil if none is known to be.
func Occupied(r *page.Request, g *wire.AutoScalingGroup) ui.Component {
	f, _ := latestRefresh(r, g) // the API refuses a second one anyway
	if !active(f) {
		return nil
	}
	return ui.Notice{Tone: ui.Warning, Title: "A rollout is in progress", Actions: stopActions(r, g, f),
		Text: "Wait for it to end, or roll it back. " +
			"If you cancel it, the instances that it has replaced are not restored."}
}

func refreshForm(r *page.Request, g *group) (*ui.Page, error) {
	c := ui.Confirmation{Verb: "Roll out", Title: "Roll out a version", Permission: startRefresh}
	if notice := Occupied(r, g); notice != nil {
		c.Body, c.Refused = []ui.Component{notice}, true
		return c.Page(), nil
	}
	id, version := TemplateOf(g)
	if numbered(g) {
		version = "" // the latest
	}
	least := lookup.Integer("Preferences.MinHealthyPercentage", "Minimum healthy percentage", minHealthy)
	least.Heading, least.Causes = "Pace", []string{"MinHealthyPercentage"}
	least.Help = "At 100, an instance is terminated only after its successor has passed its health checks."
	most := lookup.Integer("Preferences.MaxHealthyPercentage", "Maximum healthy percentage", maxHealthy)
	most.Help = "A higher percentage replaces more instances at once, and needs quota for them."
	c.Fields = append(templateFields(r, g, id, cmp.Or(r.Value("version"), version)), least, most,
		ui.Field{Name: "Preferences.InstanceWarmup", Label: "Warm-up in seconds", Type: ui.Integer,
			Placeholder: strconv.FormatInt(query.Val(cmp.Or(g.DefaultInstanceWarmup, g.HealthCheckGracePeriod)), 10),
			Help:        "How long a new instance runs before it counts. Leave it empty for the group's default."},
		ui.Field{Name: "Preferences.SkipMatching", Label: "Keep instances that are up to date", Type: ui.Checkbox})
	c.Effect = "This starts an instance refresh, which replaces the group's instances step by step. " +
		"The group keeps the chosen version when all of them have it."
	c.Body = []ui.Component{ui.Details{{Label: "Launches from", Value: launchSource(g)}}}
	p := c.Page()
	p.Form.Dynamic = true
	return p, nil
}

func refresh(r *page.Request) (page.Outcome, error) {
	g, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.StartInstanceRefreshInput{AutoScalingGroupName: g.AutoScalingGroupName,
		DesiredConfiguration: service.Optional(postedTemplate(r, g))}
	return change(r, "Started the rollout.", r.Bind(in, "Preferences.MinHealthyPercentage",
		"Preferences.MaxHealthyPercentage", "Preferences.InstanceWarmup", "Preferences.SkipMatching"))
}

// RollOut starts to replace a group's instances by those of a version of its template, without a loss of capacity.
// It succeeds if that version is already being rolled out, as after a double click.
func RollOut(r *page.Request, g *wire.AutoScalingGroup, version string) error {
	id, _ := TemplateOf(g)
	err := r.Exec(&wire.StartInstanceRefreshInput{AutoScalingGroupName: g.AutoScalingGroupName,
		DesiredConfiguration: new(withTemplate(g, id, version)), Preferences: &wire.RefreshPreferences{
			AutoRollback: new(numbered(g)), MinHealthyPercentage: new(int64(minHealthy)),
			MaxHealthyPercentage: new(int64(maxHealthy))}})
	if err == nil {
		return nil
	}
	if f, _ := latestRefresh(r, g); active(f) && f.RollbackDetails == nil {
		desired := query.Val(f.DesiredConfiguration)
		if query.Val(query.Val(mainTemplate(desired.LaunchTemplate, desired.MixedInstancesPolicy)).Version) == version {
			return nil
		}
	}
	return err
}

func cancelRefresh(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.CancelInstanceRefreshInput{AutoScalingGroupName: groupName(r)})
	return page.Done(r.Back(), "Cancelling the rollout. The instances that it has replaced are not restored."), err
}

func rollBack(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.RollbackInstanceRefreshInput{AutoScalingGroupName: groupName(r)})
	return page.Done(r.Back(), "Rolling back to the previous version."), err
}
