package iam

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

// An identity is a kind of resource that has policies. Its actions differ only in this word.
type identity string

const role, user, group identity = "Role", "User", "Group"

var identities = []identity{group, role, user}

// action returns the action whose name has the kind in place of "*".
func (k identity) action(name string) string {
	return "iam:" + strings.Replace(name, "*", string(k), 1)
}

func (k identity) member() string { return string(k) + "Name" }

// input returns in with the member that names the identity.
func (k identity) input(name string, in resource.Values) resource.Values {
	in[k.member()] = name
	return in
}

// newType returns what roles, users and groups share. Their other setters go before those of their policies.
func (k identity) newType(maxName int, setters ...resource.Operation) *resource.Type {
	return &resource.Type{
		Name: k.member(), MaxName: maxName,
		Create: resource.Operation{Action: k.action("Create*")}, ID: "$" + k.member(), Created: string(k),
		Setters: append(setters,
			resource.Operation{Coded: "ManagedPolicyArns", Do: k.attached().Sync},
			resource.Operation{Coded: "Policies Policies.PolicyName Policies.PolicyDocument", Do: k.inline().Sync}),
		Delete: resource.Operation{Do: k.delete},
		Read:   resource.Operation{Action: k.action("Get*"), ID: k.member()}, Item: string(k),
		Attributes: map[string]string{"Arn": "Arn"},
		Actual:     k.actual,
	}
}

func (k identity) attached() *resource.Parts {
	return &resource.Parts{Name: "attachment", Wanted: resource.Keys("ManagedPolicyArns", ""),
		Put: func(ctx context.Context, s *resource.Step, arn string, _ any) error {
			return s.Do(ctx, k.action("Attach*Policy"), k.input(s.ID, resource.Values{"PolicyArn": arn}))
		},
		Remove: func(ctx context.Context, s *resource.Step, arn string) error {
			return s.Do(ctx, k.action("Detach*Policy"), k.input(s.ID, resource.Values{"PolicyArn": arn}))
		},
	}
}

func (k identity) inline() *resource.Parts {
	return &resource.Parts{Name: "inline policy",
		Wanted: func(s *resource.Step) resource.Values {
			wanted := resource.Values{}
			for _, p := range s.New.Maps("Policies") {
				wanted[p.String("PolicyName")] = p["PolicyDocument"]
			}
			return wanted
		},
		Put: func(ctx context.Context, s *resource.Step, name string, document any) error {
			return inlinePolicy{k, s.ID, name}.put(ctx, s, document)
		},
		Remove: func(ctx context.Context, s *resource.Step, name string) error {
			return inlinePolicy{k, s.ID, name}.delete(ctx, s)
		},
	}
}

// setBoundary is the setter of PermissionsBoundary.
func (k identity) setBoundary() resource.Operation {
	const name = "PermissionsBoundary"
	return resource.Operation{Coded: name, Do: func(ctx context.Context, s *resource.Step) error {
		if arn := s.New.String(name); arn != "" {
			return s.Do(ctx, k.action("Put*"+name), k.input(s.ID, resource.Values{name: arn}))
		}
		return resource.Ignore(s.Do(ctx, k.action("Delete*"+name), k.input(s.ID, resource.Values{})), "NotFound")
	}}
}

// addBoundary completes the input of a creation. Templates use "" for no boundary, which IAM refuses.
func addBoundary(_ context.Context, s *resource.Step, in resource.Values) error {
	if arn := s.New.String("PermissionsBoundary"); arn != "" {
		in["PermissionsBoundary"] = arn
	}
	return nil
}

// delete fails, as on AWS, while the identity has policies that others have added.
func (k identity) delete(ctx context.Context, s *resource.Step) error {
	if err := k.attached().Clear(ctx, s); err != nil {
		return err
	}
	if err := k.inline().Clear(ctx, s); err != nil {
		return err
	}
	return s.Do(ctx, k.action("Delete*"), k.input(s.ID, resource.Values{}))
}

// actual leaves out the policies that other resources of a stack may have added. Those can attach none of AWS's.
func (k identity) actual(ctx context.Context, s *resource.Step, item resource.Values) error {
	item["PermissionsBoundary"] = item.Get("PermissionsBoundary.PermissionsBoundaryArn")
	item.Unset("Description")
	out, err := s.Read(ctx, k.action("ListAttached*Policies"), k.input(s.ID, resource.Values{"MaxItems": maxItems}))
	if err != nil {
		return err
	}
	attached, inline := []any{}, []any{}
	for _, p := range out.Maps("AttachedPolicies") {
		arn := p.String("PolicyArn")
		if strings.HasPrefix(arn, "arn:aws:iam::aws:") || slices.Contains(s.New.Strings("ManagedPolicyArns"), arn) {
			attached = append(attached, arn)
		}
	}
	for _, p := range s.New.Maps("Policies") {
		document, err := inlinePolicy{k, s.ID, p.String("PolicyName")}.get(ctx, s)
		if resource.Ignore(err, "NotFound") != nil {
			return err
		}
		if document != nil {
			inline = append(inline, map[string]any{"PolicyName": p["PolicyName"], "PolicyDocument": document})
		}
	}
	item["ManagedPolicyArns"], item["Policies"] = attached, inline
	item.Set("AssumeRolePolicyDocument", decodeDocument(item.String("AssumeRolePolicyDocument")))
	return nil
}

func groupType() *resource.Type { return group.newType(128, setPath("Group")) }
