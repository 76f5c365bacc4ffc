package entity

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
)

// inline returns the names of the entity's inline policies.
func (e Ref) inline(r *page.Request) ([]string, error) {
	switch e.Kind {
	case User:
		return r.All(&wire.ListUserPoliciesInput{UserName: &e.Name},
			func(out *wire.ListUserPoliciesOutput) []string { return out.PolicyNames })
	case Group:
		return r.All(&wire.ListGroupPoliciesInput{GroupName: &e.Name},
			func(out *wire.ListGroupPoliciesOutput) []string { return out.PolicyNames })
	}
	return r.All(&wire.ListRolePoliciesInput{RoleName: &e.Name},
		func(out *wire.ListRolePoliciesOutput) []string { return out.PolicyNames })
}

// InlineDocument returns the document of an inline policy as it was written.
func (e Ref) InlineDocument(r *page.Request, name string) (string, error) {
	switch e.Kind {
	case User:
		out, err := r.Call[wire.GetUserPolicyOutput](&wire.GetUserPolicyInput{UserName: &e.Name, PolicyName: &name})
		return decode(out.PolicyDocument), err
	case Group:
		out, err := r.Call[wire.GetGroupPolicyOutput](&wire.GetGroupPolicyInput{GroupName: &e.Name, PolicyName: &name})
		return decode(out.PolicyDocument), err
	}
	out, err := r.Call[wire.GetRolePolicyOutput](&wire.GetRolePolicyInput{RoleName: &e.Name, PolicyName: &name})
	return decode(out.PolicyDocument), err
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
			Intro: "It will no longer apply to " + e.Name + ", and its document will be lost.",
			Done:  "Deleted the inline policy " + name + ".",
			Input: e.deleteInlineInput(name)}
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
	e := k.Of(r)
	name, nameErr := PostedName(r, "PolicyName")
	names, err := e.inline(r)
	if err := cmp.Or(nameErr, err); err != nil {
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
		r.Exec(e.putInlineInput(name, r.Text("PolicyDocument")))
}
