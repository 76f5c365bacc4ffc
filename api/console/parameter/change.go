package parameter

import (
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
)

var (
	valueField = ui.Field{Name: "Value", Label: "Value", Type: ui.TextArea, Required: true,
		Causes: []string{"parameter value", "'value'"}}
	descriptionField = ui.Field{Name: "Description", Label: "Description", Causes: []string{"'description'"}}
)

func createForm(r *page.Request) (*ui.Page, error) {
	if r.Value("Type") == secure {
		forgetValue(r)
	}
	return &ui.Page{Title: "Create parameter", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "ssm:PutParameter", Fields: []ui.Field{
			{Name: "Name", Label: "Name", Required: true, Placeholder: "/shop/db/password",
				Causes: []string{"ParameterAlreadyExists", "parameter name"}},
			{Name: "Type", Label: "Type", Type: ui.Radios, Value: "String", Options: []ui.Option{
				{Value: "String", Label: "Text"}, {Value: "StringList", Label: "Comma-separated list"},
				{Value: secure, Label: "Secret (SecureString)"}}},
			valueField, descriptionField,
			{Name: "KeyId", Label: "KMS key of a secret", Placeholder: "alias/aws/ssm", Causes: []string{"KeyId"}},
		}}}, nil
}

// forgetValue keeps a refused form from sending a secret back to the browser.
func forgetValue(r *page.Request) { r.PostForm.Del("Value") }

// put stores a parameter whose other members are given. Only a large value makes it an advanced one.
func put(r *page.Request, name string, in map[string]any) (page.Outcome, error) {
	in["Name"], in["Tier"] = name, "Intelligent-Tiering"
	var out struct{ Version int64 }
	err := r.JSON("ssm:PutParameter", in, &out)
	return page.Done(link(name).URL, "Saved version %d.", out.Version), err
}

func create(r *page.Request) (page.Outcome, error) {
	in := map[string]any{"Type": r.Value("Type"), "Value": r.Text("Value"), "Description": r.Value("Description")}
	if key := r.Value("KeyId"); key != "" {
		in["KeyId"] = key
	}
	return put(r, r.Value("Name"), in)
}

func editForm(r *page.Request) (*ui.Page, error) {
	v, err := describe(r)
	if err != nil {
		return nil, err
	}
	value, description := valueField, textfield.With(descriptionField, v.Description)
	if v.Type == secure {
		forgetValue(r)
		value.Help = "Enter the new secret. The current one is not shown here."
	} else if current, err := read(r, v.Name, false); err != nil {
		value.Help = "The current value cannot be shown. " + ui.Failed(err).Text
	} else if current.Type != secure {
		value.Value = current.Value
	}
	return &ui.Page{Title: "Edit " + v.Name, Parent: link(v.Name), Intro: "Saving adds a version.",
		Form: &ui.Form{Submit: "Save", Permission: "ssm:PutParameter", Fields: []ui.Field{value, description}}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	v, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	value := r.Text("Value")
	if v.Type != secure {
		switch current, err := read(r, v.Name, false); {
		case ui.Denied(err): // the form did not show the value either
		case err != nil:
			return page.Outcome{}, err
		case textfield.Unchanged(r, "Value", current.Value):
			value = current.Value
		}
	}
	return put(r, v.Name, map[string]any{"Overwrite": true, "Value": value,
		"Description": textfield.Value(r, "Description", v.Description)})
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	names, err := r.IDs()
	if err != nil {
		return nil, err
	}
	deleted := ui.Notice{Tone: ui.Bad, Title: "This deletes these parameters, with all their versions, labels and tags:"}
	for _, name := range names {
		deleted.Items = append(deleted.Items, ui.Mono(name))
	}
	return &ui.Page{Title: "Delete parameters?", Parent: parent, Body: []ui.Component{deleted},
		Intro: "Programs and launch templates that read them will fail.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: "ssm:DeleteParameter"}}, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted", func(name string) error {
		return r.JSON("ssm:DeleteParameter", map[string]any{"Name": name}, nil)
	})
}
