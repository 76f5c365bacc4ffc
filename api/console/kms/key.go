package kms

import (
	"encoding/pem"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
)

var managers = map[string]string{"AWS": "A service", "CUSTOMER": "The account"}

func detail(k *key) (*ui.Page, error) {
	var d ui.Details
	d.Add("ID", ui.Mono(k.ID))
	d.Add("Description", ui.Text(query.Val(k.Description)))
	d.Add("Type", k.spec())
	d.Add("Managed by", ui.Text(managers[*k.KeyManager]))
	d.Add("Created", ui.Time(*k.CreationDate))
	d.Add("ARN", ui.Mono(*k.Arn))
	p := &ui.Page{Title: k.ID, Parent: parent, Status: k.state()}
	toggle := k.button("Disable", "/disable", "kms:DisableKey")
	if *k.KeyState == "Disabled" {
		toggle = k.button("Enable", "/enable", "kms:EnableKey").Immediate()
	}
	p.Actions = []ui.Action{k.button("Edit", "/edit", "kms:UpdateKeyDescription"), toggle,
		k.button("Schedule deletion", "/delete", "kms:ScheduleKeyDeletion").As(ui.Danger)}
	if *k.KeyState == "PendingDeletion" {
		p.Actions = []ui.Action{k.button("Cancel deletion", "/restore", "kms:CancelKeyDeletion").Immediate()}
		p.Body = append(p.Body, ui.Notice{Tone: ui.Bad,
			Title: "The key will be deleted on " + ui.Time(*k.DeletionDate).Text,
			Text:  "After that, nothing that it has encrypted can be decrypted."})
	}
	aliases, err := listAliases(k.r, &k.ID)
	if len(aliases) > 0 {
		p.Title = *aliases[0].AliasName
	}
	p.Body = append(p.Body, ui.Box("Details", d), ui.Columns{aliasSection(k, aliases, err), tagSection(k)},
		rotationSection(k), publicKey(k), policySection(k), grantSection(k))
	return p, nil
}

// publicKey returns nil for a key that has none, or that does not give it out now.
func publicKey(k *key) ui.Component {
	if !k.asymmetric() || *k.KeyState != "Enabled" {
		return nil
	}
	out, err := k.r.Call[wire.GetPublicKeyOutput](&wire.GetPublicKeyInput{KeyId: &k.ID})
	if err != nil {
		return ui.Box("Public key", ui.Failed(err))
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: out.PublicKey})
	return ui.Box("Public key", ui.Code{Label: "PEM", Text: string(text), Filename: "public-key.pem"})
}

func editForm(k *key) (*ui.Page, error) {
	return k.form("Edit key", "", ui.Form{Submit: "Save", Permission: "kms:UpdateKeyDescription",
		Fields: []ui.Field{textfield.With(descriptionField, query.Val(k.Description))}}), nil
}

func edit(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.UpdateKeyDescriptionInput{KeyId: keyID(r), Description: new(r.Text("Description"))},
		"Saved the description.")
}

func enable(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.EnableKeyInput{KeyId: keyID(r)}, "Enabled the key.")
}

func disableForm(k *key) (*ui.Page, error) {
	return k.confirm(ui.Confirmation{Verb: "Disable", What: "the key", Permission: "kms:DisableKey",
		Effect: "Until you enable it again, objects, parameters and secrets under this key cannot be read, and its " +
			"volumes cannot be attached."}), nil
}

func disable(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.DisableKeyInput{KeyId: keyID(r)}, "Disabled the key.")
}

func deleteForm(k *key) (*ui.Page, error) {
	return k.confirm(ui.Confirmation{Verb: "Schedule deletion", Title: "Delete the key?",
		Effect: "The key stops working at once. After the waiting period, all volumes, snapshots, objects, parameters " +
			"and secrets under it are lost for good.",
		Permission: "kms:ScheduleKeyDeletion", Fields: []ui.Field{
			{Name: "PendingWindowInDays", Label: "Waiting period in days", Type: ui.Integer, Value: "30", Required: true,
				Help: "From 7 to 30. Until it ends, you can cancel the deletion."}}}), nil
}

func scheduleDeletion(r *page.Request) (page.Outcome, error) {
	return change(r, r.Bind(&wire.ScheduleKeyDeletionInput{KeyId: keyID(r)}, "PendingWindowInDays"),
		"Scheduled the deletion.")
}

func cancelDeletion(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.CancelKeyDeletionInput{KeyId: keyID(r)},
		"Cancelled the deletion. Enable the key to use it again.")
}
