package kms

import (
	"cmp"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const rotationEffect = "A rotation adds new key material. The key keeps its ID, and still decrypts older data."

type rotation struct {
	KeyRotationEnabled   bool
	RotationPeriodInDays int
	NextRotationDate     date
}

func (k *key) rotation() (status rotation, err error) {
	err = k.r.JSON("kms:GetKeyRotationStatus", input{"KeyId": k.ID}, &status)
	return status, err
}

// rotationSection returns nil for a key that cannot rotate.
func rotationSection(k *key) ui.Component {
	if k.KeySpec != symmetric {
		return nil
	}
	status, err := k.rotation()
	if err != nil {
		return ui.Box("Rotation", ui.Failed(err))
	}
	d := ui.Details{{Label: "Automatic rotation", Value: ui.Text("Off")}}
	if status.KeyRotationEnabled {
		d[0].Value = ui.Textf("Every %d days", status.RotationPeriodInDays)
		d.Add("Next rotation", status.NextRotationDate.value())
	}
	past, err := collect[struct{ RotationDate date }](k.r, "kms:ListKeyRotations", input{"KeyId": k.ID})
	count := ui.Number(int64(len(past)))
	if err != nil {
		count = ui.Badge(ui.Failed(err).Title, ui.Warning)
	} else if len(past) > 0 {
		count.Note = "last on " + past[len(past)-1].RotationDate.value().Text
	}
	d.Add("Rotations so far", count)
	s := ui.Box("Rotation", d)
	if k.KeyState == "Enabled" {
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
				Value: strconv.FormatBool(status.KeyRotationEnabled)},
			{Name: "RotationPeriodInDays", Label: "Period in days", Type: ui.Integer, Required: true,
				Value: strconv.Itoa(cmp.Or(status.RotationPeriodInDays, 365)), Help: "From 90 to 2,560."},
		}}), err
}

func setRotation(r *page.Request) (page.Outcome, error) {
	if r.Value("automatic") == "" {
		return change(r, "kms:DisableKeyRotation", input{}, "Turned automatic rotation off.")
	}
	return changeDays(r, "kms:EnableKeyRotation", "RotationPeriodInDays", "Turned automatic rotation on.")
}

func rotateForm(k *key) (*ui.Page, error) {
	return k.form("Rotate the key now?", rotationEffect+" A key can be rotated on demand 25 times.",
		ui.Form{Submit: "Rotate", Permission: "kms:RotateKeyOnDemand"}), nil
}
