package resource

import (
	"context"
	"maps"
	"slices"
)

// Parts are what a resource adds with one call each, such as a role's policies. The resource records which ones it
// has added, and removes only those, also after an update that failed halfway.
type Parts struct {
	Name string // unique within a type

	// Wanted returns the parts that s.New declares, by key. A part whose value is nil has nothing to update.
	Wanted func(s *Step) Values

	// Get returns a part's value, or nil. If it is set, a part that exists already fails the step or, with Shared, is
	// left to its owner.
	Get    func(ctx context.Context, s *Step, key string) (any, error)
	Shared bool

	Put    func(ctx context.Context, s *Step, key string, value any) error
	Remove func(ctx context.Context, s *Step, key string) error
}

// Keys returns a Parts.Wanted for a property that lists keys. Each part's value is the property value, if one is named.
func Keys(list, value string) func(*Step) Values {
	return func(s *Step) Values {
		wanted := Values{}
		for _, key := range s.New.Strings(list) {
			wanted[key] = s.New[value]
		}
		return wanted
	}
}

// Owned returns the keys of the parts that the resource has added.
func (p *Parts) Owned(s *Step) []string { return s.Attributes.Strings("parts " + p.Name) }

func (p *Parts) setOwned(s *Step, key string, owned bool) {
	keys := []any{}
	for _, other := range p.Owned(s) {
		if other != key {
			keys = append(keys, other)
		}
	}
	if owned {
		keys = append(keys, key)
	}
	s.Attributes["parts "+p.Name] = keys
}

// Sync makes the parts match s.New. It removes parts first, because most kinds have a small quota.
func (p *Parts) Sync(ctx context.Context, s *Step) error {
	wanted := p.Wanted(s)
	if err := p.removeOthers(ctx, s, wanted); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		owned := slices.Contains(p.Owned(s), key)
		if owned && wanted[key] == nil {
			continue
		}
		if !owned && p.Get != nil {
			switch exists, err := p.existed(ctx, s, key); {
			case err != nil:
				return err
			case exists && p.Shared:
				continue
			case exists:
				return Failf("The %s %s already exists.", p.Name, key)
			}
		}
		if err := p.Put(ctx, s, key, wanted[key]); err != nil {
			return err
		}
		p.setOwned(s, key, true)
	}
	return nil
}

func (p *Parts) existed(ctx context.Context, s *Step, key string) (bool, error) {
	return Remember(s, p.Name+" "+key, func() (bool, error) {
		value, err := p.Get(ctx, s, key)
		return value != nil && err == nil, Ignore(err, "NotFound")
	})
}

// Clear removes all parts that the resource has added.
func (p *Parts) Clear(ctx context.Context, s *Step) error { return p.removeOthers(ctx, s, nil) }

func (p *Parts) removeOthers(ctx context.Context, s *Step, wanted Values) error {
	for _, key := range p.Owned(s) {
		if _, keep := wanted[key]; keep {
			continue
		}
		if err := Ignore(p.Remove(ctx, s, key), "NotFound"); err != nil {
			return err
		}
		p.setOwned(s, key, false)
	}
	return nil
}

// PolicyType returns the type that gives its PolicyDocument to other resources, which are p's parts and are named by
// the properties targets. id is as Type.ID; without it, the ID is generated and is also the attribute Id.
func (p *Parts) PolicyType(targets, id string) *Type {
	t := &Type{
		ID:      id,
		Setters: []Operation{{Coded: targets + " PolicyDocument", Do: p.Sync}},
		Delete:  Operation{Do: p.Clear},
		Get:     p.describePolicy,
		Check:   func(p Values) []Problem { return Require(p, "PolicyDocument") },
	}
	t.Create.Do = func(_ context.Context, s *Step) error {
		if s.ID = t.identify(s, nil); id == "" {
			s.ID = GenerateName(s, 64)
		}
		return nil
	}
	if id == "" {
		t.Attributes = map[string]string{"Id": "ID"}
	}
	return t
}

// describePolicy returns the first document that differs from the declared one, or nil if no part has any.
func (p *Parts) describePolicy(ctx context.Context, s *Step) (Values, error) {
	wanted := p.Wanted(s)
	item, exists := Values{}, len(wanted) == 0
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		actual, err := p.Get(ctx, s, key)
		if Ignore(err, "NotFound") != nil {
			return nil, err
		}
		exists = exists || actual != nil
		if first, ok := item["PolicyDocument"]; !ok || compare("", wanted[key], first) == nil {
			item["PolicyDocument"] = actual
		}
	}
	if !exists {
		return nil, nil
	}
	return item, nil
}
