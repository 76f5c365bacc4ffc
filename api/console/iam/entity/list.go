package entity

import (
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store/cloud"
)

// PageSize is the largest MaxItems of IAM's listings.
const PageSize int64 = 1000

// All returns the account's entities of a kind.
func (k Kind) All(r *page.Request) ([]Entity, error) {
	return page.Items(r, page.Collection[Entity]{Name: k.Index().Text, Table: "iam_entity",
		Key:  func(x *Entity) (id, order string) { return x.ID, strings.ToLower(x.Name) },
		List: func([]string) ([]Entity, error) { return k.list(r) }})
}

// Watch is that of what is made from users, groups and roles.
var Watch = cache.Tables("iam_entity")

// Memberships returns the groups of a user, or the users of a group.
func (e Ref) Memberships(r *page.Request) ([]Entity, error) {
	if e.Kind == Group {
		return r.All(&wire.GetGroupInput{GroupName: &e.Name, MaxItems: new(PageSize)},
			func(out *wire.GetGroupOutput) []Entity { return service.Convert(out.Users, fromUser) })
	}
	return r.All(&wire.ListGroupsForUserInput{UserName: &e.Name},
		func(out *wire.ListGroupsForUserOutput) []Entity { return service.Convert(out.Groups, fromGroup) })
}

func (k Kind) list(r *page.Request) ([]Entity, error) {
	switch k {
	case User:
		return r.All(&wire.ListUsersInput{MaxItems: new(PageSize)},
			func(out *wire.ListUsersOutput) []Entity { return service.Convert(out.Users, fromUser) })
	case Group:
		return r.All(&wire.ListGroupsInput{MaxItems: new(PageSize)},
			func(out *wire.ListGroupsOutput) []Entity { return service.Convert(out.Groups, fromGroup) })
	}
	return r.All(&wire.ListRolesInput{MaxItems: new(PageSize)},
		func(out *wire.ListRolesOutput) []Entity { return service.Convert(out.Roles, fromRole) })
}

// PasswordPolicyURL is the page of the account's password policy. No user's name has a tilde.
const PasswordPolicyURL = "/users/~password-policy"

// ListPage returns the page that lists a kind's entities. empty says what they are for.
func (k Kind) ListPage(empty string) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		title, create := k.Index().Text, r.Action("Create "+k.Noun(), k.CreateURL(), k.action("Create*"))
		p := &ui.Page{Title: title, Live: true, Actions: []ui.Action{create.As(ui.Primary)}}
		if k == User {
			p.Actions = slices.Insert(p.Actions, 0, r.Action("Password policy", PasswordPolicyURL, ""))
		}
		t := ui.Table{Label: title, Columns: []string{"Name", "ARN", "Created"},
			Empty: ui.Empty{Text: empty, Actions: []ui.Action{create}}}
		read := func(rows *page.Rows) error {
			all, err := k.All(r)
			for _, e := range all {
				name := e.Link()
				name.Note = e.Description
				rows.Add(e.Name, name, ui.Mono(e.ARN), ui.Time(e.Created))
			}
			return err
		}
		t, _, err := r.Paged(t, page.Listing{Read: read, Watch: Watch})
		if viewer := r.Session.Identity.Principal; k == User && ui.Denied(err) && viewer.Type == cloud.IAMUser {
			denial := ui.Failed(err)
			denial.Actions = []ui.Action{r.Action("Your own credentials", k.Named(viewer.Name).URL(""), "")}
			p.Body = []ui.Component{denial}
			return p, nil
		}
		if err != nil {
			return nil, err
		}
		p.Body = []ui.Component{t}
		return p, nil
	}
}
