package parameter

import (
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/wire"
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

// put stores a parameter. Only a large value makes it an advanced one.
func put(r *page.Request, in *wire.PutParameterInput) (page.Outcome, error) {
	in.Tier = new("Intelligent-Tiering")
	out, err := r.Call[wire.PutParameterOutput](in)
	return page.Done(link(*in.Name).URL, "Saved version %d.", query.Val(out.Version)), err
}

func create(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "Name", "./-_"); err != nil {
		return page.Outcome{}, err
	}
	in := &wire.PutParameterInput{Name: new(r.Value("Name")), Value: new(r.Text("Value"))}
	return put(r, r.Bind(in, "Type", "Description", "KeyId"))
}

func editForm(r *page.Request) (*ui.Page, error) {
	v, err := describe(r)
	if err != nil {
		return nil, err
	}
	value, description := valueField, textfield.With(descriptionField, query.Val(v.Description))
	value.Version = strconv.FormatInt(*v.Version, 10)
	if *v.Type == secure {
		forgetValue(r)
		value.Help = "Enter the new secret. The current one is not shown here."
	} else if current, err := read(r, *v.Name, false); err != nil {
		value.Help = "The current value cannot be shown. " + ui.Failed(err).Text
	} else if *current.Type != secure {
		value.Value, value.Version = *current.Value, ""
	}
	return &ui.Page{Title: "Edit " + *v.Name, Parent: link(*v.Name), Intro: "Saving adds a version.",
		Form: &ui.Form{Submit: "Save", Permission: "ssm:PutParameter", Fields: []ui.Field{value, description}}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	v, err := describe(r)
	if err != nil {
		return page.Outcome{}, err
	}
	value := r.Text("Value")
	if *v.Type != secure {
		switch current, err := read(r, *v.Name, false); {
		case ui.Denied(err): // the form did not show the value either
		case err != nil:
			return page.Outcome{}, err
		case textfield.Unchanged(r, "Value", *current.Value):
			value = *current.Value
		}
	}
	return put(r, &wire.PutParameterInput{Name: v.Name, Overwrite: new(true), Value: &value,
		Description: new(textfield.Value(r, "Description", query.Val(v.Description)))})
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	names, err := r.IDs()
	return ui.Confirmation{Verb: "Delete", What: "parameters", Parent: parent, Permission: "ssm:DeleteParameter",
		Effect: "Programs and launch templates that read them will fail.",
		Lead:   "This deletes these parameters, with all their versions, labels and tags:",
		Items:  service.Convert(names, func(name *string) ui.Value { return ui.Mono(*name) })}.Page(), err
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted", func(name string) error {
		return r.Exec(&wire.DeleteParameterInput{Name: &name})
	})
}
