package iam

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

// An inlinePolicy names a policy of a role, user or group.
type inlinePolicy struct {
	kind        identity
	owner, name string
}

// key returns text such as "Role/web/logging". IAM's names have no slashes.
func (p inlinePolicy) key() string { return string(p.kind) + "/" + p.owner + "/" + p.name }

func parseKey(key string) inlinePolicy {
	kind, rest, _ := strings.Cut(key, "/")
	owner, name, _ := strings.Cut(rest, "/")
	return inlinePolicy{identity(kind), owner, name}
}

func (p inlinePolicy) input() resource.Values {
	return p.kind.input(p.owner, resource.Values{"PolicyName": p.name})
}

func (p inlinePolicy) get(ctx context.Context, s *resource.Step) (any, error) {
	out, err := s.Read(ctx, p.kind.action("Get*Policy"), p.input())
	return decodeDocument(out.String("PolicyDocument")), err
}

func (p inlinePolicy) put(ctx context.Context, s *resource.Step, document any) error {
	in := p.input()
	in["PolicyDocument"] = document
	return s.Do(ctx, p.kind.action("Put*Policy"), in)
}

func (p inlinePolicy) delete(ctx context.Context, s *resource.Step) error {
	return s.Do(ctx, p.kind.action("Delete*Policy"), p.input())
}

// decodeDocument returns the text of a policy that IAM has escaped, or nil if there is none.
func decodeDocument(escaped string) any {
	if text, err := url.PathUnescape(escaped); err == nil && text != "" {
		return text
	}
	return nil
}

// inlineParts returns the copies of an inline policy. Each kind of owner is listed by the property KIND+suffix.
func inlineParts(suffix string) *resource.Parts {
	return &resource.Parts{Name: "inline policy",
		Wanted: func(s *resource.Step) resource.Values {
			wanted := resource.Values{}
			for _, k := range identities {
				for _, owner := range s.New.Strings(string(k) + suffix) {
					wanted[inlinePolicy{k, owner, s.New.String("PolicyName")}.key()] = s.New["PolicyDocument"]
				}
			}
			return wanted
		},
		Get: func(ctx context.Context, s *resource.Step, key string) (any, error) { return parseKey(key).get(ctx, s) },
		Put: func(ctx context.Context, s *resource.Step, key string, document any) error {
			return parseKey(key).put(ctx, s, document)
		},
		Remove: func(ctx context.Context, s *resource.Step, key string) error { return parseKey(key).delete(ctx, s) },
	}
}

func (k identity) policyType() *resource.Type {
	return inlineParts("Name").PolicyType("PolicyName "+k.member(), "$PolicyName $"+k.member())
}

func policyType() *resource.Type {
	t := inlineParts("s").PolicyType("PolicyName Groups Roles Users", "")
	t.Check = func(p resource.Values) []resource.Problem {
		if len(p.List("Groups"))+len(p.List("Roles"))+len(p.List("Users")) == 0 {
			return []resource.Problem{{Path: "Roles", Message: "or Users or Groups must have an item"}}
		}
		return nil
	}
	return t
}

func managedPolicyType() *resource.Type {
	t := &resource.Type{
		Name: "ManagedPolicyName", MaxName: 128,
		Create: resource.Operation{Action: "iam:CreatePolicy", Members: map[string]string{"ManagedPolicyName": "PolicyName"}},
		ID:     "Policy.Arn", Created: "Policy",
		Setters: []resource.Operation{{Action: "iam:CreatePolicyVersion", ID: "PolicyArn", Properties: "PolicyDocument",
			Prepare: func(ctx context.Context, s *resource.Step, in resource.Values) error {
				in["SetAsDefault"] = true
				return s.Once("prune", func() error { return pruneVersions(ctx, s, maxVersions-1) })
			}}},
		Delete: resource.Operation{Action: "iam:DeletePolicy", ID: "PolicyArn", Prepare: releasePolicy},
		Read:   resource.Operation{Action: "iam:GetPolicy", ID: "PolicyArn"}, Item: "Policy",
		Attributes: map[string]string{"PolicyArn": "ID"},
		Actual:     actualPolicy,
	}
	for _, k := range identities {
		t.Setters = append(t.Setters, resource.Operation{Coded: string(k) + "s", Do: k.holders().Sync})
	}
	for name := range strings.FieldsSeq("AttachmentCount CreateDate DefaultVersionId IsAttachable " +
		"PermissionsBoundaryUsageCount PolicyId UpdateDate") {
		t.Attributes[name] = name
	}
	return t
}

// holders are the identities of one kind to which a managed policy attaches itself.
func (k identity) holders() *resource.Parts {
	return &resource.Parts{Name: string(k), Wanted: resource.Keys(string(k)+"s", ""),
		Put: func(ctx context.Context, s *resource.Step, name string, _ any) error {
			return s.Do(ctx, k.action("Attach*Policy"), k.input(name, resource.Values{"PolicyArn": s.ID}))
		},
		Remove: func(ctx context.Context, s *resource.Step, name string) error {
			return s.Do(ctx, k.action("Detach*Policy"), k.input(name, resource.Values{"PolicyArn": s.ID}))
		},
	}
}

const maxVersions = 5 // IAM's limit for a managed policy

// pruneVersions deletes the oldest versions of a managed policy, except the default one, until keep are left.
func pruneVersions(ctx context.Context, s *resource.Step, keep int) error {
	out, err := s.Read(ctx, "iam:ListPolicyVersions", resource.Values{"PolicyArn": s.ID})
	left := len(out.List("Versions"))
	for _, v := range slices.Backward(out.Maps("Versions")) {
		if err == nil && left > keep && !v.Bool("IsDefaultVersion") {
			left--
			err = s.Do(ctx, "iam:DeletePolicyVersion", resource.Values{"PolicyArn": s.ID, "VersionId": v["VersionId"]})
		}
	}
	return err
}

// releasePolicy removes what keeps a managed policy from being deleted.
func releasePolicy(ctx context.Context, s *resource.Step, _ resource.Values) error {
	for _, k := range identities {
		if err := k.holders().Clear(ctx, s); err != nil {
			return err
		}
	}
	return pruneVersions(ctx, s, 1)
}

// actualPolicy leaves out undeclared holders, because roles, users and groups can attach a policy themselves.
func actualPolicy(ctx context.Context, s *resource.Step, item resource.Values) error {
	out, err := s.Read(ctx, "iam:GetPolicyVersion",
		resource.Values{"PolicyArn": s.ID, "VersionId": item["DefaultVersionId"]})
	if err != nil {
		return err
	}
	item["PolicyDocument"] = decodeDocument(out.String("PolicyVersion.Document"))
	for _, k := range identities {
		holders := []any{}
		for _, name := range s.New.Strings(string(k) + "s") {
			out, err := s.Read(ctx, k.action("ListAttached*Policies"), k.input(name, resource.Values{"MaxItems": maxItems}))
			if resource.Ignore(err, "NotFound") != nil {
				return err
			}
			if has(out.Maps("AttachedPolicies"), "PolicyArn", s.ID) {
				holders = append(holders, name)
			}
		}
		item[string(k)+"s"] = holders
	}
	return nil
}

// has reports whether a member of any item is a name. IAM's names ignore case.
func has(items []resource.Values, member, name string) bool {
	return slices.ContainsFunc(items, func(v resource.Values) bool { return strings.EqualFold(v.String(member), name) })
}
