package resource

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/api/service/tags"
)

// Tagging says how a type's resources are tagged. They get their own tags, the stack's, and the aws:cloudformation
// ones. In an input, a map of strings becomes a list of Key and Value where the API wants one.
type Tagging struct {
	Property string // "" for Tags; a list of Key and Value, or a map

	// Create puts the tags into Create's input. Without it, they become the member Tags. With Later, Add sets them
	// instead. A Create that has a Do gets them from Step.Tags.
	Create func(in Values, tags map[string]string)
	Later  bool

	Add    func(ctx context.Context, s *Step, tags map[string]string) error
	Remove func(ctx context.Context, s *Step, keys []string) error

	// List returns the resource's tags, unless its description has them as Tags.
	List func(ctx context.Context, s *Step) (any, error)
}

func (t *Tagging) property() string {
	if t == nil {
		return ""
	}
	return cmp.Or(t.Property, "Tags")
}

// Tags returns all tags that the resource is to have.
func (s *Step) Tags(t *Tagging) map[string]string { return t.merge(s.Inherited, s.New) }

func (t *Tagging) merge(inherited map[string]string, p Values) map[string]string {
	all := map[string]string{}
	maps.Copy(all, inherited)
	for key, value := range objectOf(p[t.property()]) {
		all[key] = text(value)
	}
	return all
}

// addTo puts the tags into Create's input, and reports whether no more is needed.
func (t *Tagging) addTo(s *Step, in Values) bool {
	switch {
	case t == nil:
	case t.Later:
		return false
	case t.Create != nil:
		t.Create(in, s.Tags(t))
	default:
		in["Tags"] = s.Tags(t)
	}
	return true
}

// update changes the resource's tags from old.
func (t *Tagging) update(ctx context.Context, s *Step, old map[string]string) error {
	next := s.Tags(t)
	var removed []string
	for _, key := range slices.Sorted(maps.Keys(old)) {
		if value, kept := next[key]; !kept {
			removed = append(removed, key)
		} else if value == old[key] {
			delete(next, key)
		}
	}
	if len(removed) > 0 {
		if err := t.Remove(ctx, s, removed); err != nil {
			return err
		}
	}
	if len(next) == 0 {
		return nil
	}
	return t.Add(ctx, s, next)
}

// userTags returns tags in either form as pairs, without AWS's own.
func userTags(v any) []any {
	m := map[string]string{}
	for key, value := range objectOf(v) {
		if !tags.IsSystem(key) {
			m[key] = text(value)
		}
	}
	return Pairs(m)
}
