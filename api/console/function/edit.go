package function

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/api/query"
)

const (
	environmentInput = "Environment"
	concurrencyInput = "ReservedConcurrentExecutions"
)

func (installed Runtimes) editForm(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil {
		return nil, err
	}
	c := f.Configuration
	runtimes, err := installed(r.Context())
	slices.Reverse(runtimes)
	runtime := runtimeField(runtimes)
	lookup.Preset(&runtime, *c.Runtime)
	memory := lookup.Integer("MemorySize", "Memory in MiB", *c.MemorySize)
	timeout := lookup.Integer("Timeout", "Timeout in seconds", *c.Timeout)
	memory.Help, timeout.Help = "From 128 to 10,240.", "From 1 to 900."
	return &ui.Page{Title: "Edit function", Parent: Link(*c.FunctionName), Form: &ui.Form{Submit: "Save",
		Permission: "lambda:UpdateFunctionConfiguration", Revision: *c.RevisionId, Fields: []ui.Field{
			runtime, handlerField(*c.Handler), memory, timeout,
			{Name: environmentInput, Label: "Environment variables", Type: ui.TextArea, Placeholder: "NAME=value",
				Value: formatVariables(query.Val(c.Environment).Variables), Causes: []string{"environment"},
				Help: `One NAME=value on each line. In double quotes, a value can have escapes such as \n.`},
			roleField(r, *c.Role),
			{Name: concurrencyInput, Label: "Reserved concurrency", Type: ui.Integer, Value: reserved(f),
				Help: "The most calls that run at once. With 0, every call is throttled."},
			textfield.With(ui.Field{Name: "Description", Label: "Description"}, *c.Description)}}}, err
}

// edit sends only what has been edited: to send the role again, the user would need iam:PassRole.
func edit(r *page.Request) (page.Outcome, error) {
	name, err := nameOf(r)
	if err != nil {
		return page.Outcome{}, err
	}
	edited := slices.DeleteFunc([]string{"Runtime", "Handler", "MemorySize", "Timeout", "Role"},
		func(field string) bool { return !r.Edited(field) })
	in := r.Bind(&wire.UpdateFunctionConfigurationInput{FunctionName: name, RevisionId: r.Revision()}, edited...)
	if r.Edited("Description") {
		in.Description = new(r.Text("Description"))
	}
	if r.Edited(environmentInput) {
		in.Environment = &wire.Environment{}
		in.Environment.Variables, err = parseVariables(r.Text(environmentInput))
	}
	concurrency := r.Int(concurrencyInput)
	if err == nil && (len(edited) > 0 || in.Description != nil || in.Environment != nil) {
		err = save(r, in)
	}
	switch {
	case err != nil || !r.Edited(concurrencyInput):
	case concurrency == nil:
		err = r.Exec(&wire.DeleteFunctionConcurrencyInput{FunctionName: name})
	default:
		err = r.Exec(&wire.PutFunctionConcurrencyInput{FunctionName: name, ReservedConcurrentExecutions: concurrency})
	}
	return page.Done(Link(*name).URL, "Saved the configuration."), err
}

// unquoted returns the value that a text in double quotes stands for, and any other text as it is.
func unquoted(text string) string {
	if value, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return value
	}
	return text
}

func formatVariables(variables map[string]string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value := variables[name]
		if strings.ContainsAny(value, "\r\n") || unquoted(value) != value {
			value = strconv.Quote(value)
		}
		b.WriteString(name + "=" + value + "\n")
	}
	return b.String()
}

func parseVariables(text string) (map[string]string, error) {
	variables := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		name, value, ok := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		switch _, repeated := variables[name]; {
		case name == "" && !ok:
		case name == "" || !ok:
			return nil, page.Invalid(environmentInput, "Line %d is not of the form NAME=value.", i+1)
		case repeated:
			return nil, page.Invalid(environmentInput, "Line %d repeats a name.", i+1)
		default:
			variables[name] = unquoted(value)
		}
	}
	return variables, nil
}
