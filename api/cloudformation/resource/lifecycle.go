package resource

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// RunCreate creates the resource. Whatever it returns, s.ID says whether there is anything to delete.
func (t *Type) RunCreate(ctx context.Context, s *Step) error {
	t.begin(s)
	err := s.Once("create", func() error { return t.create(ctx, s) })
	if err == nil && t.Signals {
		err = s.awaitCreationSignals(ctx)
	}
	return s.finish(err)
}

// RunUpdate changes the resource in place, from s.Old to s.New.
func (t *Type) RunUpdate(ctx context.Context, s *Step) error {
	t.begin(s)
	return s.finish(t.update(ctx, s))
}

// RunDelete deletes the resource. With snapshot, it saves its data first.
func (t *Type) RunDelete(ctx context.Context, s *Step, snapshot bool) error {
	t.begin(s)
	if snapshot && s.ID != "" {
		if err := s.Once("snapshot", func() error { return Ignore(t.Snapshot(ctx, s), "NotFound") }); err != nil {
			return s.finish(err)
		}
	}
	return s.finish(t.delete(ctx, s))
}

// RunRefresh reads the resource's attributes again.
func (t *Type) RunRefresh(ctx context.Context, s *Step) error {
	t.begin(s)
	return t.settle(ctx, s)
}

// begin gives s its own copies of what handlers change, with the generated name and without refused properties.
func (t *Type) begin(s *Step) {
	prepare := func(p Values) Values {
		own := Values{}
		maps.Copy(own, p)
		for entry := range strings.FieldsSeq(t.Refused) {
			path, _, _ := strings.Cut(entry, "=")
			if name, rest, _ := strings.Cut(path, "."); own[name] != nil {
				own.Set(name, without(own[name], rest))
			}
		}
		if t.Name != "" && own.String(t.Name) == "" {
			own[t.Name] = t.generateName(s, p)
		}
		return own
	}
	if s.New = prepare(s.New); s.Old != nil {
		s.Old = prepare(s.Old)
	}
	attributes := Values{}
	maps.Copy(attributes, s.Attributes)
	s.Attributes = attributes
}

// without returns a copy of a value without what is at a path, which passes through lists.
func without(value any, path string) any {
	if path == "" {
		return nil
	}
	switch value := value.(type) {
	case []any:
		list := make([]any, len(value))
		for i := range value {
			list[i] = without(value[i], path)
		}
		return list
	case map[string]any:
		if name, rest, _ := strings.Cut(path, "."); value[name] != nil {
			value = maps.Clone(value)
			Values(value).Set(name, without(value[name], rest))
		}
		return value
	}
	return value
}

func (t *Type) generateName(s *Step, p Values) string {
	name := GenerateName(s, cmp.Or(t.MaxName, 64))
	if t.AdaptName != nil {
		return t.AdaptName(name, p)
	}
	return name
}

// GenerateName returns STACK-LOGICAL-RANDOM, with at most limit characters. It is the same in each step.
func GenerateName(s *Step, limit int) string {
	stack, logical, free := s.StackName, s.LogicalID, limit-len(s.Unique)-2
	stack = strings.TrimRight(stack[:min(len(stack), max(free/2, free-len(logical)))], "-")
	return stack + "-" + logical[:min(len(logical), free-len(stack))] + "-" + s.Unique
}

func (t *Type) create(ctx context.Context, s *Step) error {
	if t.Overwrites {
		if err := s.Once("absent", func() error { return t.requireAbsent(ctx, s) }); err != nil {
			return err
		}
	}
	taken := t.Create.copied(s, t, true)
	out, tagged, err := t.callCreate(ctx, s, taken)
	if err != nil {
		return err
	}
	if taken = append(taken, tops(t.Create.Coded)...); !tagged {
		if err := s.Once("tags", func() error { return t.Tags.update(ctx, s, nil) }); err != nil {
			return err
		}
	}
	changed, err := t.runSetters(ctx, s, func(name string) bool {
		return s.New[name] != nil && !slices.Contains(taken, name)
	})
	if err != nil {
		return err
	}
	if item := out.Map(t.Created); t.Created != "" && item != nil && !changed && t.ready(item) == nil {
		return t.setAttributes(ctx, s, item)
	}
	return t.settle(ctx, s)
}

// callCreate runs Create, and sets s.ID. It reports whether the resource got its tags.
func (t *Type) callCreate(ctx context.Context, s *Step, properties []string) (out Values, tagged bool, err error) {
	if t.Create.Do != nil {
		return nil, t.Tags == nil || !t.Tags.Later, s.Once("do", func() error { return t.Create.Do(ctx, s) })
	}
	in, err := t.Create.input(ctx, s, properties)
	if err != nil {
		return nil, false, err
	}
	tagged = t.Tags.addTo(s, in)
	if out, err = s.write(ctx, "call", t.Create.Action, in); err == nil {
		s.ID = t.identify(s, out)
	}
	return out, tagged, err
}

func (t *Type) identify(s *Step, out Values) string {
	parts := strings.Fields(t.ID)
	for i, source := range parts {
		if property, ok := strings.CutPrefix(source, "$"); ok {
			parts[i] = s.New.String(property)
		} else {
			parts[i] = out.String(source)
		}
	}
	return strings.Join(parts, "|")
}

func (t *Type) requireAbsent(ctx context.Context, s *Step) (err error) {
	var exists bool
	name := cmp.Or(s.New.String(t.Name), t.identify(s, nil), "The resource")
	if t.Exists != nil {
		exists, err = t.Exists(ctx, s)
	} else {
		s.ID = t.identify(s, nil)
		var item Values
		item, err = t.read(ctx, s)
		exists, s.ID = item != nil, ""
	}
	if exists && err == nil {
		return Failf("%s already exists.", name)
	}
	return err
}

// runSetters runs those that have a due property, and reports whether there were any.
func (t *Type) runSetters(ctx context.Context, s *Step, due func(property string) bool) (ran bool, _ error) {
	for i := range t.Setters {
		if o := &t.Setters[i]; slices.ContainsFunc(o.triggers(s, t), due) {
			ran = true
			if err := s.Once("set "+strconv.Itoa(i), func() error { return o.run(ctx, s, t) }); err != nil {
				return ran, err
			}
		}
	}
	return ran, nil
}

func (t *Type) update(ctx context.Context, s *Step) error {
	if t.Recreate && (s.ID == "" || s.Dirty || !Equal(t.fixed(s.Old), t.fixed(s.New))) {
		return t.recreate(ctx, s)
	}
	if t.Tags != nil {
		old := t.Tags.merge(s.OldInherited, s.Old)
		if err := s.Once("tags", func() error { return t.Tags.update(ctx, s, old) }); err != nil {
			return err
		}
	}
	if t.Update.Do != nil {
		if err := s.Once("update", func() error { return t.Update.Do(ctx, s) }); err != nil {
			return err
		}
	}
	if _, err := t.runSetters(ctx, s, s.Changed); err != nil {
		return err
	}
	return t.settle(ctx, s)
}

// fixed returns the properties of a Recreate type that it cannot change in place.
func (t *Type) fixed(p Values) Values {
	p = maps.Clone(p)
	maps.DeleteFunc(p, func(name string, _ any) bool { return listed(t.InPlace, name) })
	return p
}

// StillOld reports whether a failed update has left the resource that s.Old describes, rather than a part of s.New.
func (t *Type) StillOld(s *Step) bool { return t.Recreate && s.Journal["delete"] == nil }

func (t *Type) recreate(ctx context.Context, s *Step) error {
	next, old := s.New, s.Old
	s.New, s.Old = old, nil
	err := s.Once("delete", func() error { return t.delete(ctx, s) })
	if s.New = next; err != nil {
		return err
	}
	s.ID = ""
	return s.Once("create", func() error { return t.create(ctx, s) })
}

func (t *Type) delete(ctx context.Context, s *Step) error {
	if s.ID == "" {
		return nil
	}
	err := s.Once("delete call", func() error { return Ignore(t.Delete.run(ctx, s, t), "NotFound") })
	if inUse(err) {
		return Retry(err)
	}
	if err != nil || !t.AwaitDeletion {
		return err
	}
	item, err := t.read(ctx, s)
	if item != nil {
		return Wait("it is still being deleted")
	}
	return err
}

func (t *Type) readable() bool { return t.Get != nil || t.Read.Action != "" }

// read returns the resource's description, or nil if it does not exist.
func (t *Type) read(ctx context.Context, s *Step) (Values, error) {
	item, err := t.describe(ctx, s)
	if item != nil && t.Gone != nil && t.Gone(item) {
		return nil, err
	}
	return item, err
}

// describe is read, but also returns what is left of a deleted resource.
func (t *Type) describe(ctx context.Context, s *Step) (item Values, err error) {
	if t.Get != nil {
		item, err = t.Get(ctx, s)
	} else if item, err = t.Read.input(ctx, s, tops(t.Read.Keys)); err == nil {
		item, err = s.Read(ctx, t.Read.Action, item)
		item = item.Map(t.Item)
	}
	if err != nil {
		return nil, Ignore(err, "NotFound")
	}
	return item, nil
}

func (t *Type) ready(item Values) error {
	if t.Ready == nil {
		return nil
	}
	return t.Ready(item)
}

// settle waits until the resource is ready, and sets its attributes. It reads the resource only if it has to.
func (t *Type) settle(ctx context.Context, s *Step) (err error) {
	described := t.Ready != nil || t.Derive != nil
	for _, source := range t.Attributes {
		described = described || source != "" && source != "ID" && source[0] != '$'
	}
	var item Values
	if described && t.readable() {
		if item, err = t.describe(ctx, s); item != nil {
			err = t.ready(item) // it may say why the resource is gone
		}
		if err != nil {
			return err
		}
		if item == nil || t.Gone != nil && t.Gone(item) {
			return Failf("The resource %s does not exist.", s.ID)
		}
	}
	return t.setAttributes(ctx, s, item)
}

func (t *Type) setAttributes(ctx context.Context, s *Step, item Values) error {
	for name, source := range t.Attributes {
		switch {
		case source == "":
		case source == "ID":
			s.Attributes[name] = s.ID
		case source[0] == '$':
			s.Attributes[name] = s.New.Get(source[1:])
		default:
			s.Attributes[name] = item.Get(source)
		}
	}
	if t.Derive == nil {
		return nil
	}
	return t.Derive(ctx, s, item)
}
