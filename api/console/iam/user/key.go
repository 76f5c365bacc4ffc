package user

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

func registerKeys(o page.Router) {
	o.Form(kind.Route("/keys/create"), createKeyForm, createKey)
	o.Action(kind.Route("/keys/activate"), func(r *page.Request) (page.Outcome, error) {
		u, id := kind.Of(r), r.Value("id")
		return page.Done(u.URL(""), "Activated the access key %s.", id),
			r.Exec(&wire.UpdateAccessKeyInput{UserName: &u.Name, AccessKeyId: &id, Status: new("Active")})
	})
	kind.Confirm(o, "/keys/deactivate", func(r *page.Request, u entity.Ref) entity.Question {
		id := r.Value("id")
		return entity.Question{Title: "Deactivate the access key " + id + "?", Submit: "Deactivate",
			Intro: "Programs that use it will be refused until you activate it again.",
			Done:  "Deactivated the access key " + id + ".",
			Input: &wire.UpdateAccessKeyInput{UserName: &u.Name, AccessKeyId: &id, Status: new("Inactive")}}
	})
	kind.Confirm(o, "/keys/delete", func(r *page.Request, u entity.Ref) entity.Question {
		id := r.Value("id")
		return entity.Question{Title: "Delete the access key " + id + "?", Submit: "Delete",
			Intro: "Programs that use it will be refused. It cannot be restored.",
			Done:  "Deleted the access key " + id + ".",
			Input: &wire.DeleteAccessKeyInput{UserName: &u.Name, AccessKeyId: &id}}
	})
}

func accessKeys(r *page.Request, u entity.Ref) ([]wire.AccessKeyMetadata, error) {
	return r.All(&wire.ListAccessKeysInput{UserName: &u.Name},
		func(out *wire.ListAccessKeysOutput) []wire.AccessKeyMetadata { return out.AccessKeyMetadata })
}

func keySection(r *page.Request, u *entity.Entity) ui.Section {
	keys, err := accessKeys(r, u.Ref)
	t := ui.Table{Label: "Access keys", Columns: []string{"ID", "Status", "Created", "Last used", ""},
		Empty: ui.Empty{Text: "No access keys. Create one for the AWS CLI, an SDK or Terraform."}}
	for _, k := range keys {
		id, status := query.Val(k.AccessKeyId), query.Val(k.Status)
		toggle := u.Action(r, "Activate", "iam:UpdateAccessKey", "/keys/activate", "id", id).Immediate()
		if status == "Active" {
			toggle = u.Action(r, "Deactivate", "iam:UpdateAccessKey", "/keys/deactivate", "id", id)
		}
		t.Add("", ui.Mono(id), ui.State(status), ui.Time(query.Val(k.CreateDate)), lastUse(r, id),
			ui.Buttons(toggle, u.Action(r, "Delete", "iam:DeleteAccessKey", "/keys/delete", "id", id)))
	}
	return entity.Section("Access keys", t, err, u.Action(r, "Create access key", "iam:CreateAccessKey", "/keys/create"))
}

func lastUse(r *page.Request, id string) ui.Value {
	out, err := r.Call[wire.GetAccessKeyLastUsedOutput](&wire.GetAccessKeyLastUsedInput{AccessKeyId: &id})
	if err != nil {
		return ui.Text(ui.Failed(err).Title)
	}
	if used := out.AccessKeyLastUsed.LastUsedDate; used != nil {
		return ui.Time(*used)
	}
	return ui.Text("Never")
}

func createKeyForm(r *page.Request) (*ui.Page, error) {
	u := kind.Of(r)
	return &ui.Page{Title: "Create an access key for " + u.Name, Parent: u.Link(),
		Intro: "Whoever has the key has all of the user's permissions. Its secret is shown only once.",
		Form:  &ui.Form{Submit: "Create", Permission: "iam:CreateAccessKey"}}, nil
}

func createKey(r *page.Request) (page.Outcome, error) {
	u := kind.Of(r)
	out, err := r.Call[wire.CreateAccessKeyOutput](&wire.CreateAccessKeyInput{UserName: &u.Name})
	if err != nil {
		return page.Outcome{}, err
	}
	profile := "[" + u.Name + "]\naws_access_key_id = " + query.Val(out.AccessKey.AccessKeyId) +
		"\naws_secret_access_key = " + query.Val(out.AccessKey.SecretAccessKey) + "\n"
	return page.Outcome{Page: &ui.Page{Title: "Created an access key", Parent: u.Link(), Body: []ui.Component{
		ui.Notice{Tone: ui.Warning, Text: "Copy or download the secret now. It cannot be shown again."},
		ui.Code{Label: "For ~/.aws/credentials", Text: profile, Filename: "credentials"},
	}}}, nil
}
