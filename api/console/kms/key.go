package kms

import (
	"encoding/pem"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
)

var managers = map[string]string{"AWS": "A service", "CUSTOMER": "The account"}

func detail(k *key) (*ui.Page, error) {
	var d ui.Details
	d.Add("ID", ui.Mono(k.ID))
	d.Add("Description", ui.Text(k.Description))
	d.Add("Type", ui.Value{Text: k.KeySpec, Note: findUsage(k.KeyUsage).label})
	d.Add("Managed by", ui.Text(managers[k.KeyManager]))
	d.Add("Created", k.CreationDate.value())
	d.Add("ARN", ui.Mono(k.ARN))
	p := &ui.Page{Title: k.ID, Parent: parent, Status: k.state()}
	toggle := k.button("Disable", "/disable", "kms:DisableKey")
	if k.KeyState == "Disabled" {
		toggle = k.button("Enable", "/enable", "kms:EnableKey").Immediate()
	}
	p.Actions = []ui.Action{k.button("Edit", "/edit", "kms:UpdateKeyDescription"), toggle,
		k.button("Schedule deletion", "/delete", "kms:ScheduleKeyDeletion").As(ui.Danger)}
	if k.KeyState == "PendingDeletion" {
		p.Actions = []ui.Action{k.button("Cancel deletion", "/restore", "kms:CancelKeyDeletion").Immediate()}
		p.Body = append(p.Body, ui.Notice{Tone: ui.Bad, Title: "The key will be deleted on " + k.DeletionDate.value().Text,
			Text: "After that, nothing that it has encrypted can be decrypted."})
	}
	aliases, err := collect[alias](k.r, "kms:ListAliases", input{"KeyId": k.ID})
	if len(aliases) > 0 {
		p.Title = aliases[0].AliasName
	}
	p.Body = append(p.Body, ui.Box("Details", d), ui.Columns{aliasSection(k, aliases, err), tagSection(k)},
		rotationSection(k), publicKey(k), policySection(k), grantSection(k))
	return p, nil
}

// publicKey returns nil for a key that has none, or that does not give it out now.
func publicKey(k *key) ui.Component {
	if !k.asymmetric() || k.KeyState != "Enabled" {
		return nil
	}
	var out struct{ PublicKey []byte }
	if err := k.r.JSON("kms:GetPublicKey", input{"KeyId": k.ID}, &out); err != nil {
		return ui.Box("Public key", ui.Failed(err))
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: out.PublicKey})
	return ui.Box("Public key", ui.Code{Label: "PEM", Text: string(text), Filename: "public-key.pem"})
}

func editForm(k *key) (*ui.Page, error) {
	return k.form("Edit key", "", ui.Form{Submit: "Save", Permission: "kms:UpdateKeyDescription",
		Fields: []ui.Field{textfield.With(descriptionField, k.Description)}}), nil
}

func edit(r *page.Request) (page.Outcome, error) {
	return change(r, "kms:UpdateKeyDescription", input{"Description": r.Text("Description")}, "Saved the description.")
}

func disableForm(k *key) (*ui.Page, error) {
	return k.form("Disable the key?", "Until you enable it again, objects, parameters and secrets under this key "+
		"cannot be read, and its volumes cannot be attached.",
		ui.Form{Submit: "Disable", Danger: true, Permission: "kms:DisableKey"}), nil
}

func deleteForm(k *key) (*ui.Page, error) {
	return k.form("Delete the key?", "The key stops working at once. After the waiting period, all volumes, "+
		"snapshots, objects, parameters and secrets under it are lost for good.",
		ui.Form{Submit: "Schedule deletion", Danger: true, Permission: "kms:ScheduleKeyDeletion", Fields: []ui.Field{
			{Name: "PendingWindowInDays", Label: "Waiting period in days", Type: ui.Integer, Value: "30", Required: true,
				Help: "From 7 to 30. Until it ends, you can cancel the deletion."}}}), nil
}

func scheduleDeletion(r *page.Request) (page.Outcome, error) {
	return changeDays(r, "kms:ScheduleKeyDeletion", "PendingWindowInDays", "Scheduled the deletion.")
}

// changeDays is change for an action that takes a number of days from the field of the same name.
func changeDays(r *page.Request, action, field, done string) (page.Outcome, error) {
	days, err := strconv.Atoi(r.Value(field))
	if err != nil {
		return page.Outcome{}, page.Invalid(field, "Enter a number of days.")
	}
	return change(r, action, input{field: days}, done)
}
