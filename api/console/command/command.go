// Package command has the console's pages for Run Command, associations, documents and the history of sessions.
// Package stream has the shell itself. A command and an association share their form (order.go).
package command

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/wire"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/commands", listCommands)
	o.Form("/commands/run", runForm, run)
	o.Page("/commands/detail", showCommand)
	o.Page("/commands/output", showOutput)
	o.Action("/commands/cancel", cancel)
	registerAssociations(o)
	registerDocuments(o)
	o.Page(sessions.URL, listSessions)
	o.Form(sessions.URL+"/terminate", terminateForm, terminate)
}

var (
	commands     = ui.Link("Commands", "/commands")
	associations = ui.Link("Associations", "/commands/associations")
	documents    = ui.Link("Documents", "/commands/documents")
	sessions     = ui.Link("Sessions", "/commands/sessions")
)

func listPage(own ui.Value, actions []ui.Action, body ...ui.Component) *ui.Page {
	return &ui.Page{Title: own.Text, Tabs: []ui.Value{commands, associations, documents, sessions}, Live: true,
		Actions: actions, Body: body}
}

// nameCharacters may be in the names of documents and associations, besides letters and digits.
const nameCharacters = "_-."

func pageToken(r *page.Request) *string { return r.Optional("after") }

// paged returns one of the API's pages, with a link to the next.
func paged(r *page.Request, t ui.Table, next *string) ui.Section {
	s := ui.Box(t.Label, t)
	if next != nil {
		s.Actions = []ui.Action{r.Action("Next page", page.URL(r.URL.Path, "id", r.Value("id"), "after", *next), "")}
	}
	return s
}

func status(text *string) ui.Value {
	tone := ui.Bad
	switch *text {
	case "Success", "Connected":
		tone = ui.Good
	case "Pending", "InProgress", "Cancelling", "Connecting", "Terminating":
		tone = ui.Busy
	case "Incomplete", "NoInstancesInTag", "Disconnected":
		tone = ui.Warning
	case "Cancelled", "Terminated":
		tone = ui.Neutral
	}
	return ui.Badge(*text, tone)
}

func commandLink(id string) ui.Value { return ui.Link(id, page.URL("/commands/detail", "id", id)) }

func listCommands(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.ListCommandsOutput](&wire.ListCommandsInput{NextToken: pageToken(r)})
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "Recent commands", Columns: []string{"Command", "Status", "Document", "Done", "Requested"},
		Empty: ui.Empty{Text: "No commands yet. Run a script on instances that have the SSM Agent."}}
	for _, c := range out.Commands {
		link := commandLink(*c.CommandId)
		link.Note = *c.Comment
		t.Add("", link, status(c.StatusDetails), ui.Text(*c.DocumentName),
			ui.Textf("%d of %d", *c.CompletedCount, *c.TargetCount), ui.Time(*c.RequestedDateTime))
	}
	start := r.Action("Run command", "/commands/run", "ssm:SendCommand").As(ui.Primary)
	return listPage(commands, []ui.Action{start}, paged(r, t, out.NextToken)), nil
}

func runForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Run command", Parent: commands, Form: &ui.Form{Submit: "Run", Permission: "ssm:SendCommand",
		Dynamic: true, Fields: append(orderFields(r, order{}), ui.Field{Name: "Comment", Label: "Comment"})}}, nil
}

func run(r *page.Request) (page.Outcome, error) {
	o, err := readOrder(r)
	if err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.SendCommandOutput](&wire.SendCommandInput{DocumentName: &o.document,
		Parameters: o.parameters, Targets: o.targets, Comment: new(r.Value("Comment"))})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{URL: commandLink(*out.Command.CommandId).URL}, nil
}

func parameterBox(parameters map[string][]string) ui.Section {
	s := ui.Box("Parameters")
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		s.Body = append(s.Body, ui.Code{Label: name, Text: strings.Join(parameters[name], "\n")})
	}
	if s.Body == nil {
		s.Body = []ui.Component{ui.Paragraph("The document's defaults.")}
	}
	return s
}

func showCommand(r *page.Request) (*ui.Page, error) {
	id := r.Value("id")
	found, err := r.Call[wire.ListCommandsOutput](&wire.ListCommandsInput{CommandId: &id})
	if err != nil {
		return nil, err
	}
	out, err := r.Call[wire.ListCommandInvocationsOutput](
		&wire.ListCommandInvocationsInput{CommandId: &id, NextToken: pageToken(r)})
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "Instances", Columns: []string{"Instance", "Status", "Result"},
		Empty: ui.Empty{Text: "No running instance with an agent matched the targets."}}
	for _, v := range out.CommandInvocations {
		output := ui.Link("Output", page.URL("/commands/output", "id", id, "instance", *v.InstanceId))
		output.Note = query.Val(v.TraceOutput)
		t.Add("", ui.Resource(*v.InstanceId), status(v.StatusDetails), output)
	}
	c := found.Commands[0]
	p := &ui.Page{Title: cmp.Or(*c.Comment, *c.DocumentName), Parent: commands, Status: status(c.StatusDetails),
		Live: true, Body: []ui.Component{paged(r, t, out.NextToken), parameterBox(c.Parameters)}}
	if *c.CompletedCount < *c.TargetCount {
		p.Actions = []ui.Action{
			r.Action("Cancel command", page.URL("/commands/cancel", "id", id), "ssm:CancelCommand").Immediate()}
	}
	return p, nil
}

func cancel(r *page.Request) (page.Outcome, error) {
	id := r.Value("id")
	return page.Done(commandLink(id).URL, "Asked the instances to stop the command."),
		r.Exec(&wire.CancelCommandInput{CommandId: &id})
}

func showOutput(r *page.Request) (*ui.Page, error) {
	id, instance := r.Value("id"), r.Value("instance")
	found, err := r.Call[wire.ListCommandInvocationsOutput](
		&wire.ListCommandInvocationsInput{CommandId: &id, InstanceId: &instance, Details: new(true)})
	if err != nil || len(found.CommandInvocations) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	v := found.CommandInvocations[0]
	p := &ui.Page{Title: "Output of " + instance, Parent: commandLink(id), Status: status(v.StatusDetails), Live: true}
	for _, step := range v.CommandPlugins {
		out, err := r.Call[wire.GetCommandInvocationOutput](
			&wire.GetCommandInvocationInput{CommandId: &id, InstanceId: &instance, PluginName: step.Name})
		if err != nil {
			return nil, err
		}
		var d ui.Details
		if d.Add("Status", status(out.StatusDetails)); *out.ResponseCode >= 0 {
			d.Add("Exit code", ui.Number(*out.ResponseCode))
		}
		box := ui.Box(*step.Name, d, ui.Code{Label: "Output of " + *step.Name, Text: *out.StandardOutputContent})
		if text := *out.StandardErrorContent; text != "" {
			box.Body = append(box.Body, ui.Code{Label: "Errors of " + *step.Name, Text: text})
		}
		p.Body = append(p.Body, box)
	}
	return p, nil
}

// confirmSelected returns c for the selected rows.
func confirmSelected(r *page.Request, c ui.Confirmation) (*ui.Page, error) {
	ids, err := r.IDs()
	c.Items = service.Convert(ids, func(id *string) ui.Value { return ui.Mono(*id) })
	return c.Page(), err
}
