package secret

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"

	"eucad/api/console/kms"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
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

// withValue adds the form's value, if it has one. A form that is sent twice must not displace the previous value.
func withValue(r *page.Request, in input) input {
	if value := r.Text("Value"); value != "" {
		in["SecretString"], in["ClientRequestToken"] = value, "console-"+cmp.Or(r.ClientToken(), rand.Text())
	}
	return in
}

// change calls an action on the secret, and returns to its page.
func change(r *page.Request, action string, in input, done string) (page.Outcome, error) {
	return page.Done(link(r.Value("name")).URL, "%s", done), call(r, action, in, nil)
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
	in := input{"Name": r.Value("Name"), "Description": r.Value("Description"), "KmsKeyId": r.Value("Key")}
	err := r.JSON("secretsmanager:CreateSecret", withValue(r, in), nil)
	return page.Done(link(r.Value("Name")).URL, "Created the secret."), err
}

func editForm(r *page.Request) (*ui.Page, error) {
	s, err := describe(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit " + s.Name, Parent: link(s.Name),
		Form: &ui.Form{Submit: "Save", Permission: "secretsmanager:UpdateSecret", Fields: []ui.Field{
			valueField(r, false, "A new value adds a version. Leave this empty to keep the current one."),
			textfield.With(descriptionField, s.Description), keyField(r, s.KeyID)}}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	s, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := input{"Description": textfield.Value(r, "Description", s.Description)}
	if key := r.Value("Key"); r.PostForm.Has("Key") && key != s.KeyID {
		in["KmsKeyId"] = key
	}
	out, err := change(r, "secretsmanager:UpdateSecret", withValue(r, in), "Saved the secret.")
	const tokenUsed = "ResourceExistsException"
	if cloud.FaultCode(err) == tokenUsed {
		out.Message = &ui.Notice{Tone: ui.Warning, Text: "This form had already been saved. Nothing more was changed."}
		return out, nil
	}
	return out, err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Delete " + r.Value("name") + "?", Parent: link(r.Value("name")),
		Intro: "Programs that read it will fail at once. All its versions are deleted after the recovery window.",
		Form: &ui.Form{Submit: "Delete", Danger: true, Permission: "secretsmanager:DeleteSecret", Fields: []ui.Field{
			{Name: "RecoveryWindowInDays", Label: "Recovery window in days", Type: ui.Integer, Value: "30", Required: true,
				Help: "From 7 to 30. Until it ends, you can cancel the deletion."}}}}, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	days, err := strconv.Atoi(r.Value("RecoveryWindowInDays"))
	if err != nil {
		return page.Outcome{}, page.Invalid("RecoveryWindowInDays", "Enter a number of days.")
	}
	return change(r, "secretsmanager:DeleteSecret", input{"RecoveryWindowInDays": days},
		fmt.Sprintf("The secret will be deleted in %d days.", days))
}

func restore(r *page.Request) (page.Outcome, error) {
	return change(r, "secretsmanager:RestoreSecret", input{}, "Cancelled the deletion.")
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
	in := input{"VersionStage": current, "MoveToVersionId": r.Value("version")}
	for id, stages := range s.Stages {
		if slices.Contains(stages, current) {
			in["RemoveFromVersionId"] = id
		}
	}
	return change(r, moveStage, in, "Changed the current version.")
}
