package function

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/api/query"
)

func detail(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil {
		return nil, err
	}
	c := f.Configuration
	p := tab(r, ui.Box("Configuration", configuration(r, f)), environment(c), triggers(r, c.FunctionName),
		ui.Columns{versions(r, c.FunctionName), aliases(r, c.FunctionName)}, layers(c), tagSection(r))
	p.Actions = []ui.Action{r.Action("Edit", url(r, "edit"), "lambda:UpdateFunctionConfiguration").As(ui.Primary),
		r.Action("Delete", url(r, "delete"), "lambda:DeleteFunction").As(ui.Danger)}
	return p, nil
}

// reserved returns the reserved concurrency, or "".
func reserved(f *wire.GetFunctionOutput) string {
	if n := query.Val(f.Concurrency).ReservedConcurrentExecutions; n != nil {
		return strconv.FormatInt(*n, 10)
	}
	return ""
}

func configuration(r *page.Request, f *wire.GetFunctionOutput) (d ui.Details) {
	c := f.Configuration
	d.Add("Runtime", ui.Text(*c.Runtime))
	d.Add("Handler", ui.Mono(*c.Handler))
	d.Add("Memory", ui.Textf("%d MiB", *c.MemorySize))
	d.Add("Timeout", ui.Textf("%d s", *c.Timeout))
	d.Add("Role", roleLink(c))
	d.Add("Log group", ui.Link(*c.LoggingConfig.LogGroup, url(r, "log"))) // the group may not exist yet
	concurrency := ui.Text(cmp.Or(reserved(f), "None"))
	if concurrency.Text == "0" {
		concurrency.Note = "Every call is throttled."
	}
	d.Add("Reserved concurrency", concurrency)
	if vpc := query.Val(c.VpcConfig); query.Val(vpc.VpcId) != "" {
		var network ui.Value
		for _, id := range slices.Concat([]string{*vpc.VpcId}, vpc.SubnetIds, vpc.SecurityGroupIds) {
			network.Items = append(network.Items, ui.Resource(id))
		}
		d.Add("Network", network)
	}
	if c.DeadLetterConfig != nil {
		d.Add("Dead-letter queue", ui.Mono(query.Val(c.DeadLetterConfig.TargetArn)))
	}
	d.Add("Code size", ui.Bytes(*c.CodeSize))
	d.Add("Changed", modified(c))
	d.Add("Description", ui.Text(*c.Description))
	d.Add("ARN", ui.Mono(*c.FunctionArn))
	return d
}

func environment(c *wire.FunctionConfiguration) ui.Section {
	t := ui.Table{Label: "Environment variables", Columns: []string{"Name", "Value"}, Empty: ui.Empty{Text: "None."}}
	variables := query.Val(c.Environment).Variables
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		t.Add("", ui.Mono(name), ui.Mono(variables[name]))
	}
	return ui.Box(t.Label, t)
}

// maxParts is how many versions, aliases, event sources or URLs the page lists of each.
const maxParts = 50

// parts returns a table in a box, or err in its place. If there are more rows, command lists them.
func parts(r *page.Request, t ui.Table, more bool, err error, command string) ui.Section {
	switch {
	case err != nil:
		return ui.Box(t.Label, ui.Failed(err))
	case more:
		return ui.Box(t.Label, t, ui.Code{Label: "There are more. List them with",
			Text: "aws lambda " + command + " --function-name=" + r.Value("name")})
	}
	return ui.Box(t.Label, t)
}

func versions(r *page.Request, name *string) ui.Section {
	t := ui.Table{Label: "Versions", Columns: []string{"Version", "Description", "Changed"},
		Empty: ui.Empty{Text: "None. Publish one with aws lambda publish-version."}}
	all, more, err := r.First(maxParts, &wire.ListVersionsByFunctionInput{FunctionName: name},
		func(out *wire.ListVersionsByFunctionOutput) []wire.FunctionConfiguration { return out.Versions })
	for _, v := range all {
		if *v.Version != "$LATEST" {
			t.Add("", ui.Text(*v.Version), ui.Text(*v.Description), modified(&v))
		}
	}
	return parts(r, t, more, err, "list-versions-by-function")
}

func aliases(r *page.Request, name *string) ui.Section {
	t := ui.Table{Label: "Aliases", Columns: []string{"Alias", "Version"},
		Empty: ui.Empty{Text: "None. Create one with aws lambda create-alias."}}
	all, more, err := r.First(maxParts, &wire.ListAliasesInput{FunctionName: name},
		func(out *wire.ListAliasesOutput) []wire.AliasConfiguration { return out.Aliases })
	for _, a := range all {
		version := ui.Text(*a.FunctionVersion)
		for other, weight := range query.Val(a.RoutingConfig).AdditionalVersionWeights { // at most one
			version.Note = ui.Textf("%.3g%% of the calls go to version %s", 100*weight, other).Text
		}
		t.Add("", ui.Text(*a.Name), version)
	}
	return parts(r, t, more, err, "list-aliases")
}

func layers(c *wire.FunctionConfiguration) ui.Section {
	t := ui.Table{Label: "Layers", Columns: []string{"Layer", "Size"}, Empty: ui.Empty{Text: "None."}}
	for _, l := range c.Layers {
		t.Add("", ui.Mono(*l.Arn), ui.Bytes(*l.CodeSize))
	}
	return ui.Box(t.Label, t)
}
