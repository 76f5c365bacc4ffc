package event

import (
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

func buses(r *page.Request) ui.Section {
	const title = "Event buses"
	all, err := listAll(r, "events:ListEventBuses", input{})
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	t := ui.Table{Label: title, Columns: []string{"Name", "Description"}}
	for _, b := range all {
		t.Add("", link(b.Arn), ui.Text(b.Description))
	}
	return ui.Section{Title: title, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Create event bus", root+"/create-bus", "events:CreateEventBus")}}
}

func busName(r *page.Request) string {
	bus, _ := split(r.Value("name"))
	return bus
}

func describeBus(r *page.Request) (b resource, err error) {
	err = r.JSON("events:DescribeEventBus", input{"Name": busName(r)}, &b)
	return b, err
}

func busDetail(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ARN", ui.Mono(b.Arn))
	d.Add("Description", ui.Text(b.Description))
	var rules ui.Component
	if rules, err = ruleTable(r, b.Name); err != nil {
		rules = ui.Failed(err)
	}
	policy := ui.Box("Resource policy", ui.Code{Label: "Policy", Text: entity.Indent(b.Policy)})
	if b.Policy == "" {
		policy.Body[0] = ui.Empty{Text: "None. Only this account can send events."}
	}
	policy.Actions = []ui.Action{button(r, "Edit policy", "/policy", "events:PutPermission")}
	actions := []ui.Action{button(r, "Send event", "/send", "events:PutEvents"),
		button(r, "Edit", "/edit-bus", "events:UpdateEventBus"),
		button(r, "Create rule", "/create", "events:PutRule").As(ui.Primary)}
	if b.Name != defaultBus {
		actions = append(actions, button(r, "Delete", "/delete-bus", "events:DeleteEventBus").As(ui.Danger))
	}
	return &ui.Page{Title: "Event bus " + b.Name, Parent: parent, Actions: actions,
		Body: []ui.Component{ui.Box("Details", d), ui.Box("Rules", rules), policy, tags(r, b.Arn)}}, nil
}

func createBusForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create event bus", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "events:CreateEventBus", Fields: []ui.Field{
			{Name: "Name", Label: "Name", Required: true}, {Name: "Description", Label: "Description"}}}}, nil
}

func createBus(r *page.Request) (page.Outcome, error) {
	var out struct{ EventBusArn string }
	err := r.JSON("events:CreateEventBus", filled(r, input{}, "Name", "Description"), &out)
	return page.Done(link(out.EventBusArn).URL, "Created the event bus."), err
}

func editBusForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	return &ui.Page{Title: "Edit event bus", Parent: current(r),
		Form: &ui.Form{Submit: "Save", Permission: "events:UpdateEventBus", Fields: []ui.Field{
			textfield.With(ui.Field{Name: "Description", Label: "Description"}, b.Description)}}}, err
}

func editBus(r *page.Request) (page.Outcome, error) {
	return page.Done(current(r).URL, "Saved the event bus."), r.JSON("events:UpdateEventBus",
		input{"Name": busName(r), "Description": strings.TrimSpace(r.Text("Description"))}, nil)
}

func deleteBusForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	return &ui.Page{Title: "Delete the event bus " + b.Name + "?", Parent: current(r),
		Intro: "It must have no rules. Events that are sent to it afterwards are refused.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: "events:DeleteEventBus"}}, err
}

func deleteBus(r *page.Request) (page.Outcome, error) {
	return page.Done(root, "Deleted the event bus %s.", busName(r)),
		r.JSON("events:DeleteEventBus", input{"Name": busName(r)}, nil)
}

func policyForm(r *page.Request) (*ui.Page, error) {
	b, err := describeBus(r)
	field := entity.DocumentField(b.Policy)
	field.Required, field.Help = false, "Leave this empty to delete the policy."
	return &ui.Page{Title: "Edit resource policy", Parent: current(r),
		Form: &ui.Form{Submit: "Save", Permission: "events:PutPermission", Fields: []ui.Field{field}}}, err
}

func putPolicy(r *page.Request) (page.Outcome, error) {
	if r.Value("PolicyDocument") == "" {
		return page.Done(current(r).URL, "Deleted the policy."),
			r.JSON("events:RemovePermission", input{"EventBusName": busName(r), "RemoveAllPermissions": true}, nil)
	}
	err := r.JSON("events:PutPermission", input{"EventBusName": busName(r), "Policy": r.Text("PolicyDocument")}, nil)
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
	var out struct {
		Entries [1]struct{ EventID, ErrorCode, ErrorMessage string }
	}
	entry := filled(r, input{"EventBusName": busName(r)}, "Source", "DetailType", "Detail")
	err := r.JSON("events:PutEvents", input{"Entries": []input{entry}}, &out)
	if e := out.Entries[0]; e.ErrorCode != "" {
		err = cloud.Faultf("InvalidParameterValue", "%s", e.ErrorMessage)
	}
	return page.Done(current(r).URL, "Sent the event %s.", out.Entries[0].EventID), err
}
