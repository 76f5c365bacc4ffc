package command

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/ssm/wire"
)

// An order says what to run, and where.
type order struct {
	document   string
	parameters map[string][]string
	targets    []wire.Target
}

const (
	parameterPrefix = "Parameter."
	byIDs           = "InstanceIds"
)

func isList(p wire.DocumentParameter) bool { return strings.HasSuffix(*p.Type, "List") }

// orderFields are for a Dynamic form, because the parameters follow the document.
func orderFields(r *page.Request, o order) []ui.Field {
	name := cmp.Or(r.Value("DocumentName"), o.document, "AWS-RunShellScript")
	document := ui.Field{Name: "DocumentName", Label: "Document", Value: name, Required: true,
		Causes: []string{"InvalidDocument"}}
	if all, err := r.Call[wire.ListDocumentsOutput](&wire.ListDocumentsInput{
		Filters: []wire.DocumentKeyValuesFilter{{Key: new("DocumentType"), Values: []string{"Command"}}}}); err == nil {
		for _, d := range all.DocumentIdentifiers {
			document.Options = append(document.Options, ui.Options(*d.Name)...)
		}
	}
	fields := []ui.Field{document, {Name: "Targets", Label: "Targets", Type: ui.TextArea, Required: true,
		Value: formatTargets(o.targets), Causes: []string{"InvalidTarget", "InvalidInstanceId"},
		Help: "Instance IDs, * for all, or tag:KEY=VALUE. Separate alternatives with commas. All lines must match."}}
	d, err := describeDocument(r, name)
	if err != nil {
		fields[0].Help = ui.Failed(err).Text
		return fields
	}
	for _, p := range d.Parameters {
		f := ui.Field{Name: parameterPrefix + *p.Name, Label: *p.Name, Help: query.Val(p.Description),
			Required: p.DefaultValue == nil, Placeholder: query.Val(p.DefaultValue),
			Value: strings.Join(o.parameters[*p.Name], "\n"), Causes: []string{"parameter " + *p.Name + " "}}
		if isList(p) || strings.Contains(f.Value, "\n") {
			f.Type = ui.TextArea
		}
		fields = append(fields, f)
	}
	return fields
}

func readOrder(r *page.Request) (order, error) {
	o := order{r.Value("DocumentName"), map[string][]string{}, parseTargets(r.Text("Targets"))}
	d, err := describeDocument(r, o.document)
	if err != nil {
		return o, err
	}
	for _, p := range d.Parameters {
		if text := r.Text(parameterPrefix + *p.Name); text != "" && isList(p) {
			o.parameters[*p.Name] = strings.Split(strings.TrimSuffix(text, "\n"), "\n")
		} else if text != "" {
			o.parameters[*p.Name] = []string{text}
		}
	}
	return o, nil
}

func formatTargets(targets []wire.Target) string {
	var lines []string
	for _, t := range targets {
		lines = append(lines, strings.TrimPrefix(*t.Key+"="+strings.Join(t.Values, ","), byIDs+"="))
	}
	return strings.Join(lines, "\n")
}

// parseTargets joins the IDs of all lines, because no instance could match two lines of them.
func parseTargets(text string) (targets []wire.Target) {
	var ids []string
	for line := range strings.Lines(text) {
		key, values, isTag := strings.Cut(line, "=")
		if !isTag {
			ids = slices.AppendSeq(ids, strings.FieldsSeq(strings.ReplaceAll(line, ",", " ")))
			continue
		}
		t := wire.Target{Key: new(strings.TrimSpace(key))}
		for value := range strings.SplitSeq(values, ",") {
			t.Values = append(t.Values, strings.TrimSpace(value))
		}
		targets = append(targets, t)
	}
	if ids != nil {
		targets = append(targets, wire.Target{Key: new(byIDs), Values: ids})
	}
	return targets
}
