package entity

import (
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

// other returns the kind at the other end of a membership.
func (k Kind) other() Kind {
	if k == User {
		return Group
	}
	return User
}

// pair returns the names of the user and the group of a membership.
func (e Ref) pair(other string) (user, group string) {
	if e.Kind == User {
		return e.Name, other
	}
	return other, e.Name
}

// RegisterMemberships adds the pages that change the groups of a user, or the users of a group.
func (k Kind) RegisterMemberships(o page.Router) {
	parameter := string(k.other()) + "Name"
	o.Form(k.Route("/memberships/add"), k.membershipForm, func(r *page.Request) (page.Outcome, error) {
		e, other := k.Of(r), r.Value(parameter)
		user, group := e.pair(other)
		return page.Done(e.URL(""), "Added %s to the group %s.", user, group),
			page.InField(parameter, r.Exec(&wire.AddUserToGroupInput{UserName: &user, GroupName: &group}))
	})
	k.Confirm(o, "/memberships/remove", func(r *page.Request, e Ref) Question {
		user, group := e.pair(r.Value("name"))
		return Question{Title: "Remove " + user + " from the group " + group + "?", Submit: "Remove",
			Intro: "The group's policies will no longer apply to the user. Nothing is deleted.",
			Done:  "Removed " + user + " from the group " + group + ".",
			Input: &wire.RemoveUserFromGroupInput{UserName: &user, GroupName: &group}}
	})
}

// candidates returns the groups that a user is not in, or the users that are not in a group.
func (e Ref) candidates(r *page.Request) (options []ui.Option, _ error) {
	current, err := e.Memberships(r)
	if err != nil && !ui.Denied(err) {
		return nil, err
	}
	taken := map[string]bool{}
	for _, m := range current {
		taken[m.Name] = true
	}
	all, err := e.Kind.other().All(r)
	for _, c := range all {
		if !taken[c.Name] {
			options = append(options, ui.Options(c.Name)...)
		}
	}
	return options, err
}

func (k Kind) membershipForm(r *page.Request) (*ui.Page, error) {
	e, other := k.Of(r), k.other()
	field := ui.Field{Name: string(other) + "Name", Label: string(other), Required: true}
	user, group := e.pair("a " + other.Noun())
	p := &ui.Page{Title: "Add " + user + " to " + group, Parent: e.Link()}
	options, listErr := lookup.CachedChoices("candidates for "+e.URL(""), Watch, e.candidates)(r)
	if listErr != nil && !ui.Denied(listErr) {
		return nil, listErr
	}
	field.Options, field.More = options, len(options) > lookup.MaxChoices
	if listErr == nil { // a user who may not list them types a name
		field.Type = ui.Select
	}
	if listErr == nil && len(options) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "There is no other " + other.Noun() + ". Create one first.",
			Actions: []ui.Action{r.Action("Create "+other.Noun(), other.CreateURL(), other.action("Create*"))}}}
		return p, nil
	}
	p.Form = &ui.Form{Submit: "Add", Permission: "iam:AddUserToGroup", Fields: []ui.Field{field}}
	return p, nil
}

// MembershipSection shows the groups of a user, or the users of a group.
func (e *Entity) MembershipSection(r *page.Request) ui.Section {
	title, add, empty := "Groups", "Add to group", "In no group. A group gives its policies to all its members."
	if e.Kind == Group {
		title, add, empty = "Members", "Add user", "No members yet. Add the users who should have the group's policies."
	}
	all, err := e.Memberships(r)
	t := ui.Table{Label: title, Columns: []string{"Name", ""}, Empty: ui.Empty{Text: empty}}
	for _, m := range all {
		t.Add("", m.Link(),
			ui.Buttons(e.Action(r, "Remove", "iam:RemoveUserFromGroup", "/memberships/remove", "name", m.Name)))
	}
	return Section(title, t, err, e.Action(r, add, "iam:AddUserToGroup", "/memberships/add"))
}

// Leave returns the step that removes a user from a group.
func Leave(user Ref, group *Entity) Step {
	return group.Plan("Remove "+user.Name+" from the group "+group.Name,
		&wire.RemoveUserFromGroupInput{UserName: &user.Name, GroupName: &group.Name})
}
