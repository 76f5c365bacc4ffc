package user

import (
	"encoding/base64"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

func registerMFA(o page.Router) {
	o.Form(kind.Route("/mfa/add"), addDeviceForm, addDevice)
	o.Form(kind.Route("/mfa/remove"), removeDeviceForm, removeDevice)
}

func mfaDevices(r *page.Request, u entity.Ref) ([]wire.MFADevice, error) {
	return r.All(&wire.ListMFADevicesInput{UserName: &u.Name},
		func(out *wire.ListMFADevicesOutput) []wire.MFADevice { return out.MFADevices })
}

func mfaSection(r *page.Request, u *entity.Entity) ui.Section {
	devices, err := mfaDevices(r, u.Ref)
	t := ui.Table{Label: "MFA devices", Columns: []string{"Serial number", "Added", ""},
		Empty: ui.Empty{Text: "No MFA device. Add an authenticator app to require a code beside the password."}}
	for _, d := range devices {
		serial := query.Val(d.SerialNumber)
		t.Add("", ui.Mono(serial), ui.Time(query.Val(d.EnableDate)),
			ui.Buttons(u.Action(r, "Remove device", "iam:DeactivateMFADevice", "/mfa/remove", "serial", serial)))
	}
	return entity.Section("MFA devices", t, err, u.Action(r, "Add MFA device", "iam:EnableMFADevice", "/mfa/add"))
}

// addDeviceForm is the first of two forms, or the second one again after wrong codes.
func addDeviceForm(r *page.Request) (*ui.Page, error) {
	u := kind.Of(r)
	if serial := r.PostFormValue("SerialNumber"); serial != "" {
		return codesForm(u, serial, ui.Notice{Tone: ui.Neutral, Text: "The QR code is shown only once.",
			Actions: []ui.Action{r.Action("Start again", u.URL("/mfa/add"), "")}}), nil
	}
	name := entity.NameField("VirtualMFADeviceName")
	name.Label, name.Value = "Device name", u.Name
	return &ui.Page{Title: "Add an MFA device for " + u.Name, Parent: u.Link(),
		Intro: "You need an authenticator app. The next page shows a QR code for it.",
		Form:  &ui.Form{Submit: "Continue", Permission: "iam:CreateVirtualMFADevice", Fields: []ui.Field{name}}}, nil
}

func codesForm(u entity.Ref, serial string, body ...ui.Component) *ui.Page {
	return &ui.Page{Title: "Add an MFA device for " + u.Name, Parent: u.Link(), Body: body,
		Form: &ui.Form{Submit: "Add", Permission: "iam:EnableMFADevice", Fields: []ui.Field{
			{Name: "SerialNumber", Type: ui.Hidden, Value: serial},
			{Name: "AuthenticationCode1", Label: "First code", Required: true, Autocomplete: "one-time-code",
				Causes: []string{"InvalidAuthenticationCode", "AuthenticationCode1"}},
			{Name: "AuthenticationCode2", Label: "Second code", Required: true, Causes: []string{"AuthenticationCode2"},
				Help: "Wait until the app shows the next code."},
		}}}
}

var qrCode = ui.Parse(`<p><img src="data:image/png;base64,{{.}}" width="240" height="240" ` +
	`alt="QR code of the secret below"></p>`)

func addDevice(r *page.Request) (page.Outcome, error) {
	u := kind.Of(r)
	if serial := r.PostFormValue("SerialNumber"); serial != "" {
		var codes []string
		for _, field := range []string{"AuthenticationCode1", "AuthenticationCode2"} {
			code := strings.Join(strings.Fields(r.Value(field)), "")      // apps show it in two groups
			if len(code) != 6 || strings.Trim(code, "0123456789") != "" { // IAM's message is hard to read
				return page.Outcome{}, page.Invalid(field, "A code has six digits.")
			}
			codes = append(codes, code)
		}
		return page.Done(u.URL(""), "Added the MFA device %s.", entity.NameOf(serial)),
			r.Exec(&wire.EnableMFADeviceInput{UserName: &u.Name, SerialNumber: &serial,
				AuthenticationCode1: &codes[0], AuthenticationCode2: &codes[1]})
	}
	name, err := entity.PostedName(r, "VirtualMFADeviceName")
	if err != nil {
		return page.Outcome{}, err
	}
	create := func() (*wire.CreateVirtualMFADeviceOutput, error) {
		return r.Call[wire.CreateVirtualMFADeviceOutput](&wire.CreateVirtualMFADeviceInput{VirtualMFADeviceName: &name})
	}
	out, err := create()
	// An abandoned attempt leaves a device with the user's name. IAM does not delete one that is in use.
	if cloud.FaultCode(err) == cloud.EntityExists && name == u.Name &&
		r.Exec(&wire.DeleteVirtualMFADeviceInput{SerialNumber: new(entity.ARN(r, "mfa", name))}) == nil {
		out, err = create()
	}
	if err != nil {
		return page.Outcome{}, err
	}
	d := out.VirtualMFADevice
	return page.Outcome{Page: codesForm(u, query.Val(d.SerialNumber),
		ui.Paragraph("Scan the QR code with the app, or type the secret into it. Then enter two consecutive codes."),
		ui.Custom{Template: qrCode, Data: base64.StdEncoding.EncodeToString(d.QRCodePNG)},
		ui.Code{Label: "Secret", Text: string(d.Base32StringSeed)})}, nil
}

func deviceRemoval(u *entity.Entity, serial string) []entity.Step {
	name, device := entity.NameOf(serial), &entity.Entity{ARN: serial}
	return []entity.Step{
		u.Plan("Deactivate the MFA device "+name, &wire.DeactivateMFADeviceInput{UserName: &u.Name, SerialNumber: &serial}),
		device.Plan("Delete the MFA device "+name, &wire.DeleteVirtualMFADeviceInput{SerialNumber: &serial})}
}

func removeDeviceForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Remove", What: "the MFA device " + entity.NameOf(r.Value("serial")),
		Effect: "Its codes will no longer work. A user without a device logs in with the password alone.",
		Parent: kind.Of(r).Link(), Permission: "iam:DeactivateMFADevice"}.Page(), nil
}

// removeDevice deactivates a device even if it may not be deleted, because a lost one must stop working.
func removeDevice(r *page.Request) (page.Outcome, error) {
	u, serial := kind.Of(r), r.Value("serial")
	if err := r.Exec(&wire.DeactivateMFADeviceInput{UserName: &u.Name, SerialNumber: &serial}); err != nil {
		return page.Outcome{}, err
	}
	if err := r.Exec(&wire.DeleteVirtualMFADeviceInput{SerialNumber: &serial}); err != nil {
		return page.Partly(u.URL(""), "Deactivated the MFA device, but could not delete it.", err), nil
	}
	return page.Done(u.URL(""), "Removed the MFA device %s.", entity.NameOf(serial)), nil
}
