package integration

import (
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestSecrets(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/secrets").Has("No secrets yet").Click("Create secret").
		Fill("Name", "no spaces").Fill("Value", "hunter1").Press("Create").Refused("Name", "").Lacks("hunter").
		Fill("Name", "shop/../db").Fill("Value", "hunter1").Fill("Description", consoletest.Hostile).Press("Create").
		Click("Edit").Lacks("hunter").Fill("Value", "hunter2").Press("Save").
		Click("Edit").Press("Save").Has(consoletest.Hostile).Lacks("hunter")
	p.Press("Show AWSCURRENT").Has("hunter2")
	p.Press("Show AWSPREVIOUS").Has("hunter1")
	p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	b.Crawl("/secrets")
	b.Get(p.URL).Click("Delete tag").Press("Delete").Has("No tags")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Delete", "Add tag", "Show AWSCURRENT")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	p.Click("Delete").Fill("Recovery window in days", "3").Press("Delete").Refused("Recovery window in days", "").
		Fill("Recovery window in days", "7").Press("Delete").Has("Scheduled for deletion", "will be deleted on").
		Press("Cancel deletion").Press("Show AWSCURRENT").Has("hunter2")
}

func TestSecretKeyPolicyAndRollback(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	const named = `{"SecretId": "db"}`
	b.Get("/kms-keys/create").Fill("Alias", "shop").Press("Create")
	p := b.Get("/secrets/create").Fill("Name", "db").Fill("Value", "hunter1").Press("Create").
		Click("Edit").Fill("KMS key", "alias/missing").Press("Save").Refused("KMS key", "").
		Fill("KMS key", "alias/shop").Fill("Value", "hunter2").Press("Save")
	p.Click("alias/shop").Has("Key policy")
	p.Click("Make current").Press("Make current")
	s.Root.JSON("secretsmanager:GetSecretValue", named).OK("hunter1")

	allow := func(principal string) string {
		return servicetest.Policy(`"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*", ` +
			`"Principal": {"AWS": "` + principal + `"}`)
	}
	p.Click("Edit policy").Fill("Document", allow("*")).Press("Save").Refused("Document", "").
		Fill("Document", allow(s.Other.Account)).Press("Save")
	s.Root.JSON("secretsmanager:GetResourcePolicy", named).OK(s.Other.Account)
	p.Click("Edit policy").Fill("Document", "").Press("Save").Has("Only this account can use the secret")
}

func TestResubmittedSecretKeepsPreviousValue(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	form := s.Login(s.Root).Get("/secrets/create").Fill("Name", "db").Fill("Value", "hunter1").Press("Create").
		Click("Edit").Fill("Value", "hunter2")
	form.Press("Save")
	form.Press("Save").Has("Nothing was saved")
	s.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "db"}`).OK("hunter2")
	s.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "db", "VersionStage": "AWSPREVIOUS"}`).OK("hunter1")
}
