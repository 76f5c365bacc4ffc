package ssm

import (
	"context"
	"strconv"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/ssm"
)

// permissions follow AWS's service authorization reference. KMS authorizes the use of keys separately.
func (s *server) permissions() authz.Declarations {
	many := authz.Declare(func(ctx context.Context, in *namesInput) error {
		if err := checkLength("names", len(in.Names), 0, maxNames); err != nil {
			return err
		}
		if len(in.Names) == 0 {
			return s.require(ctx, nil, "")
		}
		return s.require(ctx, nil, in.Names...)
	})
	label := authz.Declare(func(ctx context.Context, in *labelInput) error { return s.require(ctx, nil, in.Name) })
	return authz.Declarations{
		"AddTagsToResource": authz.Declare(func(ctx context.Context, in *tagsInput) error {
			keys, err := requestTags(in.Tags)
			if err != nil {
				return err
			}
			return s.require(ctx, keys, in.ResourceID)
		}),
		"DeleteParameter": authz.Declare(func(ctx context.Context, in *deleteInput) error {
			return s.require(ctx, nil, in.Name)
		}),
		"DeleteParameters":   many,
		"DescribeParameters": authz.OnAny("ssm:DescribeParameters"),
		"GetParameter": authz.Declare(func(ctx context.Context, in *getInput) error {
			return s.require(ctx, nil, in.Name)
		}),
		"GetParameterHistory": authz.Declare(func(ctx context.Context, in *historyInput) error {
			return s.require(ctx, nil, in.Name)
		}),
		"GetParameters":         many,
		"GetParametersByPath":   authz.Declare(s.requirePath),
		"LabelParameterVersion": label,
		"ListTagsForResource": authz.Declare(func(ctx context.Context, in *tagsInput) error {
			return s.require(ctx, nil, in.ResourceID)
		}),
		"PutParameter": authz.Declare(s.requirePut),
		"RemoveTagsFromResource": authz.Declare(func(ctx context.Context, in *tagsInput) error {
			return s.require(ctx, authz.Keys{{Name: "aws:TagKeys", Values: in.TagKeys}}, in.ResourceID)
		}),
		"UnlabelParameterVersion": label,
	}
}

func boolKey(name string, value bool) authz.Key {
	return authz.Key{Name: name, Values: []string{strconv.FormatBool(value)}}
}

func requestTags(tags []tag) (keys authz.Keys, err error) {
	if len(tags) > ssm.MaxTags {
		return nil, cloud.Faultf("TooManyTagsError", "A parameter can have at most %d tags.", ssm.MaxTags)
	}
	for _, t := range tags {
		keys.AddRequestTag(t.Key, t.Value)
	}
	return keys, nil
}

func (s *server) requirePut(ctx context.Context, in *putInput) error {
	keys, err := requestTags(in.Tags)
	if err != nil {
		return err
	}
	keys = append(keys, boolKey("ssm:Overwrite", in.Overwrite), boolKey("ssm:Policies", in.Policies != ""))
	return s.DB.Read(ctx, func(rx store.Rx) error {
		if err := s.check(ctx, rx, "ssm:PutParameter", in.Name, keys); err != nil || len(in.Tags) == 0 {
			return err
		}
		return s.check(ctx, rx, "ssm:AddTagsToResource", in.Name, keys)
	})
}

// requirePath checks a path as it was given. It lists the same parameters with and without a trailing slash, so a
// Deny of either form applies.
func (s *server) requirePath(ctx context.Context, in *byPathInput) error {
	p := authz.Permission{Action: "ssm:GetParametersByPath", Resource: s.arnOf(ctx, in.Path),
		Keys: authz.Keys{boolKey("ssm:Recursive", in.Recursive)}}
	c := authz.From(ctx)
	if err := authz.Check(ctx, p); err != nil || c == nil || in.Path == "/" {
		return err
	}
	other, hadSlash := strings.CutSuffix(in.Path, "/")
	if !hadSlash {
		other += "/"
	}
	p.Resource = s.arnOf(ctx, other)
	if d := c.Decide(&p); d.Explicit {
		return c.Refuse(&p, d)
	}
	return nil
}

// require checks the current call's action on each parameter that it names.
func (s *server) require(ctx context.Context, keys authz.Keys, names ...string) error {
	return s.DB.Read(ctx, func(rx store.Rx) error {
		for _, name := range names {
			if err := s.check(ctx, rx, "ssm:"+query.FromContext(ctx).Action, name, keys); err != nil {
				return err
			}
		}
		return nil
	})
}

// check authorizes an action on the parameter that a reference names, whether or not it exists.
func (s *server) check(ctx context.Context, rx store.Rx, action, text string, keys authz.Keys) error {
	if !authz.Restricted(ctx) {
		return nil
	}
	p := authz.Permission{Action: action, Resource: s.arnOf(ctx, text), Keys: keys}
	ref, malformed := s.parse(ctx, text)
	switch {
	case malformed != nil: // the action refuses it
	case ref.foreign:
		p.Resource = strings.Trim(text, " ")
	default:
		stored, _, err := find(ctx, rx, ref)
		if err != nil {
			return err
		}
		var tags authz.Keys
		for key, value := range stored.Tags {
			tags.Add("aws:ResourceTag/"+key, value)
			tags.Add("ssm:resourceTag/"+key, value)
		}
		p.Resource, p.Keys = s.arnOf(ctx, ref.name), append(tags, keys...)
	}
	return authz.Check(ctx, p)
}

// arnOf returns the ARN of a name or a path. That of a public parameter has no account.
func (s *server) arnOf(ctx context.Context, name string) string {
	if ssm.IsPublic(name) {
		return ssm.ARN(s.Site.Region, "", name)
	}
	return ssm.ARN(s.Site.Region, caller(ctx), name)
}
