package resource

import (
	"cmp"
	"context"
	"maps"

	"eucad/api/service/tags"
)

// TagCalls name the actions of a service whose inputs have the members Tags and TagKeys.
type TagCalls struct {
	Add, Remove string
	List        string // "" if the resource's description has its tags
	Listed      string // the member of List's output; "" for Tags

	// Member takes the physical ID. Resource replaces it, and returns the members that name the resource.
	Member   string
	Resource func(*Step) Values

	// NoSystem leaves out the aws:cloudformation tags, as AWS does for IAM, KMS and some others. A resource without
	// other tags then needs no permission to tag it.
	NoSystem bool

	// Encode converts tags for an API that does not call their members Key and Value.
	Encode func(map[string]string) any
}

// Tagging returns the Tagging that makes these calls.
func (c TagCalls) Tagging() *Tagging {
	t := &Tagging{
		Create: func(in Values, all map[string]string) { in.Set("Tags", c.encode(all)) },
		Add: func(ctx context.Context, s *Step, all map[string]string) error {
			if list := c.encode(all); list != nil {
				return s.Do(ctx, c.Add, c.input(s, "Tags", list))
			}
			return nil
		},
		Remove: func(ctx context.Context, s *Step, keys []string) error {
			return s.Do(ctx, c.Remove, c.input(s, "TagKeys", keys))
		},
	}
	if c.List != "" {
		t.List = func(ctx context.Context, s *Step) (any, error) {
			out, err := s.Read(ctx, c.List, c.input(s, "", nil))
			return out[cmp.Or(c.Listed, "Tags")], err
		}
	}
	return t
}

// encode returns nil if there are no tags to send.
func (c TagCalls) encode(all map[string]string) any {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(key, _ string) bool { return c.NoSystem && tags.IsSystem(key) })
	switch {
	case len(all) == 0:
		return nil
	case c.Encode != nil:
		return c.Encode(all)
	}
	return all
}

func (c TagCalls) input(s *Step, member string, value any) Values {
	in := Values{c.Member: s.ID}
	if c.Resource != nil {
		in = c.Resource(s)
	}
	in.Set(member, value)
	return in
}
