package event

import (
	"cmp"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/chart"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/events/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

const notFound = "ResourceNotFoundException"

func state(text *string) ui.Value {
	word, _, _ := strings.Cut(query.Val(text), "_WITH_")
	return ui.State(strings.ToLower(word))
}

// Rules returns those of a bus.
func Rules(r *page.Request, bus string) ([]wire.Rule, error) {
	return page.Items(r, page.Collection[wire.Rule]{Name: "rules of " + bus, Table: "events_rule",
		Key: func(x *wire.Rule) (id, order string) { return *x.Arn, "" },
		List: func([]string) ([]wire.Rule, error) {
			return r.All(&wire.ListRulesInput{EventBusName: &bus},
				func(out *wire.ListRulesOutput) []wire.Rule { return out.Rules })
		}})
}

func ruleTable(r *page.Request, bus string) (ui.Table, error) {
	t := ui.Table{Label: "Rules", Columns: []string{"Name", "State", "Trigger", "Description"},
		Empty: ui.Empty{Text: "No rules yet. A rule sends events to queues, topics and log groups."}}
	read := func(rows *page.Rows) error {
		rules, err := Rules(r, bus)
		for _, rule := range rules {
			rows.Add("", Link(query.Val(rule.Arn)), state(rule.State),
				ui.Text(cmp.Or(query.Val(rule.ScheduleExpression), "Event pattern")),
				ui.Text(query.Val(rule.Description)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Tables("events_rule")})
	return t, err
}

func describeRule(r *page.Request) (*wire.DescribeRuleOutput, error) {
	bus, rule := names(r)
	return r.Call[wire.DescribeRuleOutput](&wire.DescribeRuleInput{EventBusName: bus, Name: rule})
}

func ruleDetail(r *page.Request) (*ui.Page, error) {
	rule, err := describeRule(r)
	if err != nil {
		return nil, err
	}
	bus, _ := split(query.Val(rule.Arn))
	prefix, _, _ := strings.Cut(query.Val(rule.Arn), ":rule/")
	var d ui.Details
	d.Add("ARN", ui.Mono(query.Val(rule.Arn)))
	d.Add("Event bus", Link(prefix+":event-bus/"+bus))
	d.Add("Description", ui.Text(query.Val(rule.Description)))
	d.Add("Schedule", ui.Mono(query.Val(rule.ScheduleExpression)))
	details := ui.Box("Details", d)
	if query.Val(rule.EventPattern) != "" {
		details.Body = append(details.Body, ui.Code{Label: "Event pattern",
			Text: entity.Indent(query.Val(rule.EventPattern))})
	}
	toggle := button(r, "Disable", "/disable", "events:DisableRule")
	if query.Val(rule.State) == "DISABLED" {
		toggle = button(r, "Enable", "/enable", "events:EnableRule")
	}
	return &ui.Page{Title: query.Val(rule.Name), Parent: parent, Status: state(rule.State),
		Actions: []ui.Action{button(r, "Edit", "/edit", "events:PutRule"), toggle.Immediate(),
			button(r, "Delete", "/delete", "events:DeleteRule").As(ui.Danger)},
		Body: []ui.Component{details, targets(r), invocations(r, bus, query.Val(rule.Name)),
			tags(r, query.Val(rule.Arn))}}, nil
}

func invocations(r *page.Request, bus, rule string) ui.Section {
	source := chart.Source{"AWS/Events", "RuleName", rule}
	if bus != defaultBus {
		source = append(source, "EventBusName", bus)
	}
	return chart.Section(r, chart.API(r), chart.New("Events", "", source.Line("Matched", "MatchedEvents", "Sum"),
		source.Line("Delivered", "SuccessfulInvocationAttempts", "Sum"), source.Line("Failed", "FailedInvocations", "Sum")))
}

func ruleFields(rule *wire.DescribeRuleOutput) []ui.Field {
	return []ui.Field{
		textfield.With(ui.Field{Name: "Description", Label: "Description"}, query.Val(rule.Description)),
		{Name: "EventPattern", Label: "Event pattern", Type: ui.TextArea, Value: query.Val(rule.EventPattern),
			Help: `For example, {"source": ["aws.ec2"]}.`, Causes: []string{"InvalidEventPattern"}},
		{Name: "ScheduleExpression", Label: "Schedule", Value: query.Val(rule.ScheduleExpression),
			Help: "For example, rate(5 minutes) or cron(0 8 * * ? *), in UTC. A rule needs a pattern or a schedule."},
	}
}

func createForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create rule", Parent: parent, Form: &ui.Form{Submit: "Create", Permission: "events:PutRule",
		Fields: append([]ui.Field{{Name: "Name", Label: "Name", Required: true}},
			ruleFields(new(wire.DescribeRuleOutput))...)}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "Name", nameCharacters); err != nil {
		return page.Outcome{}, err
	}
	bus, name := busName(r), r.Optional("Name")
	switch err := r.Exec(&wire.DescribeRuleInput{EventBusName: bus, Name: name}); { // PutRule would replace it
	case err == nil:
		return page.Outcome{}, page.Invalid("Name", "A rule with this name already exists.")
	case cloud.FaultCode(err) != notFound:
		return page.Outcome{}, err
	}
	return putRule(r, &wire.PutRuleInput{EventBusName: bus, Name: name, Description: r.Optional("Description")})
}

func editForm(r *page.Request) (*ui.Page, error) {
	rule, err := describeRule(r)
	return &ui.Page{Title: "Edit rule", Parent: current(r),
		Form: &ui.Form{Submit: "Save", Permission: "events:PutRule", Fields: ruleFields(rule)}}, err
}

func edit(r *page.Request) (page.Outcome, error) {
	rule, err := describeRule(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return putRule(r, &wire.PutRuleInput{EventBusName: busName(r), Name: rule.Name, State: rule.State,
		RoleArn:     rule.RoleArn,
		Description: service.Optional(textfield.Value(r, "Description", query.Val(rule.Description)))})
}

func putRule(r *page.Request, in *wire.PutRuleInput) (page.Outcome, error) {
	out, err := r.Call[wire.PutRuleOutput](r.Bind(in, "EventPattern", "ScheduleExpression"))
	return page.Done(Link(query.Val(out.RuleArn)).URL, "Saved the rule."), err
}

func enable(r *page.Request) (page.Outcome, error) {
	bus, rule := names(r)
	return page.Done(current(r).URL, "Enabled the rule."), r.Exec(&wire.EnableRuleInput{EventBusName: bus, Name: rule})
}

func disable(r *page.Request) (page.Outcome, error) {
	bus, rule := names(r)
	return page.Done(current(r).URL, "Disabled the rule."), r.Exec(&wire.DisableRuleInput{EventBusName: bus, Name: rule})
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	rule, err := describeRule(r)
	return ui.Confirmation{Verb: "Delete", What: "the rule " + query.Val(rule.Name), Parent: current(r),
		Effect:     "Its targets get no more events from it. The queues, topics and log groups themselves stay.",
		Permission: "events:DeleteRule"}.Page(), err
}

func remove(r *page.Request) (page.Outcome, error) {
	done := page.Done(root, "Deleted the rule %s.", current(r).Text)
	bus, rule := names(r)
	deleteRule := func() error { return r.Exec(&wire.DeleteRuleInput{EventBusName: bus, Name: rule}) }
	if err := deleteRule(); err == nil || ui.Denied(err) { // a denied deletion must leave the targets
		return done, err
	}
	all, err := listTargets(r)
	for i := 0; err == nil && i < len(all); i++ {
		err = removeTargetByID(r, *all[i].Id)
	}
	if err != nil {
		return done, err
	}
	return done, deleteRule()
}
