package integration

import (
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestFormsCheckBeforeTheyCreate(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	for _, path := range []string{"/parameters/create", "/secrets/create", "/log-groups/create", "/event-rules/create",
		"/event-rules/create-bus", "/commands/documents/create", "/users/~create", "/groups/~create", "/roles/~create",
		"/policies/create"} {
		b.Get(path).Fill("Name", "my name").Press("Create").Refused("Name", `A name cannot contain " "`)
	}

	b.Get("/kms-keys/create").Fill("Alias", "shop").Press("Create").Has("Created the key.")
	refusals := map[string]string{"shop": "already exists", "my shop": "cannot contain", "aws/x": "reserved"}
	for alias, why := range refusals {
		b.Get("/kms-keys/create").Fill("Alias", alias).Press("Create").Refused("Alias", why)
	}
	b.Get("/kms-keys").Has("1–1 of 1")

	group := b.Get("/log-groups/create").Fill("Name", "app").Press("Create")
	filter := group.Click("Add metric filter").Fill("Name", "errors").Fill("Namespace", "shop").Fill("Metric", "n")
	filter.Press("Add").Has("Saved the metric filter.")
	filter.Press("Add").Refused("Name", "already exists")

	s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", "web").OK()
	b.Get("/roles/~create").Fill("Name", "web").Press("Create").Refused("Name", "already exists")
	s.Root.Query("iam:GetRole", "RoleName", "web").Fails("NoSuchEntity")

	// Enter presses a form's first button.
	_, form, _ := strings.Cut(b.Get("/policies/create").HTML(), `<form id="form"`)
	_, button, _ := strings.Cut(form, "<button")
	if button, _, _ = strings.Cut(button, ">"); strings.Contains(button, "check") {
		t.Errorf("the first button of Create policy is <button%s>", button)
	}
}

func TestEditsOfValuesAndPoliciesConflict(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	conflict := func(p *consoletest.Page, link, label, theirs, mine string) {
		t.Helper()
		form := b.Get(p.URL).Click(link)
		b.Get(form.URL).Fill(label, theirs).Press("Save").Has("Saved")
		form.Fill(label, mine).Press("Save").Has("Nothing was saved")
	}
	secret := b.Get("/secrets/create").Fill("Name", "db").Fill("Value", "one").Press("Create")
	conflict(secret, "Edit", "Value", "theirs", "mine")
	form := secret.Click("Edit")
	secret.Click("Edit").Fill("Value", "latest").Press("Save")
	form.Fill("Description", "mine").Press("Save").Has("Saved the secret.")
	s.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "db"}`).OK("latest")

	add := secret.Click("Add tag").Fill("Key", "team").Fill("Value", "blue")
	add.Press("Save")
	add.Press("Save").Refused("Key", "already exists")
	conflict(secret, "Edit tag", "Value", "green", "red")

	conflict(b.Get("/parameters/create").Fill("Name", "p").Check("Secret (SecureString)", true).Fill("Value", "one").
		Press("Create"), "Edit", "Value", "theirs", "mine")
	conflict(b.Get("/event-rules/create").Fill("Name", "r").Fill("Schedule", "rate(1 day)").Press("Create"),
		"Edit", "Schedule", "rate(2 days)", "rate(3 days)")
	allow := func(members string) string { return servicetest.Policy(`"Effect": "Allow", ` + members) }
	const anything = `"Resource": "*", "Action": `
	conflict(b.Get("/policies/create").Fill("Name", "p").Press("Create"),
		"Edit", "Document", allow(anything+`"s3:*"`), allow(anything+`"sqs:*"`))
	files := `"Principal": {"AWS": "` + s.Other.Account + `"}, "Resource": "arn:aws:s3:::files/*", "Action": `
	conflict(b.Get("/buckets/_create").Fill("Name", "files").Press("Create").Click("Settings"),
		"Edit policy", "Document", allow(files+`"s3:GetObject"`), allow(files+`"s3:PutObject"`))

	secret.Click("Delete").Fill("Recovery window in days", "7").Press("Delete").
		Has("will be deleted on 2", "The deletion was requested on 2")
}
