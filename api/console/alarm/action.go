package alarm

import (
	"slices"
	"strings"

	scaling "eucad/api/autoscaling/wire"
	"eucad/api/cloudwatch/wire"
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/messaging"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

// states label the lists of an alarm's actions.
var states = [...]string{"In alarm", "When OK", "With insufficient data"}

func (a *Alarm) actions() [len(states)]*[]string {
	return [...]*[]string{&a.AlarmActions, &a.OKActions, &a.InsufficientDataActions}
}

// A slot is a field that chooses one action of a kind for a state. An alarm can have further actions, which a form
// can only remove.
type slot struct {
	name, label string
	state       int
	kind        string
	choices     func(*page.Request, *Alarm) ([]ui.Option, error)
}

// The kinds of action.
const (
	topic          = "sns"
	policy         = "autoscaling"
	instanceAction = "automate"
)

var slots = []slot{
	{"AlarmActions", "Topic to notify", 0, topic, topics},
	{"OKActions", "Topic to notify when OK again", 1, topic, topics},
	{"InstanceAction", "Action on the instance", 0, instanceAction, instanceActions},
	{"ScalingPolicy", "Scaling policy to run", 0, policy, policies},
}

func kindOf(arn string) string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(arn, "arn:aws:"), ":")
	if kind == "swf" { // the older form of the same actions
		return instanceAction
	}
	return kind
}

// find returns the index of the slot's action in its list, or -1.
func (s slot) find(a *Alarm) int {
	return slices.IndexFunc(*a.actions()[s.state], func(arn string) bool { return kindOf(arn) == s.kind })
}

func topics(r *page.Request, _ *Alarm) ([]ui.Option, error) {
	return lookup.CachedChoices("topics for alarms", cache.Tables("sns_topic"), readTopics)(r)
}

func readTopics(r *page.Request) (options []ui.Option, _ error) {
	all, err := messaging.Topics(r)
	for _, t := range all {
		if !strings.HasSuffix(t.Text, ".fifo") { // an alarm cannot notify those
			options = append(options, ui.Option{Value: r.ARN("sns", t.Text), Label: t.Text})
		}
	}
	return options, err
}

func lastPart(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

func instanceActions(r *page.Request, a *Alarm) (options []ui.Option, _ error) {
	verbs := []string{"Reboot", "Stop", "Terminate"}
	if query.Val(a.MetricName) == "StatusCheckFailed_System" {
		verbs = append(verbs, "Recover")
	}
	for _, d := range a.Dimensions {
		for i := 0; *d.Name == "InstanceId" && i < len(verbs); i++ {
			options = append(options, ui.Option{Label: verbs[i],
				Value: "arn:aws:automate:" + r.Site.Region + ":ec2:" + strings.ToLower(verbs[i])})
		}
	}
	return options, nil
}

// policies leaves out those that track a target, because they have alarms of their own.
func policies(r *page.Request, a *Alarm) ([]ui.Option, error) {
	if a.rule != "" {
		return nil, nil
	}
	in := &scaling.DescribePoliciesInput{MaxRecords: new(int64(100)),
		PolicyTypes: []string{"SimpleScaling", "StepScaling"}}
	all, _, err := r.First(lookup.MaxChoices+1, in,
		func(out *scaling.DescribePoliciesOutput) []scaling.ScalingPolicy { return out.ScalingPolicies })
	return service.Convert(all, func(p *scaling.ScalingPolicy) ui.Option {
		return ui.Option{Value: *p.PolicyARN, Label: *p.PolicyName + " of " + *p.AutoScalingGroupName}
	}), err
}

// describeAction returns what an action does, with a link to its target if that is in the account.
func describeAction(r *page.Request, arn string) ui.Value {
	switch kindOf(arn) {
	case topic:
		if strings.HasSuffix(arn, ":"+r.Session.Viewer.Account+":"+lastPart(arn)) {
			return ui.Link(arn, page.URL("/topics/detail", "name", lastPart(arn)))
		}
	case policy:
		_, names, _ := strings.Cut(arn, ":autoScalingGroupName/")
		if group, name, ok := strings.Cut(names, ":policyName/"); ok {
			return ui.Link("Run the policy "+name+" of "+group, page.URL("/auto-scaling-groups/detail", "name", group))
		}
	case instanceAction:
		for _, verb := range []string{"Reboot", "Stop", "Terminate", "Recover"} {
			if strings.Contains(strings.ToLower(lastPart(arn)), strings.ToLower(verb)) {
				return ui.Text(verb + " the instance")
			}
		}
	}
	return ui.Mono(arn)
}

const removedName = "RemovedActions"

// actionFields returns the slots that have something to choose, and a field that removes the other actions.
func actionFields(r *page.Request, a *Alarm) (fields []ui.Field) {
	type place struct{ state, index int }
	shown := map[place]bool{}
	for _, s := range slots {
		f := ui.Field{Name: s.name, Label: s.label, Options: []ui.Option{{Label: "None"}}}
		f = lookup.Choice(r, f, func(r *page.Request) ([]ui.Option, error) { return s.choices(r, a) })
		if i := s.find(a); i >= 0 {
			f.Value, shown[place{s.state, i}] = (*a.actions()[s.state])[i], true
		}
		if !f.Offers(f.Value) {
			f.Options = append(f.Options, ui.Option{Value: f.Value, Label: describeAction(r, f.Value).Text})
		}
		if len(f.Options) > 1 || f.Type != ui.Select || s.kind == topic {
			fields = append(fields, f)
		}
	}
	fields[0].Heading = "Actions"
	others := ui.Field{Name: removedName, Label: "Remove other actions", Type: ui.Checkboxes}
	for state, list := range a.actions() {
		for i, arn := range *list {
			if o := (ui.Option{Value: states[state] + " " + arn}); !shown[place{state, i}] && !others.Offers(o.Value) {
				o.Label = states[state] + ": " + describeAction(r, arn).Text
				others.Options = append(others.Options, o)
			}
		}
	}
	if others.Options != nil {
		fields = append(fields, others)
	}
	return fields
}

// readActions applies the fields of actionFields to a.
func readActions(r *page.Request, a *Alarm) {
	for _, s := range slots {
		list := a.actions()[s.state]
		if i := s.find(a); i >= 0 && r.PostForm.Has(s.name) {
			(*list)[i] = r.Value(s.name)
		} else {
			*list = append(*list, r.Value(s.name))
		}
	}
	for state, list := range a.actions() {
		var kept []string
		for _, arn := range *list {
			if arn != "" && !slices.Contains(kept, arn) && !slices.Contains(r.Values(removedName), states[state]+" "+arn) {
				kept = append(kept, arn)
			}
		}
		*list = kept
	}
}

func mute(r *page.Request) (page.Outcome, error) {
	return setMuted(r, &wire.DisableAlarmActionsInput{AlarmNames: []string{r.FormValue("name")}},
		"Muted the alarm. It still changes its state, but runs no actions.")
}

func unmute(r *page.Request) (page.Outcome, error) {
	return setMuted(r, &wire.EnableAlarmActionsInput{AlarmNames: []string{r.FormValue("name")}}, "Unmuted the alarm.")
}

func setMuted(r *page.Request, in any, message string) (page.Outcome, error) {
	a, err := fromURL(r) // the actions ignore a missing alarm
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(Link(*a.AlarmName).URL, "%s", message), r.Exec(in)
}
