package secret

import (
	"cmp"
	"crypto/rand"

	"eucad/api/console/kms"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/store/cloud"
)

const (
	defaultKey = "alias/aws/secretsmanager"
	current    = "AWSCURRENT" // the label of the version that programs get
	moveStage  = "secretsmanager:UpdateSecretVersionStage"
)

var descriptionField = ui.Field{Name: "Description", Label: "Description", Causes: []string{"'description'"}}

// valueField is always empty: a refused form must not send a secret back to the browser.
func valueField(r *page.Request, required bool, help string) ui.Field {
	r.PostForm.Del("Value")
	return ui.Field{Name: "Value", Label: "Value", Type: ui.TextArea, Required: required, Help: help,
		Causes: []string{"'secretString'", "secret value"}}
}

func keyField(r *page.Request, value string) ui.Field {
	return ui.Field{Name: "Key", Label: "KMS key", Value: value, Placeholder: defaultKey, Options: kms.Suggestions(r),
		Causes: []string{"KMS"}}
}

// postedValue returns the form's value, if it has one. With its token, a form that is sent twice does not displace the
// previous value.
func postedValue(r *page.Request) (value, token *string) {
	if r.Text("Value") == "" {
		return nil, nil
	}
	return new(r.Text("Value")), new("console-" + cmp.Or(r.ClientToken(), rand.Text()))
}

// change calls an action on the secret, and returns to its page.
func change(r *page.Request, in any, done string) (page.Outcome, error) {
	return page.Done(link(r.Value("name")).URL, "%s", done), r.Exec(in)
}

func createForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create secret", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "secretsmanager:CreateSecret", Fields: []ui.Field{
			{Name: "Name", Label: "Name", Required: true, Placeholder: "shop/db",
				Causes: []string{"ResourceExistsException", "valid name", "this name"}},
			valueField(r, true, ""), descriptionField, keyField(r, ""),
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "Name", "/_+=.@-!"); err != nil {
		return page.Outcome{}, err
	}
	in := r.Bind(&wire.CreateSecretInput{KmsKeyId: r.Optional("Key")}, "Name", "Description")
	in.SecretString, in.ClientRequestToken = postedValue(r)
	return page.Done(link(r.Value("Name")).URL, "Created the secret."), r.Exec(in)
}

func editForm(r *page.Request) (*ui.Page, error) {
	s, err := describe(r)
	if err != nil {
		return nil, err
	}
	value := valueField(r, false, "A new value adds a version. Leave this empty to keep the current one.")
	value.Version = currentVersion(s)
	return &ui.Page{Title: "Edit " + *s.Name, Parent: link(*s.Name),
		Form: &ui.Form{Submit: "Save", Permission: "secretsmanager:UpdateSecret", Fields: []ui.Field{value,
			textfield.With(descriptionField, query.Val(s.Description)), keyField(r, query.Val(s.KmsKeyId))}}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	s, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.UpdateSecretInput{SecretId: secretID(r),
		Description: new(textfield.Value(r, "Description", query.Val(s.Description)))}
	if key := r.Value("Key"); r.PostForm.Has("Key") && key != query.Val(s.KmsKeyId) {
		in.KmsKeyId = &key
	}
	in.SecretString, in.ClientRequestToken = postedValue(r)
	out, err := change(r, in, "Saved the secret.")
	const tokenUsed = "ResourceExistsException"
	if cloud.FaultCode(err) == tokenUsed {
		out.Message = &ui.Notice{Tone: ui.Warning, Text: "This form had already been saved. Nothing more was changed."}
		return out, nil
	}
	return out, err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: r.Value("name"), Parent: link(r.Value("name")),
		Effect:     "Programs that read it will fail at once. All its versions are deleted after the recovery window.",
		Permission: "secretsmanager:DeleteSecret", Fields: []ui.Field{
			{Name: "RecoveryWindowInDays", Label: "Recovery window in days", Type: ui.Integer, Value: "30", Required: true,
				Help: "From 7 to 30. Until it ends, you can cancel the deletion."}}}.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	in := r.Bind(&wire.DeleteSecretInput{SecretId: secretID(r)}, "RecoveryWindowInDays")
	out, err := r.Call[wire.DeleteSecretOutput](in)
	return page.Done(link(*in.SecretId).URL, "The secret will be deleted on %s.",
		ui.Time(query.Val(out.DeletionDate)).Text), err
}

func restore(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.RestoreSecretInput{SecretId: secretID(r)}, "Cancelled the deletion.")
}

func promoteForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Make this version current?", Parent: link(r.Value("name")),
		Intro: "Programs will get the version " + r.Value("version") + ". The current one becomes AWSPREVIOUS.",
		Form:  &ui.Form{Submit: "Make current", Permission: moveStage}}, nil
}

func promote(r *page.Request) (page.Outcome, error) {
	s, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return change(r, &wire.UpdateSecretVersionStageInput{SecretId: secretID(r), VersionStage: new(current),
		MoveToVersionId: r.Optional("version"), RemoveFromVersionId: service.Optional(currentVersion(s))},
		"Changed the current version.")
}
