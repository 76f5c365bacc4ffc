package balancer

import (
	"slices"
	"strconv"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
)

func readRules(r *page.Request, listener string) ([]wire.Rule, error) {
	rules, err := r.All(&wire.DescribeRulesInput{ListenerArn: &listener},
		func(out *wire.DescribeRulesOutput) []wire.Rule { return out.Rules })
	return slices.DeleteFunc(rules, func(rule wire.Rule) bool { return query.Val(rule.IsDefault) }), err
}

func listenerDetail(r *page.Request) (*ui.Page, error) {
	l, err := named(r, readListeners)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("Default action", showActions(l.DefaultActions))
	if len(l.Certificates) > 0 {
		d.Add("Default certificate", ui.Mono(*l.Certificates[0].CertificateArn))
		d.Add("Security policy", text(l.SslPolicy))
	}
	d.Add("ARN", ui.Mono(*l.ListenerArn))
	body := []ui.Component{ui.Box("Details", d)}
	if isHTTP(*l.Protocol) {
		rules, err := readRules(r, *l.ListenerArn)
		t := ui.Table{Label: "Rules", Columns: []string{"Priority", "Conditions", "Action", ""},
			Empty: ui.Empty{Text: "No rules. All requests get the default action."}}
		for _, rule := range rules {
			t.Add("", text(rule.Priority), showConditions(rule.Conditions), showActions(rule.Actions), ui.Buttons(
				button(r, "Edit rule", "/load-balancers/edit-rule", "ModifyRule", "rule", *rule.RuleArn),
				button(r, "Delete rule", "/load-balancers/delete-rule", "DeleteRule", "rule", *rule.RuleArn).As(ui.Danger)))
		}
		body = append(body, section(t, err, button(r, "Add rule", "/load-balancers/add-rule", "CreateRule")))
	}
	return &ui.Page{Title: "Listener " + endpoint(l.Protocol, l.Port).Text, Parent: Link(*l.LoadBalancerArn), Live: true,
		Body: append(body, tagSection(r, balancers, *l.ListenerArn)),
		Actions: []ui.Action{button(r, "Edit listener", "/load-balancers/edit-listener", "ModifyListener"),
			button(r, "Edit default action", "/load-balancers/default-action", "ModifyListener"),
			deleteListenerButton(r, *l.LoadBalancerArn, *l.Port)}}, nil
}

func priorityField(value int64) ui.Field {
	f := number("Priority", "Priority", value)
	f.Help, f.Causes = "Rules with lower numbers are tried first.", []string{"priority"}
	return f
}

func addRuleForm(r *page.Request) (*ui.Page, error) {
	var last int64
	rules, _ := readRules(r, r.Value("name")) // they only suggest a priority
	for _, rule := range rules {
		priority, _ := strconv.ParseInt(*rule.Priority, 10, 64)
		last = max(last, priority)
	}
	fields := append([]ui.Field{priorityField(last + 10)}, conditionFields(nil)...)
	action, err := listenerAction(r)
	return &ui.Page{Title: "Add rule", Parent: Link(r.Value("name")),
		Intro: aboutConditions,
		Form:  &ui.Form{Submit: "Add", Permission: prefix + "CreateRule", Dynamic: true, Fields: append(fields, action...)},
	}, err
}

func addRule(r *page.Request) (page.Outcome, error) {
	action, err := listenerAction(r)
	if err != nil {
		return page.Outcome{}, err
	}
	conditions, err := postedConditions(r)
	if err != nil {
		return page.Outcome{}, err
	}
	err = r.Exec(&wire.CreateRuleInput{ListenerArn: r.Optional("name"), Priority: r.Int("Priority"),
		Conditions: conditions, Actions: postedAction(r, action)})
	return page.Done(Link(r.Value("name")).URL, "Added the rule."), err
}

// findRule returns the rule of the page's listener that the parameter rule names.
func findRule(r *page.Request) (*wire.Rule, error) {
	rules, err := readRules(r, r.Value("name"))
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(rules, func(rule wire.Rule) bool { return *rule.RuleArn == r.Value("rule") })
	if i < 0 {
		return nil, page.ErrNotFound
	}
	return &rules[i], nil
}

var replaceConditions = ui.Field{Name: "ReplaceConditions", Label: "Replace the conditions", Type: ui.Checkbox,
	Help: "This form cannot show the current ones in its fields. They stay unless you replace them all."}

func editRuleForm(r *page.Request) (*ui.Page, error) {
	rule, err := findRule(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Edit rule", Parent: Link(r.Value("name")), Intro: aboutConditions}
	fields := []ui.Field{with(priorityField(0), rule.Priority)}
	if texts, ok := conditionTexts(rule.Conditions); ok {
		fields = append(fields, conditionFields(texts)...)
	} else {
		p.Body = []ui.Component{ui.Details{{Label: "Current conditions", Value: showConditions(rule.Conditions)}}}
		if fields = append(fields, replaceConditions); lookup.Entered(r, replaceConditions) != "" {
			fields = append(fields, conditionFields(nil)...)
		}
	}
	action, err := listenerAction(r, rule.Actions...)
	p.Form = &ui.Form{Submit: "Save", Permission: prefix + "ModifyRule", Dynamic: true, Fields: append(fields, action...)}
	return p, err
}

func editRule(r *page.Request) (page.Outcome, error) {
	rule, err := findRule(r)
	if err != nil {
		return page.Outcome{}, err
	}
	action, err := listenerAction(r, rule.Actions...)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.ModifyRuleInput{RuleArn: rule.RuleArn, Actions: postedAction(r, action)}
	if _, shown := conditionTexts(rule.Conditions); shown || r.Value(replaceConditions.Name) != "" {
		in.Conditions, err = postedConditions(r)
	}
	if err == nil && r.Value("Priority") != *rule.Priority {
		err = setPriority(r, rule)
	}
	if err == nil && (in.Actions != nil || in.Conditions != nil) {
		err = r.Exec(in)
	}
	return page.Done(Link(r.Value("name")).URL, "Saved the rule."), err
}

// setPriority gives a rule the posted priority, unless the form fails later.
func setPriority(r *page.Request, rule *wire.Rule) error {
	to := func(priority *int64) any {
		return &wire.SetRulePrioritiesInput{
			RulePriorities: []wire.RulePriorityPair{{RuleArn: rule.RuleArn, Priority: priority}}}
	}
	old, err := strconv.ParseInt(*rule.Priority, 10, 64)
	if err == nil {
		err = r.Exec(to(r.Int("Priority")))
	}
	if err == nil {
		undoWith(r, ui.Text("The new priority"), to(&old))
	}
	return err
}

func deleteRuleForm(r *page.Request) (*ui.Page, error) {
	rule, err := findRule(r)
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Delete", What: "the rule with priority " + *rule.Priority,
		Parent: Link(r.Value("name")), Permission: prefix + "DeleteRule",
		Effect: "Its requests will get the next rule that matches, or the default action."}.Page(), nil
}

func deleteRule(r *page.Request) (page.Outcome, error) {
	return page.Done(Link(r.Value("name")).URL, "Deleted the rule."),
		r.Exec(&wire.DeleteRuleInput{RuleArn: r.Optional("rule")})
}
