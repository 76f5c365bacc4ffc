package event

import (
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/events/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Buses returns the account's event buses.
func Buses(r *page.Request) ([]wire.EventBus, error) {
	return r.All(&wire.ListEventBusesInput{},
		func(out *wire.ListEventBusesOutput) []wire.EventBus { return out.EventBuses })
}

func buses(r *page.Request) ui.Section {
	const title = "Event buses"
	all, err := Buses(r)
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	t := ui.Table{Label: title, Columns: []string{"Name", "Description"}}
	for _, b := range all {
		t.Add("", Link(query.Val(b.Arn)), ui.Text(query.Val(b.Description)))
	}
	return ui.Section{Title: title, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Create event bus", root+"/create-bus", "events:CreateEventBus")}}
}

func busName(r *page.Request) *string {
	bus, _ := names(r)
	return bus
}

func describeBus(r *page.Request) (*wire.DescribeEventBusOutput, error) {
	return r.Call[wire.DescribeEventBusOutput](&wire.DescribeEventBusInput{Name: busName(r)})
}

func busDetail(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ARN", ui.Mono(query.Val(b.Arn)))
	d.Add("Description", ui.Text(query.Val(b.Description)))
	var rules ui.Component
	if rules, err = ruleTable(r, query.Val(b.Name)); err != nil {
		rules = ui.Failed(err)
	}
	policy := ui.Box("Resource policy", ui.Code{Label: "Policy", Text: entity.Indent(query.Val(b.Policy))})
	if query.Val(b.Policy) == "" {
		policy.Body[0] = ui.Empty{Text: "None. Only this account can send events."}
	}
	policy.Actions = []ui.Action{button(r, "Edit policy", "/policy", "events:PutPermission")}
	actions := []ui.Action{button(r, "Send event", "/send", "events:PutEvents"),
		button(r, "Edit", "/edit-bus", "events:UpdateEventBus"),
		button(r, "Create rule", "/create", "events:PutRule").As(ui.Primary)}
	if query.Val(b.Name) != defaultBus {
		actions = append(actions, button(r, "Delete", "/delete-bus", "events:DeleteEventBus").As(ui.Danger))
	}
	return &ui.Page{Title: "Event bus " + query.Val(b.Name), Parent: parent, Actions: actions,
		Body: []ui.Component{ui.Box("Details", d), ui.Box("Rules", rules), policy, tags(r, query.Val(b.Arn))}}, nil
}

func createBusForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create event bus", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "events:CreateEventBus", Fields: []ui.Field{
			{Name: "Name", Label: "Name", Required: true}, {Name: "Description", Label: "Description"}}}}, nil
}

func createBus(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "Name", nameCharacters); err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateEventBusOutput](r.Bind(&wire.CreateEventBusInput{}, "Name", "Description"))
	return page.Done(Link(query.Val(out.EventBusArn)).URL, "Created the event bus."), err
}

func editBusForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	return &ui.Page{Title: "Edit event bus", Parent: current(r),
		Form: &ui.Form{Submit: "Save", Permission: "events:UpdateEventBus", Fields: []ui.Field{
			textfield.With(ui.Field{Name: "Description", Label: "Description"}, query.Val(b.Description))}}}, err
}

func editBus(r *page.Request) (page.Outcome, error) {
	return page.Done(current(r).URL, "Saved the event bus."),
		r.Exec(&wire.UpdateEventBusInput{Name: busName(r), Description: new(strings.TrimSpace(r.Text("Description")))})
}

func deleteBusForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	return ui.Confirmation{Verb: "Delete", What: "the event bus " + query.Val(b.Name), Parent: current(r),
		Effect:     "It must have no rules. Events that are sent to it afterwards are refused.",
		Permission: "events:DeleteEventBus"}.Page(), err
}

func deleteBus(r *page.Request) (page.Outcome, error) {
	return page.Done(root, "Deleted the event bus %s.", *busName(r)), r.Exec(&wire.DeleteEventBusInput{Name: busName(r)})
}

func policyForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	field := entity.DocumentField(query.Val(b.Policy))
	field.Required, field.Help = false, "Leave this empty to delete the policy."
	return &ui.Page{Title: "Edit resource policy", Parent: current(r),
		Form: &ui.Form{Submit: "Save", Permission: "events:PutPermission", Fields: []ui.Field{field}}}, err
}

func putPolicy(r *page.Request) (page.Outcome, error) {
	if r.Value("PolicyDocument") == "" {
		return page.Done(current(r).URL, "Deleted the policy."),
			r.Exec(&wire.RemovePermissionInput{EventBusName: busName(r), RemoveAllPermissions: new(true)})
	}
	err := r.Exec(&wire.PutPermissionInput{EventBusName: busName(r), Policy: new(r.Text("PolicyDocument"))})
	return page.Done(current(r).URL, "Saved the policy."), page.InField("PolicyDocument", err)
}

func sendForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Send event", Parent: current(r),
		Form: &ui.Form{Submit: "Send", Permission: "events:PutEvents", Fields: []ui.Field{
			{Name: "Source", Label: "Source", Required: true, Causes: []string{"for the source"}},
			{Name: "DetailType", Label: "Detail type", Required: true},
			{Name: "Detail", Label: "Detail", Type: ui.TextArea, Required: true, Value: "{}", Help: "A JSON object."},
		}}}, nil
}

func send(r *page.Request) (page.Outcome, error) {
	entry := r.Bind(&wire.PutEventsRequestEntry{EventBusName: busName(r)}, "Source", "DetailType", "Detail")
	out, err := r.Call[wire.PutEventsOutput](&wire.PutEventsInput{Entries: []wire.PutEventsRequestEntry{*entry}})
	if err != nil {
		return page.Outcome{}, err
	}
	result := out.Entries[0]
	if result.ErrorCode != nil {
		return page.Outcome{}, cloud.Faultf("InvalidParameterValue", "%s", query.Val(result.ErrorMessage))
	}
	return page.Done(current(r).URL, "Sent the event %s.", *result.EventId), nil
}
