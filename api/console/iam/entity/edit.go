package entity

import (
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

// RegisterEdit adds the form that renames a user or a group. A role cannot be renamed, so its form has its settings.
func (k Kind) RegisterEdit(o page.Router) {
	if k == Role {
		o.Form(k.Route("/edit"), roleForm, editRole)
	} else {
		o.Form(k.Route("/edit"), k.renameForm, k.rename)
	}
}

func (e Ref) editPage(r *page.Request, fields ...ui.Field) *ui.Page {
	p := &ui.Page{Title: "Edit the " + e.Kind.Noun() + " " + e.Name, Parent: e.Link(),
		Form: &ui.Form{Submit: "Save", Permission: e.Kind.action("Update*"), Fields: fields}}
	e.AddOwner(r, p)
	return p
}

func (k Kind) renameForm(r *page.Request) (*ui.Page, error) {
	e, err := k.Of(r).Get(r)
	name := NameField("New" + string(k) + "Name")
	name.Value = e.Name
	p := e.editPage(r, name)
	p.Intro = "A new name changes the " + k.Noun() + "'s ARN. Check the policies that name it as a resource."
	if k == User {
		p.Intro += " The user then logs in with the new name."
	}
	return p, err
}

func (k Kind) rename(r *page.Request) (page.Outcome, error) {
	field, old := "New"+string(k)+"Name", k.Of(r).Name
	name, err := PostedName(r, field)
	if err != nil {
		return page.Outcome{}, err
	}
	var in any = &wire.UpdateUserInput{UserName: &old, NewUserName: &name}
	if k == Group {
		in = &wire.UpdateGroupInput{GroupName: &old, NewGroupName: &name}
	}
	return page.Done(k.Named(name).URL(""), "Saved the %s %s.", k.Noun(), name), r.Exec(in)
}

func getRole(r *page.Request) (wire.Role, error) {
	out, err := r.Call[wire.GetRoleOutput](&wire.GetRoleInput{RoleName: new(Role.Of(r).Name)})
	return query.Val(out.Role), err
}

func roleForm(r *page.Request) (*ui.Page, error) {
	role, err := getRole(r)
	return Role.Of(r).editPage(r,
		textfield.With(ui.Field{Name: "Description", Label: "Description"}, query.Val(role.Description)),
		ui.Field{Name: "MaxSessionDuration", Label: "Longest session in seconds", Type: ui.Integer, Required: true,
			Value: strconv.FormatInt(query.Val(role.MaxSessionDuration), 10), Help: "From 3,600 to 43,200."}), err
}

func editRole(r *page.Request) (page.Outcome, error) {
	role, err := getRole(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.UpdateRoleInput{RoleName: role.RoleName,
		Description: new(textfield.Value(r, "Description", query.Val(role.Description)))} // "" removes it
	return page.Done(Role.Of(r).URL(""), "Saved the role."), r.Exec(r.Bind(in, "MaxSessionDuration"))
}
