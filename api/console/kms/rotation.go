package kms

import (
	"cmp"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
)

const rotationEffect = "A rotation adds new key material. The key keeps its ID, and still decrypts older data."

func (k *key) rotation() (*wire.GetKeyRotationStatusOutput, error) {
	return k.r.Call[wire.GetKeyRotationStatusOutput](&wire.GetKeyRotationStatusInput{KeyId: &k.ID})
}

// rotationSection returns nil for a key that cannot rotate.
func rotationSection(k *key) ui.Component {
	if *k.KeySpec != symmetric {
		return nil
	}
	status, err := k.rotation()
	if err != nil {
		return ui.Box("Rotation", ui.Failed(err))
	}
	d := ui.Details{{Label: "Automatic rotation", Value: ui.Text("Off")}}
	if query.Val(status.KeyRotationEnabled) {
		d[0].Value = ui.Textf("Every %d days", query.Val(status.RotationPeriodInDays))
		d.Add("Next rotation", ui.Time(query.Val(status.NextRotationDate)))
	}
	past, err := k.r.All(&wire.ListKeyRotationsInput{KeyId: &k.ID},
		func(out *wire.ListKeyRotationsOutput) []wire.RotationsListEntry { return out.Rotations })
	count := ui.Number(int64(len(past)))
	if err != nil {
		count = ui.Badge(ui.Failed(err).Title, ui.Warning)
	} else if len(past) > 0 {
		count.Note = "last on " + ui.Time(query.Val(past[len(past)-1].RotationDate)).Text
	}
	d.Add("Rotations so far", count)
	s := ui.Box("Rotation", d)
	if *k.KeyState == "Enabled" {
		s.Actions = []ui.Action{k.button("Edit rotation", "/rotation", "kms:EnableKeyRotation"),
			k.button("Rotate now", "/rotate", "kms:RotateKeyOnDemand")}
	}
	return s
}

func rotationForm(k *key) (*ui.Page, error) {
	status, err := k.rotation()
	return k.form("Edit rotation", rotationEffect, ui.Form{Submit: "Save", Permission: "kms:EnableKeyRotation",
		Fields: []ui.Field{
			{Name: "automatic", Label: "Rotate automatically", Type: ui.Checkbox,
				Value: strconv.FormatBool(query.Val(status.KeyRotationEnabled))},
			{Name: "RotationPeriodInDays", Label: "Period in days", Type: ui.Integer, Required: true,
				Value: strconv.FormatInt(cmp.Or(query.Val(status.RotationPeriodInDays), 365), 10), Help: "From 90 to 2,560."},
		}}), err
}

func setRotation(r *page.Request) (page.Outcome, error) {
	if !r.Checked("automatic") {
		return change(r, &wire.DisableKeyRotationInput{KeyId: keyID(r)}, "Turned automatic rotation off.")
	}
	return change(r, r.Bind(&wire.EnableKeyRotationInput{KeyId: keyID(r)}, "RotationPeriodInDays"),
		"Turned automatic rotation on.")
}

func rotateForm(k *key) (*ui.Page, error) {
	return k.form("Rotate the key now?", rotationEffect+" A key can be rotated on demand 25 times.",
		ui.Form{Submit: "Rotate", Permission: "kms:RotateKeyOnDemand"}), nil
}

func rotate(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.RotateKeyOnDemandInput{KeyId: keyID(r)}, "Rotated the key.")
}
