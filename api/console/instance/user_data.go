package instance

import (
	"encoding/base64"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func userData(r *page.Request, id string) (string, error) {
	out, err := r.Call[wire.DescribeInstanceAttributeOutput](
		&wire.DescribeInstanceAttributeInput{InstanceId: &id, Attribute: new("userData")})
	if err != nil {
		return "", err
	}
	data, err := base64.StdEncoding.DecodeString(query.Val(query.Val(out.UserData).Value))
	return string(data), err
}

func userDataSection(r *page.Request, id string) ui.Section {
	data, err := userData(r, id)
	var body ui.Component = lookup.UserData(data)
	switch {
	case err != nil:
		body = ui.Failed(err)
	case data == "":
		body = ui.Paragraph("This instance has no user data.")
	}
	return ui.Section{Title: "User data", Body: []ui.Component{body},
		Actions: []ui.Action{r.Action("Edit user data", ui.Resource(id).URL+"/user-data", modify)}}
}

func userDataForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Edit user data", Parent: linkTo(i)}
	if p.Body = needsStop(r, i, "user data"); p.Body != nil {
		return p, nil
	}
	f := lookup.UserDataField
	f.Help = "The instance can read it after its next start. Most images run user data only at the first boot."
	if f.Value, err = userData(r, *i.InstanceId); !lookup.IsText(f.Value) {
		f.Version = f.Value
		f.Value, p.Intro = "", "The user data is binary, and cannot be edited here. Saving replaces it."
	}
	p.Form = &ui.Form{Submit: "Save", Permission: modify, Fields: []ui.Field{f}}
	return p, err
}

func changeUserData(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	err := r.Exec(&wire.ModifyInstanceAttributeInput{InstanceId: &id, // an empty text is sent too
		UserData: &wire.SecureBlobAttributeValue{Value: []byte(r.Text("UserData"))}})
	return page.Done(ui.Resource(id).URL, "Saved the user data."), err
}
