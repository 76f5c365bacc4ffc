package user

import (
	"encoding/base64"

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

func mfaDevices(r *page.Request, u entity.Ref) (all []wire.MFADevice, err error) {
	err = entity.Paginate(r, "iam:ListMFADevices", u.Params(), func(out any) *string {
		list := out.(*wire.ListMFADevicesOutput)
		all = append(all, list.MFADevices...)
		return list.Marker
	})
	return all, err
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
		for _, field := range []string{"AuthenticationCode1", "AuthenticationCode2"} {
			if len(r.Value(field)) != 6 { // IAM's message is hard to read
				return page.Outcome{}, page.Invalid(field, "A code has six digits.")
			}
		}
		return page.Done(u.URL(""), "Added the MFA device %s.", entity.NameOf(serial)),
			u.Do(r, "iam:EnableMFADevice", "SerialNumber", serial,
				"AuthenticationCode1", r.Value("AuthenticationCode1"), "AuthenticationCode2", r.Value("AuthenticationCode2"))
	}
	name := r.Value("VirtualMFADeviceName")
	create := func() (*wire.CreateVirtualMFADeviceOutput, error) {
		return page.Call[wire.CreateVirtualMFADeviceOutput](r, "iam:CreateVirtualMFADevice",
			page.Params("VirtualMFADeviceName", name))
	}
	out, err := create()
	// An abandoned attempt leaves a device with the user's name. IAM does not delete one that is in use.
	if cloud.FaultCode(err) == cloud.EntityExists && name == u.Name &&
		r.Do("iam:DeleteVirtualMFADevice", "SerialNumber", entity.ARN(r, "mfa", name)) == nil {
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
	name := entity.NameOf(serial)
	return []entity.Step{u.Step("Deactivate the MFA device "+name, "iam:DeactivateMFADevice", "SerialNumber", serial),
		{Text: "Delete the MFA device " + name, Action: "iam:DeleteVirtualMFADevice",
			Params: page.Params("SerialNumber", serial), On: &entity.Entity{ARN: serial}}}
}

func removeDeviceForm(r *page.Request) (*ui.Page, error) {
	u := kind.Of(r)
	return &ui.Page{Title: "Remove the MFA device " + entity.NameOf(r.Value("serial")) + "?", Parent: u.Link(),
		Intro: "Its codes will no longer work. A user without a device logs in with the password alone.",
		Form:  &ui.Form{Submit: "Remove", Danger: true, Permission: "iam:DeactivateMFADevice"}}, nil
}

// removeDevice deactivates a device even if it may not be deleted, because a lost one must stop working.
func removeDevice(r *page.Request) (page.Outcome, error) {
	u, serial := kind.Of(r), r.Value("serial")
	if err := u.Do(r, "iam:DeactivateMFADevice", "SerialNumber", serial); err != nil {
		return page.Outcome{}, err
	}
	if err := r.Do("iam:DeleteVirtualMFADevice", "SerialNumber", serial); err != nil {
		return page.Partly(u.URL(""), "Deactivated the MFA device, but could not delete it.", err), nil
	}
	return page.Done(u.URL(""), "Removed the MFA device %s.", entity.NameOf(serial)), nil
}
