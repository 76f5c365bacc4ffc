package entity

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// SimulatorURL is the page of the policy simulator.
const SimulatorURL = "/policies/simulator"

const awsPolicies = "arn:aws:iam::aws:policy/"

// IsAWSManaged reports whether a policy is one of AWS's, which no account can change.
func IsAWSManaged(arn string) bool { return strings.HasPrefix(arn, awsPolicies) }

// PolicyType says who manages a policy.
func PolicyType(arn string) string {
	if IsAWSManaged(arn) {
		return "AWS managed"
	}
	return "Own"
}

// PolicyLink returns a link to the page of a managed policy.
func PolicyLink(arn string) ui.Value {
	return ui.Link(NameOf(arn), page.URL("/policies/view", "arn", arn))
}

// Policies returns those of a scope of ListPolicies: the account's managed policies, and then AWS's.
func Policies(r *page.Request, scope string) ([]wire.Policy, error) {
	return r.All(&wire.ListPoliciesInput{Scope: &scope, MaxItems: new(PageSize)},
		func(out *wire.ListPoliciesOutput) []wire.Policy { return out.Policies })
}

// AllPolicies returns those of a scope of ListPolicies. Their numbers of attachments can be out of date.
func AllPolicies(r *page.Request, scope string) ([]wire.Policy, error) {
	return page.Items(r, page.Collection[wire.Policy]{Name: "policies of " + scope, Table: "iam_policy",
		Key: func(x *wire.Policy) (id, order string) {
			return *x.PolicyId, fmt.Sprint(IsAWSManaged(*x.Arn), strings.ToLower(*x.PolicyName))
		},
		List: func([]string) ([]wire.Policy, error) { return Policies(r, scope) }})
}

// attached returns the ARNs of the entity's managed policies.
func (e Ref) attached(r *page.Request) ([]string, error) {
	arns := func(all []wire.AttachedPolicy) []string {
		return service.Convert(all, func(p *wire.AttachedPolicy) string { return *p.PolicyArn })
	}
	switch e.Kind {
	case User:
		return r.All(&wire.ListAttachedUserPoliciesInput{UserName: &e.Name},
			func(out *wire.ListAttachedUserPoliciesOutput) []string { return arns(out.AttachedPolicies) })
	case Group:
		return r.All(&wire.ListAttachedGroupPoliciesInput{GroupName: &e.Name},
			func(out *wire.ListAttachedGroupPoliciesOutput) []string { return arns(out.AttachedPolicies) })
	}
	return r.All(&wire.ListAttachedRolePoliciesInput{RoleName: &e.Name},
		func(out *wire.ListAttachedRolePoliciesOutput) []string { return arns(out.AttachedPolicies) })
}

// RegisterPolicies adds the pages that change an entity's managed and inline policies.
func (k Kind) RegisterPolicies(o page.Router) {
	o.Form(k.Route("/policies/attach"), k.attachForm, func(r *page.Request) (page.Outcome, error) {
		e, arn := k.Of(r), r.Value("PolicyArn")
		return page.Done(e.URL(""), "Attached the policy %s.", NameOf(arn)),
			page.InField("PolicyArn", r.Exec(e.attachInput(arn)))
	})
	k.Confirm(o, "/policies/detach", func(r *page.Request, e Ref) Question {
		arn := r.Value("arn")
		return Question{Title: "Detach the policy " + NameOf(arn) + "?", Submit: "Detach",
			Intro: "It will no longer apply to " + e.Name + ". The policy is not deleted.",
			Done:  "Detached the policy " + NameOf(arn) + ".",
			Input: e.detachInput(arn)}
	})
	k.registerInline(o)
}

// attachable offers the policies of a scope of ListPolicies.
func attachable(scope string) lookup.Choices {
	return func(r *page.Request) (options []ui.Option, _ error) {
		all, err := AllPolicies(r, scope)
		for _, p := range all {
			arn := query.Val(p.Arn)
			label := NameOf(arn)
			if !IsAWSManaged(arn) {
				label += " (own)"
			}
			if query.Val(p.IsAttachable) {
				options = append(options, ui.Option{Value: arn, Label: label})
			}
		}
		return options, err
	}
}

func (k Kind) attachForm(r *page.Request) (*ui.Page, error) {
	e := k.Of(r)
	own, ownErr := lookup.CachedChoices("own policies", cache.Tables("iam_policy"), attachable("Local"))(r)
	others, othersErr := attachable("AWS")(r)
	listErr := cmp.Or(ownErr, othersErr)
	attached, err := e.attached(r)
	if err := cmp.Or(listErr, err); err != nil && !ui.Denied(err) {
		return nil, err
	}
	field := ui.Field{Name: "PolicyArn", Label: "Policy ARN", Required: true}
	if listErr == nil {
		field.Label, field.Type, field.Options = "Policy", ui.Select, []ui.Option{{Label: "Choose a policy"}}
		field.Help, field.More = "Your own policies come first.", len(own) > lookup.MaxChoices
	}
	for _, o := range slices.Concat(own, others) {
		if !slices.Contains(attached, o.Value) {
			field.Options = append(field.Options, o)
		}
	}
	return &ui.Page{Title: "Attach a policy to " + e.Name, Parent: e.Link(),
		Form: &ui.Form{Submit: "Attach", Permission: k.action("Attach*Policy"), Fields: []ui.Field{field}}}, nil
}

// PolicySection shows the entity's managed and inline policies.
func (e *Entity) PolicySection(r *page.Request) ui.Section {
	action := e.Kind.action
	s := ui.Section{Title: "Policies", Actions: []ui.Action{
		e.Action(r, "Add inline policy", action("Put*Policy"), "/inline/create"),
		e.Action(r, "Attach policy", action("Attach*Policy"), "/policies/attach")}}
	t := ui.Table{Label: "Policies", Columns: []string{"Name", "Type", ""},
		Empty: ui.Empty{Text: "No policies. Attach one to grant permissions."}}
	attached, attachedErr := e.attached(r)
	for _, arn := range attached {
		t.Add("", PolicyLink(arn), ui.Text(PolicyType(arn)),
			ui.Buttons(e.Action(r, "Detach", action("Detach*Policy"), "/policies/detach", "arn", arn)))
	}
	inline, inlineErr := e.inline(r)
	for _, name := range inline {
		t.Add("", e.InlineLink(name), ui.Text("Inline"),
			ui.Buttons(e.Action(r, "Delete", action("Delete*Policy"), "/inline/delete", "policy", name)))
	}
	for _, err := range []error{attachedErr, inlineErr} {
		if err != nil {
			s.Body = append(s.Body, ui.Failed(err))
		}
	}
	if t.Rows != nil || s.Body == nil {
		s.Body = append(s.Body, t)
	}
	return s
}

// PermissionsField offers the most common policies to a new entity.
func PermissionsField(chosen string) ui.Field {
	return ui.Field{Name: "Permissions", Label: "Permissions", Type: ui.Radios, Value: chosen,
		Help: "Read-only access includes the contents of buckets and parameters. You can attach other policies later.",
		Options: []ui.Option{{Value: "ReadOnlyAccess", Label: "Read-only"},
			{Value: "AdministratorAccess", Label: "Administrator"}, {Value: "", Label: "None"}}}
}

// Grant returns the steps that attach what was chosen in a PermissionsField.
func (e *Entity) Grant(r *page.Request) []Step {
	name := r.Value("Permissions")
	if name == "" {
		return nil
	}
	return []Step{e.Attach(name)}
}

// Attach returns the step that attaches one of AWS's policies.
func (e *Entity) Attach(name string) Step {
	return e.Plan("Attach the policy "+name, e.attachInput(awsPolicies+name))
}

// NameField is the field for the name of a new entity or policy.
func NameField(parameter string) ui.Field {
	return ui.Field{Name: parameter, Label: "Name", Required: true, Causes: []string{"EntityAlreadyExists", parameter},
		Help: "Letters, digits and + = , . @ _ -"}
}

// PostedName returns the value of a NameField, or why IAM would refuse it.
func PostedName(r *page.Request, field string) (string, error) {
	if r.Value(field) == "" {
		return "", page.Invalid(field, "Enter a name.")
	}
	return r.Value(field), textfield.CheckName(r, field, "+=,.@_-")
}
