package integration

import (
	"net/http"
	"path"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestKeyLifecycle(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	const encrypt = `{"KeyId": "alias/shop", "Plaintext": "aGk="}`
	p := b.Get("/kms-keys").Has("No keys yet").Click("Create key").Fill("Alias", "shop").Press("Create").
		Click("Edit").Fill("Description", hostile).Press("Save").Has("alias/shop Enabled", hostile)
	named := `{"KeyId": "` + path.Base(p.URL) + `"}`
	b.Get("/kms-keys").Has("Enabled The account SYMMETRIC_DEFAULT", hostile)

	p.Click("Edit rotation").Check("Rotate automatically", true).Fill("Period in days", "5").Press("Save").
		Refused("Period in days", "90").Fill("Period in days", "100").Press("Save").Has("Every 100 days").
		Click("Rotate now").Press("Rotate").Has("Rotations so far 1").
		Click("Edit rotation").Check("Rotate automatically", false).Press("Save").Has("Automatic rotation Off")
	tagged := p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	s.Root.JSON("kms:ListResourceTags", named).OK("blue")
	b.Crawl("/kms-keys")
	tagged.Click("Delete tag").Press("Delete").Has("No tags")

	p.Click("Disable").Press("Disable")
	s.Root.JSON("kms:Encrypt", encrypt).Fails("DisabledException")
	pending := p.Click("Schedule deletion").Fill("Waiting period in days", "1").Press("Schedule deletion").
		Refused("Waiting period in days", "7").Fill("Waiting period in days", "7").Press("Schedule deletion").
		Has("The key will be deleted on")
	s.Root.JSON("kms:DescribeKey", named).OK("PendingDeletion")
	pending.Press("Cancel deletion").Press("Enable")
	s.Root.JSON("kms:Encrypt", encrypt).OK()

	second := b.Get("/kms-keys/create").Press("Create").
		Click("Add alias").Fill("Alias", "alias/shop").Press("Save").Refused("Alias", "exists").
		Check("Move it here from another key", true).Press("Save")
	s.Root.JSON("kms:Encrypt", encrypt).OK(path.Base(second.URL))
	second.Click("Delete alias").Press("Delete").Has("No aliases")

	b.Get("/kms-keys/create").Fill("Usage", "Sign and verify").Changed().Fill("Type", "ECC_NIST_P256").Press("Create").
		Has("BEGIN PUBLIC KEY").Lacks("Rotate now")
	s.Root.JSON("kms:DescribeKey", `{"KeyId": "alias/aws/ssm"}`).OK()
	b.Get("/kms-keys").Click("alias/aws/ssm").Disabled("Disable", "Schedule deletion", "Edit policy").Lacks("Not allowed")
}

func TestKeyAccess(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	p := s.Login(s.Root).Get("/kms-keys/create").Fill("Description", "payroll").Press("Create")
	id, iam := path.Base(p.URL), "arn:aws:iam::"+s.Root.Account
	encrypt := `{"KeyId": "` + id + `", "Plaintext": "aGk="}`

	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Edit", "Disable", "Schedule deletion", "Add alias", "Add tag",
		"Edit policy", "Rotate now", "Create grant")
	other := s.Login(s.Other)
	other.Get("/kms-keys").Lacks(id)
	other.Get(p.URL).Is(http.StatusNotFound)
	byARN := "/kms-keys/arn:aws:kms:test-1:" + s.Root.Account + ":key%2F" + id
	other.Get(byARN).Is(http.StatusForbidden).Lacks("payroll")
	other.Post(byARN+"/disable", nil).Is(http.StatusForbidden)

	ann := s.Root.AddUser("ann")
	granted := p.Click("Create grant").Fill("Grantee", iam+":user/nobody").Press("Create").Refused("Operations", "Choose").
		Check("Encrypt", true).Press("Create").Refused("Grantee", "existing user").
		Fill("Grantee", iam+":user/ann").Press("Create").Has("user/ann Encrypt")
	ann.JSON("kms:Encrypt", encrypt).OK()
	granted.Click("Revoke").Has("user/ann loses").Press("Revoke").Has("No grants")
	ann.JSON("kms:Encrypt", encrypt).Fails("AccessDeniedException")

	allow := func(principals string) string {
		return servicetest.Policy(`"Effect": "Allow", "Action": "kms:*", "Resource": "*", ` +
			`"Principal": {"AWS": [` + principals + `]}`)
	}
	p.Click("Edit policy").Fill("Document", allow(`"`+iam+`:user/ann"`)).Press("Save").Refused("Document", "").
		Fill("Document", allow(`"`+iam+`:user/ann", "`+iam+`:root"`)).Press("Save").Has("Saved the policy")
	s.Login(ann).Get(p.URL).Click("Disable").Press("Disable").Has("Disabled the key") // by the key's policy alone
}
