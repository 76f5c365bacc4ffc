package ec2

import (
	"context"
	"maps"
	"slices"

	"eucad/api/cloudformation/resource"
)

// tagging returns the Tagging of a kind of resource whose physical ID is EC2's.
func tagging(kind string) *resource.Tagging { return taggingByAttribute(kind, "") }

// taggingByAttribute returns the Tagging of a kind of resource that has EC2's ID in an attribute, unless that is "".
func taggingByAttribute(kind, attribute string) *resource.Tagging {
	id := func(s *resource.Step) string {
		if attribute == "" {
			return s.ID
		}
		return s.Attributes.String(attribute)
	}
	return &resource.Tagging{
		Create: func(in values, tags map[string]string) { addTags(in, "TagSpecifications", kind, tags) },
		Add: func(ctx context.Context, s *resource.Step, tags map[string]string) error {
			return s.Do(ctx, "ec2:CreateTags", values{"Resources": id(s), "Tags": tags})
		},
		Remove: func(ctx context.Context, s *resource.Step, keys []string) error {
			return deleteTags(ctx, s, id(s), keys...)
		},
	}
}

func deleteTags(ctx context.Context, s *resource.Step, id any, keys ...string) error {
	list := make([]values, len(keys))
	for i, key := range keys {
		list[i] = values{"Key": key}
	}
	return s.Do(ctx, "ec2:DeleteTags", values{"Resources": id, "Tags": list})
}

// tagged adds all of a resource's tags to the input of a creation in code.
func tagged(s *resource.Step, kind string, in values) values {
	addTags(in, "TagSpecifications", kind, s.Tags(&resource.Tagging{}))
	return in
}

// addTags merges tags into the specifications at a path of an input. Those that it already has take precedence.
func addTags(in values, path, kind string, tags map[string]string) {
	all := merge(tags, specified(in, path, kind))
	specs := slices.DeleteFunc(slices.Clone(in.List(path)), func(spec any) bool {
		return resource.AsValues(spec).String("ResourceType") == kind
	})
	if len(all) > 0 {
		specs = append(specs, values{"ResourceType": kind, "Tags": resource.Pairs(all)})
	}
	in.Set(path, specs)
}

// specified returns the tags for a kind of resource among the specifications at a path.
func specified(p values, path, kind string) (tags []values) {
	for _, spec := range p.Maps(path) {
		if spec.String("ResourceType") == kind {
			tags = append(tags, spec.Maps("Tags")...)
		}
	}
	return tags
}

func merge(base map[string]string, pairs []values) map[string]string {
	all := map[string]string{}
	maps.Copy(all, base)
	for _, tag := range pairs {
		all[tag.String("Key")] = tag.String("Value")
	}
	return all
}

// A specification says where a type that has TagSpecifications, rather than Tags, keeps its own tags.
type specification struct{ kind, property, member string }

func (c specification) tagging() *resource.Tagging {
	return &resource.Tagging{
		Create: func(in values, tags map[string]string) { addTags(in, c.member, c.kind, tags) },
		Add:    func(ctx context.Context, s *resource.Step, _ map[string]string) error { return c.update(ctx, s) },
		Remove: func(ctx context.Context, s *resource.Step, _ []string) error { return c.update(ctx, s) },
	}
}

// update applies the changes of all tags at once, because specified ones hide the stack's.
func (c specification) update(ctx context.Context, s *resource.Step) error {
	old := merge(s.OldInherited, append(s.Old.Maps("Tags"), specified(s.Old, c.property, c.kind)...))
	next := merge(s.Tags(&resource.Tagging{}), specified(s.New, c.property, c.kind))
	maps.DeleteFunc(old, func(key, _ string) bool { _, kept := next[key]; return kept })
	if len(old) > 0 {
		if err := deleteTags(ctx, s, s.ID, slices.Sorted(maps.Keys(old))...); err != nil {
			return err
		}
	}
	return tagging(c.kind).Add(ctx, s, next)
}

// actual puts the tags of a description where the template has them, without those that it has from elsewhere.
func (c specification) actual(s *resource.Step, item values) {
	declared := merge(nil, specified(s.New, c.property, c.kind))
	others, tags := s.Tags(&resource.Tagging{}), merge(nil, item.Maps("Tags"))
	if s.New.Has("Tags") { // which are compared with the rest
		item["Tags"] = slices.DeleteFunc(resource.Pairs(tags), func(tag any) bool {
			key := resource.AsValues(tag).String("Key")
			_, own := declared[key]
			_, other := others[key]
			return own && !other
		})
	}
	maps.DeleteFunc(tags, func(key, _ string) bool {
		_, own := declared[key]
		_, other := others[key]
		return other && !own
	})
	var specs []any
	for _, spec := range s.New.Maps(c.property) {
		if spec.String("ResourceType") == c.kind {
			spec = values{"ResourceType": c.kind, "Tags": resource.Pairs(tags)}
		}
		specs = append(specs, spec)
	}
	item.Set(c.property, specs)
}
