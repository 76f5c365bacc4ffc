package policy

import (
	"net/http"
	"slices"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

const (
	maxURL     = 8000 // bytes; proxies refuse longer ones
	maxActions = 100
)

func simulatorForm(r *page.Request) (*ui.Page, error) {
	document := entity.DocumentField("")
	document.Value, document.Required = r.Text("PolicyDocument"), false
	document.Help = "A policy to test alone, or together with the policies of the user, group or role."
	p := &ui.Page{Title: "Policy simulator", Parent: parent,
		Intro: "Test what policies allow. Nothing is changed, and policies of buckets and keys are not considered.",
		Form: &ui.Form{Submit: "Simulate", Fields: []ui.Field{
			principalField(r),
			{Name: "actions", Label: "Actions", Required: true, Value: r.Value("actions"), Causes: []string{"actionNames"},
				Placeholder: "ec2:RunInstances s3:GetObject", Help: "Separate several with spaces."},
			{Name: "resource", Label: "Resource", Value: r.Value("resource"), Placeholder: "*", Help: "An ARN."},
			{Name: "context", Label: "Context keys", Type: ui.TextArea, Value: r.Text("context"),
				Placeholder: "aws:SourceIp=192.0.2.1", Causes: []string{"context key", "ContextKeyName"},
				Help: "One KEY=VALUE on each line. Repeat a key to give it several values."},
			document,
		}}}
	if r.Method != http.MethodPost && r.Value("actions") != "" {
		results, err := simulate(r)
		if p.Body = []ui.Component{results}; err != nil {
			p.Body = []ui.Component{ui.Failed(err)}
		}
	}
	return p, nil
}

func principals(r *page.Request) (options []ui.Option, _ error) {
	for _, k := range []entity.Kind{entity.User, entity.Group, entity.Role} {
		all, err := k.All(r)
		if err != nil {
			return nil, err
		}
		for _, e := range all {
			options = append(options, ui.Option{Value: e.ARN, Label: string(k) + " " + e.Name})
		}
	}
	return options, nil
}

// principalField is a choice, or a line for an ARN if the entities cannot be listed.
func principalField(r *page.Request) ui.Field {
	f := ui.Field{Name: "principal", Label: "User, group or role", Value: r.Value("principal")}
	options := []ui.Option{{Label: "None: only the document below"}}
	all, err := lookup.CachedChoices("principals", entity.Watch, principals)(r)
	if err != nil {
		f.Help = "An ARN."
		return f
	}
	if len(all) > lookup.MaxChoices {
		f.Help, f.Options = "An ARN, or nothing for only the document below.", all
		return f
	}
	options = append(options, all...)
	if !slices.ContainsFunc(options, func(o ui.Option) bool { return o.Value == f.Value }) {
		options = append(options, ui.Option{Value: f.Value, Label: f.Value})
	}
	f.Type, f.Options = ui.Select, options
	return f
}

// submitSimulation leads to a URL that repeats the simulation, unless that would be too long.
func submitSimulation(r *page.Request) (page.Outcome, error) {
	results, err := simulate(r)
	if err != nil {
		return page.Outcome{}, err
	}
	next := page.URL(entity.SimulatorURL, "principal", r.Value("principal"), "actions", r.Value("actions"),
		"resource", r.Value("resource"), "context", r.Text("context"), "PolicyDocument", r.Text("PolicyDocument"))
	if len(next) <= maxURL {
		return page.Outcome{URL: next}, nil
	}
	p, err := simulatorForm(r)
	if err == nil {
		p.Body = []ui.Component{results}
	}
	return page.Outcome{Page: p}, err
}

func simulate(r *page.Request) (ui.Section, error) {
	principal, document := r.Value("principal"), r.Text("PolicyDocument")
	if strings.TrimSpace(document) == "" {
		document = ""
	}
	actions := strings.Fields(strings.ReplaceAll(r.Value("actions"), ",", " "))
	switch {
	case len(actions) == 0 || len(actions) > maxActions:
		return ui.Section{}, page.Invalid("actions", "Enter 1 to %d actions.", maxActions)
	case principal == "" && document == "":
		return ui.Section{}, page.Invalid("principal", "Choose a user, group or role, or enter a document.")
	}
	entries, err := contextEntries(r.Text("context"))
	if err != nil {
		return ui.Section{}, err
	}
	var results []wire.EvaluationResult
	documents, resources := listOf(document), listOf(r.Value("resource"))
	if principal == "" {
		results, err = r.All(&wire.SimulateCustomPolicyInput{ActionNames: actions, PolicyInputList: documents,
			ResourceArns: resources, ContextEntries: entries},
			func(out *wire.SimulateCustomPolicyOutput) []wire.EvaluationResult { return out.EvaluationResults })
	} else {
		results, err = r.All(&wire.SimulatePrincipalPolicyInput{PolicySourceArn: &principal, ActionNames: actions,
			PolicyInputList: documents, ResourceArns: resources, ContextEntries: entries},
			func(out *wire.SimulatePrincipalPolicyOutput) []wire.EvaluationResult { return out.EvaluationResults })
	}
	if err != nil {
		return ui.Section{}, entity.DocumentError(err)
	}
	return resultSection(&sources{r: r, principal: principal, document: document}, results), nil
}

// listOf returns a list of one text, or nil for "".
func listOf(text string) []string {
	if text == "" {
		return nil
	}
	return []string{text}
}

// contextEntries reads lines of KEY=VALUE. Conditions convert strings to the type that they compare.
func contextEntries(text string) (all []wire.ContextEntry, _ error) {
	index := map[string]int{}
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(line, "=")
		if name = strings.TrimSpace(name); !ok && name == "" {
			continue
		} else if !ok {
			return nil, page.Invalid("context", "Each line must have the form KEY=VALUE.")
		}
		if _, ok := index[name]; !ok {
			index[name] = len(all)
			all = append(all, wire.ContextEntry{ContextKeyName: &name, ContextKeyType: new("stringList")})
		}
		e := &all[index[name]]
		e.ContextKeyValues = append(e.ContextKeyValues, strings.TrimSpace(value))
	}
	return all, nil
}
