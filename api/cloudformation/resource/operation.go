package resource

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// copied returns the properties that o copies into its input. all says that Properties is "*".
func (o *Operation) copied(s *Step, t *Type, all bool) []string {
	names := tops(o.Keys)
	if !all {
		return append(names, tops(o.Properties)...)
	}
	if o.Action == "" {
		return names
	}
	input, coded := s.Client.InputType(o.Action), tops(o.Coded)
	for _, from := range []Values{s.New, s.Old, o.Defaults} {
		for name := range from {
			_, same := Member(input, name)
			if (same || o.Members[name] != "") && !slices.Contains(coded, name) && name != t.Tags.property() &&
				!listed(t.NoEffect, name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// input returns the input of o's call.
func (o *Operation) input(ctx context.Context, s *Step, properties []string) (Values, error) {
	in := Values{}
	for _, name := range properties {
		value := s.New[name]
		if value == nil {
			value = o.Defaults[name]
		}
		if value != nil {
			in.Set(cmp.Or(o.Members[name], name), Rename(value, name, o.Members))
		}
	}
	if o.ID != "" {
		in.Set(o.ID, s.ID)
	}
	if o.Prepare == nil {
		return in, nil
	}
	return in, o.Prepare(ctx, s, in)
}

// Rename returns a copy of the property at a path, with its nested members renamed as in Operation.Members.
func Rename(value any, path string, members map[string]string) any {
	if len(members) == 0 {
		return value
	}
	switch value := value.(type) {
	case []any:
		list := make([]any, len(value))
		for i := range value {
			list[i] = Rename(value[i], path, members)
		}
		return list
	case map[string]any:
		m := Values{}
		for _, name := range slices.Sorted(maps.Keys(value)) {
			item := Rename(value[name], path+"."+name, members)
			if to, renamed := members[path+"."+name]; !renamed {
				m[name] = item
			} else if to != "" {
				m.Set(to, item)
			}
		}
		return map[string]any(m)
	}
	return value
}

// run makes o's call, or runs its code.
func (o *Operation) run(ctx context.Context, s *Step, t *Type) error {
	if o.Do != nil {
		return o.Do(ctx, s)
	}
	if o.Action == "" {
		return nil
	}
	in, err := o.input(ctx, s, o.copied(s, t, o.Properties == "*"))
	if err == nil {
		_, err = s.write(ctx, o.Action, o.Action, in)
	}
	return err
}

// triggers returns the properties whose change runs the setter o.
func (o *Operation) triggers(s *Step, t *Type) []string {
	if o.Properties != "*" {
		return tops(o.Properties, o.Coded)
	}
	return append(o.copied(s, t, true)[len(tops(o.Keys)):], tops(o.Coded)...)
}
