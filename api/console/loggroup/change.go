package loggroup

import (
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/logs/wire"
	"eucad/api/query"
)

// change calls an action, and returns to the page of the group that the URL names.
func change(r *page.Request, in any, done string) (page.Outcome, error) {
	return page.Done(url(r, "detail"), "%s", done), r.Exec(in)
}

func settings(g *wire.LogGroup) []ui.Field {
	var options []ui.Option
	for _, days := range append([]int64{0}, wire.RetentionDays...) {
		options = append(options, ui.Option{Value: strconv.FormatInt(days, 10), Label: retention(days).Text})
	}
	return []ui.Field{
		{Name: "retention", Label: "Retention", Type: ui.Select, Options: options, Help: "Older events are deleted.",
			Value: strconv.FormatInt(query.Val(g.RetentionInDays), 10)},
		{Name: "kmsKeyId", Label: "KMS key ARN", Value: query.Val(g.KmsKeyId), Causes: []string{"KMS"},
			Help: "It encrypts new events. Its policy must allow CloudWatch Logs to use it."},
		{Name: "protected", Label: "Deletion protection", Type: ui.Checkbox,
			Value: strconv.FormatBool(query.Val(g.DeletionProtectionEnabled))},
	}
}

func createForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create log group", Parent: parent, Form: &ui.Form{Submit: "Create",
		Permission: "logs:CreateLogGroup", Fields: append([]ui.Field{
			{Name: "logGroupName", Label: "Name", Required: true, Causes: []string{"AlreadyExists"}}},
			settings(new(wire.LogGroup))...)}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "logGroupName", "_-/.#"); err != nil {
		return page.Outcome{}, err
	}
	name := r.Value("logGroupName")
	if err := r.Exec(&wire.CreateLogGroupInput{LogGroupName: &name, KmsKeyId: r.Optional("kmsKeyId"),
		DeletionProtectionEnabled: new(r.Checked("protected"))}); err != nil {
		return page.Outcome{}, err
	}
	if err := saveRetention(r, name, 0); err != nil {
		return page.Partly(Link(name).URL, "Created the log group, but did not set its retention.", err), nil
	}
	return page.Done(Link(name).URL, "Created the log group."), nil
}

func saveRetention(r *page.Request, name string, old int64) error {
	switch days, err := strconv.ParseInt(r.Value("retention"), 10, 64); {
	case err != nil:
		return page.Invalid("retention", "Choose a retention.")
	case days == old:
		return nil
	case days == 0:
		return r.Exec(&wire.DeleteRetentionPolicyInput{LogGroupName: &name})
	default:
		return r.Exec(&wire.PutRetentionPolicyInput{LogGroupName: &name, RetentionInDays: &days})
	}
}

func editForm(r *page.Request) (*ui.Page, error) {
	g, err := describe(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit log group", Parent: Link(*g.LogGroupName),
		Form: &ui.Form{Submit: "Save", Permission: "logs:PutRetentionPolicy", Fields: settings(g)}}, nil
}

// edit changes only what differs, because each setting needs its own permission.
func edit(r *page.Request) (page.Outcome, error) {
	g, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	name := *g.LogGroupName
	switch key := r.Value("kmsKeyId"); key {
	case query.Val(g.KmsKeyId):
	case "":
		err = r.Exec(&wire.DisassociateKmsKeyInput{LogGroupName: &name})
	default:
		err = r.Exec(&wire.AssociateKmsKeyInput{LogGroupName: &name, KmsKeyId: &key})
	}
	if on := r.Checked("protected"); err == nil && on != *g.DeletionProtectionEnabled {
		err = r.Exec(&wire.PutLogGroupDeletionProtectionInput{LogGroupIdentifier: &name, DeletionProtectionEnabled: &on})
	}
	if err == nil {
		err = saveRetention(r, name, query.Val(g.RetentionInDays))
	}
	return page.Done(Link(name).URL, "Saved the log group."), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: r.Value("name"), Parent: Link(r.Value("name")),
			Effect: "Its streams, events and metric filters are deleted for good.", Permission: "logs:DeleteLogGroup"}.Page(),
		nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return page.Done(parent.URL, "Deleted the log group."),
		r.Exec(&wire.DeleteLogGroupInput{LogGroupName: r.Optional("name")})
}

func deleteStreamForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the stream " + r.FormValue("stream"), Parent: Link(r.Value("name")),
		Effect: "Its events are deleted for good.", Permission: "logs:DeleteLogStream"}.Page(), nil
}

func deleteStream(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.DeleteLogStreamInput{LogGroupName: r.Optional("name"),
		LogStreamName: new(r.FormValue("stream"))},
		"Deleted the stream.")
}
