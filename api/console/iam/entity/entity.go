// Package entity has what the pages of IAM users, groups and roles share.
package entity

import (
	"net/url"
	"strings"
	"time"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

// A Kind is a type of entity, spelled as in the names of IAM's actions.
type Kind string

// The kinds.
const (
	User  Kind = "User"
	Group Kind = "Group"
	Role  Kind = "Role"
)

// Noun returns the kind in lower case.
func (k Kind) Noun() string { return strings.ToLower(string(k)) }

// Index returns a link to the list of the kind's entities.
func (k Kind) Index() ui.Value { return ui.Link(string(k)+"s", "/"+k.Noun()+"s") }

// CreateURL returns the URL of the form for a new entity. No name has a tilde.
func (k Kind) CreateURL() string { return k.Index().URL + "/~create" }

// Route returns the pattern of an entity's page, or of one below it.
func (k Kind) Route(below string) string { return k.Index().URL + "/{name}" + below }

// action returns the kind's variant of an action, such as iam:PutRolePolicy for "Put*Policy".
func (k Kind) action(pattern string) string {
	return "iam:" + strings.Replace(pattern, "*", string(k), 1)
}

// A Ref names an entity.
type Ref struct {
	Kind Kind
	Name string
}

// dots precedes the names "." and ".." in URLs, where browsers would resolve them.
const dots = "~"

// Of returns the entity that a request for a Route names.
func (k Kind) Of(r *page.Request) Ref { return k.Named(strings.TrimPrefix(r.PathValue("name"), dots)) }

// Named returns the entity that has a name.
func (k Kind) Named(name string) Ref { return Ref{k, name} }

// URL returns the URL of the entity's page or of one below it, with a query of names and values.
func (e Ref) URL(below string, pairs ...string) string {
	segment := url.PathEscape(e.Name)
	if segment == "." || segment == ".." {
		segment = dots + segment
	}
	return page.URL(e.Kind.Index().URL+"/"+segment+below, pairs...)
}

// Link returns a link to the entity's page.
func (e Ref) Link() ui.Value { return ui.Link(e.Name, e.URL("")) }

// An Entity is a user, a group or a role. Lists leave out Boundary and Tags.
type Entity struct {
	Ref
	ID, ARN  string
	Created  time.Time
	Boundary string
	Tags     []wire.Tag

	Description, Trust string // of a role
}

func fromUser(u *wire.User) Entity {
	return Entity{Ref: User.Named(query.Val(u.UserName)), ID: query.Val(u.UserId), ARN: query.Val(u.Arn),
		Created: query.Val(u.CreateDate), Tags: u.Tags,
		Boundary: query.Val(query.Val(u.PermissionsBoundary).PermissionsBoundaryArn)}
}

func fromGroup(g *wire.Group) Entity {
	return Entity{Ref: Group.Named(query.Val(g.GroupName)), ID: query.Val(g.GroupId), ARN: query.Val(g.Arn),
		Created: query.Val(g.CreateDate)}
}

func fromRole(r *wire.Role) Entity {
	return Entity{Ref: Role.Named(query.Val(r.RoleName)), ID: query.Val(r.RoleId), ARN: query.Val(r.Arn),
		Created:  query.Val(r.CreateDate),
		Boundary: query.Val(query.Val(r.PermissionsBoundary).PermissionsBoundaryArn), Tags: r.Tags,
		Description: query.Val(r.Description), Trust: decode(r.AssumeRolePolicyDocument)}
}

// Get reads the entity. With an error, the result has only its Ref.
func (e Ref) Get(r *page.Request) (Entity, error) {
	var found Entity
	var err error
	switch e.Kind {
	case User:
		var out *wire.GetUserOutput
		out, err = r.Call[wire.GetUserOutput](&wire.GetUserInput{UserName: &e.Name})
		found = fromUser(new(query.Val(out.User)))
	case Group:
		var out *wire.GetGroupOutput // it has the members too
		out, err = r.Call[wire.GetGroupOutput](&wire.GetGroupInput{GroupName: &e.Name, MaxItems: new(int64(1))})
		found = fromGroup(new(query.Val(out.Group)))
	case Role:
		var out *wire.GetRoleOutput
		out, err = r.Call[wire.GetRoleOutput](&wire.GetRoleInput{RoleName: &e.Name})
		found = fromRole(new(query.Val(out.Role)))
	}
	if err != nil {
		return Entity{Ref: e}, err
	}
	return found, nil
}

// IsViewer reports whether the entity is who is logged in.
func (e *Entity) IsViewer(r *page.Request) bool {
	return e.ARN != "" && e.ARN == r.Session.Identity.Names.ARN
}

// Action returns a button for a page below the entity's that changes it.
func (e *Entity) Action(r *page.Request, label, permission, below string, pairs ...string) ui.Action {
	a := r.Action(label, e.URL(below, pairs...), permission)
	if strings.Contains(e.ARN, ":role/aws-service-role/") {
		a.Disabled = "This role is linked to a service, which manages it."
	}
	return a
}

// Page returns the start of the entity's page. If the user may not read the entity, the page says
// so, because the user may still be allowed to read its other parts.
func (e Ref) Page(r *page.Request) (*ui.Page, *Entity, error) {
	found, err := e.Get(r)
	if err != nil && !ui.Denied(err) {
		return nil, nil, err
	}
	p := &ui.Page{Title: found.Name, Parent: e.Kind.Index(), Intro: found.Description,
		Actions: []ui.Action{found.Action(r, "Delete", e.Kind.action("Delete*"), "/delete").As(ui.Danger)},
		Body:    []ui.Component{Section("Details", found.details(), err)}}
	if err == nil {
		simulate := r.Action("Simulate", page.URL(SimulatorURL, "principal", found.ARN), "iam:SimulatePrincipalPolicy")
		p.Actions = append([]ui.Action{simulate, found.Action(r, "Edit", e.Kind.action("Update*"), "/edit")},
			p.Actions...)
		p.Body = []ui.Component{ui.Box("Details", found.details(), found.commands())}
	}
	e.AddOwner(r, p)
	return p, &found, nil
}

// AddOwner names the entity's stack on a page about it.
func (e Ref) AddOwner(r *page.Request, p *ui.Page) {
	owner.Add(p, owner.Find(r, "AWS::IAM::"+string(e.Kind), e.Name))
}

// commands returns those that change the details which have no form, or nil. Names need no quotes in a shell.
func (e *Entity) commands() ui.Component {
	noun := e.Kind.Noun()
	var lines []string
	add := func(command, options string) {
		lines = append(lines, "aws iam "+command+" --"+noun+"-name="+e.Name+options)
	}
	if e.Boundary != "" {
		add("put-"+noun+"-permissions-boundary", " --permissions-boundary POLICY_ARN")
		add("delete-"+noun+"-permissions-boundary", "")
	}
	if len(e.Tags) > 0 {
		add("tag-"+noun, " --tags Key=KEY,Value=VALUE")
		add("untag-"+noun, " --tag-keys KEY")
	}
	if lines == nil {
		return nil
	}
	return ui.Code{Label: "Change these with the AWS CLI", Text: strings.Join(lines, "\n")}
}

func (e *Entity) details() (d ui.Details) {
	d.Add("ARN", ui.Mono(e.ARN))
	d.Add("Created", ui.Time(e.Created))
	if e.Boundary != "" {
		boundary := PolicyLink(e.Boundary)
		boundary.Note = "Whatever it does not allow is denied."
		d.Add("Permissions boundary", boundary)
	} else if e.Kind != Group {
		d.Add("Permissions boundary", ui.Text("None"))
	}
	var tags []ui.Value
	for _, t := range e.Tags {
		tags = append(tags, ui.Text(query.Val(t.Key)+" = "+query.Val(t.Value)))
	}
	if tags != nil {
		d.Add("Tags", ui.List(tags...))
	}
	return d
}

// Section returns a box with body, or with err in its place.
func Section(title string, body ui.Component, err error, actions ...ui.Action) ui.Section {
	if err != nil {
		body = ui.Failed(err)
	}
	return ui.Section{Title: title, Actions: actions, Body: []ui.Component{body}}
}
