package entity

import (
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

// inline returns the names of the entity's inline policies.
func (e Ref) inline(r *page.Request) (names []string, err error) {
	err = Paginate(r, e.Kind.action("List*Policies"), e.Params(), func(out any) (marker *string) {
		switch out := out.(type) {
		case *wire.ListUserPoliciesOutput:
			names, marker = append(names, out.PolicyNames...), out.Marker
		case *wire.ListGroupPoliciesOutput:
			names, marker = append(names, out.PolicyNames...), out.Marker
		case *wire.ListRolePoliciesOutput:
			names, marker = append(names, out.PolicyNames...), out.Marker
		}
		return marker
	})
	return names, err
}

// InlineDocument returns the document of an inline policy as it was written.
func (e Ref) InlineDocument(r *page.Request, name string) (string, error) {
	out, err := r.Query(e.Kind.action("Get*Policy"), e.Params("PolicyName", name))
	switch out := out.(type) {
	case *wire.GetUserPolicyOutput:
		return decode(out.PolicyDocument), err
	case *wire.GetGroupPolicyOutput:
		return decode(out.PolicyDocument), err
	case *wire.GetRolePolicyOutput:
		return decode(out.PolicyDocument), err
	}
	return "", err
}

// InlineLink returns a link to the page of an inline policy.
func (e Ref) InlineLink(name string) ui.Value {
	return ui.Link(name, e.URL("/inline/edit", "policy", name))
}

func (k Kind) registerInline(o page.Router) {
	RegisterEditor(o, k.Route("/inline/create"), k.createInlineForm, k.createInline)
	RegisterEditor(o, k.Route("/inline/edit"), k.editInlineForm, func(r *page.Request) (page.Outcome, error) {
		return k.Of(r).putInline(r, r.Value("policy"))
	})
	k.Confirm(o, "/inline/delete", func(r *page.Request, e Ref) Question {
		name := r.Value("policy")
		return Question{Title: "Delete the inline policy " + name + "?", Submit: "Delete",
			Intro:  "It will no longer apply to " + e.Name + ", and its document will be lost.",
			Done:   "Deleted the inline policy " + name + ".",
			Action: k.action("Delete*Policy"), Params: []string{"PolicyName", name}}
	})
}

func (k Kind) createInlineForm(r *page.Request) (*ui.Page, error) {
	e := k.Of(r)
	return &ui.Page{Title: "Add an inline policy to " + e.Name, Parent: e.Link(),
		Intro: "An inline policy belongs to this " + k.Noun() + " alone, and is deleted with it.",
		Form: &ui.Form{Submit: "Add", Permission: k.action("Put*Policy"),
			Fields: []ui.Field{NameField("PolicyName"), DocumentField(ExampleDocument)}}}, nil
}

// createInline refuses a name that is in use, because the API would replace that policy.
func (k Kind) createInline(r *page.Request) (page.Outcome, error) {
	e, name := k.Of(r), r.Value("PolicyName")
	names, err := e.inline(r)
	if err != nil {
		return page.Outcome{}, err
	}
	if slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) }) {
		return page.Outcome{}, page.Invalid("PolicyName", "An inline policy with this name already exists.")
	}
	return e.putInline(r, name)
}

func (k Kind) editInlineForm(r *page.Request) (*ui.Page, error) {
	e, name := k.Of(r), r.Value("policy")
	document, err := e.InlineDocument(r, name)
	return &ui.Page{Title: "Inline policy " + name, Parent: e.Link(), Form: &ui.Form{Submit: "Save",
		Permission: k.action("Put*Policy"), Fields: []ui.Field{DocumentField(document)}}}, err
}

func (e Ref) putInline(r *page.Request, name string) (page.Outcome, error) {
	return page.Done(e.URL(""), "Saved the inline policy %s.", name),
		e.Do(r, e.Kind.action("Put*Policy"), "PolicyName", name, "PolicyDocument", r.Text("PolicyDocument"))
}
