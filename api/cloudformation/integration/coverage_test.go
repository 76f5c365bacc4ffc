package integration

import (
	_ "embed"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/cloudformation"
	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/resource/schema"
	"eucad/api/service"
	"eucad/api/service/servicetest"
)

// TestCoverage fails unless each property and attribute in AWS's schema of a served type is mapped or refused.
func TestCoverage(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t)
	api, unserved := site.API().(*service.Handler), unservedMembers(t, site.FrontEnd().Services())
	for _, name := range slices.Sorted(maps.Keys(cloudformation.Types())) {
		t.Run(strings.ReplaceAll(strings.TrimPrefix(name, "AWS::"), "::", "."), func(t *testing.T) {
			c := coverage{Type: cloudformation.Types()[name], name: name, schema: schema.Of(name), api: api,
				unserved: unserved, t: t}
			c.checkNames()
			c.checkAttributes()
			for _, property := range slices.Sorted(maps.Keys(c.schema.Properties.Members)) {
				c.checkProperty(property)
			}
		})
	}
}

// unservedMembers returns the members that the manual lists as rejected or ignored, by memberKey.
// EC2 refuses them in code, so their wire types do not show it.
func unservedMembers(t *testing.T, services []service.Service) map[string]bool {
	page, err := os.ReadFile("../../../docs/reference/actions.md")
	if err != nil {
		t.Fatal(err)
	}
	unserved, quoted := map[string]bool{}, regexp.MustCompile("`([^`]+)`")
	for _, s := range services {
		_, section, _ := strings.Cut(string(page), "\n## "+s.Title+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		for _, entry := range strings.Split(section, "\n- **")[1:] {
			action, members, _ := strings.Cut(entry, ".**")
			for _, m := range quoted.FindAllStringSubmatch(members, -1) {
				unserved[memberKey(s.ID+":"+action+"."+m[1])] = true
			}
		}
	}
	if !unserved[memberKey("ec2:CreateVolume.OutpostArn")] {
		t.Fatal("the format of docs/reference/actions.md has changed")
	}
	return unserved
}

// memberKey ignores case and plurals, because EC2's parameters are singular where its members are not.
func memberKey(path string) string {
	if strings.HasPrefix(path, "dlm:") { // it has both ResourceType and ResourceTypes
		return strings.ToLower(path)
	}
	names := strings.Split(strings.ToLower(path), ".")
	for i := range names {
		names[i] = strings.TrimRight(names[i], "es")
	}
	return strings.Join(names, ".")
}

type coverage struct {
	*resource.Type
	name     string
	schema   *schema.Schema
	api      *service.Handler
	unserved map[string]bool
	t        *testing.T
}

// A target is a member of an action's input. The zero target is none.
type target struct {
	reflect.Type
	path    string // "ec2:RunInstances.Placement"
	refused bool
}

func (c *coverage) input(action string) target { return target{c.api.InputType(action), action, false} }

// member follows a dotted path from a target.
func (c *coverage) member(to target, path string) target {
	for name := range strings.SplitSeq(path, ".") {
		if to.Type == nil {
			return target{}
		}
		switch inner := element(to.Type); inner.Kind() {
		case reflect.Map:
			to.Type = inner.Elem()
		case reflect.Struct:
			f, _ := resource.Member(inner, name)
			to.Type, to.path = f.Type, to.path+"."+f.Name
			to.refused = to.refused || f.Tag.Get("unsupported") != "" || c.unserved[memberKey(to.path)]
		default:
			return target{}
		}
	}
	return to
}

// element returns what pointers and lists lead to.
func element(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

func itemOf(s *schema.Shape) *schema.Shape {
	for s != nil && s.Item != nil {
		s = s.Item
	}
	return s
}

func (c *coverage) isProperty(path string) bool {
	s := c.schema.Properties
	for name := range strings.SplitSeq(path, ".") {
		if s = itemOf(s); s.Kind == "any" {
			return true
		}
		if s = s.Members[name]; s == nil {
			return false
		}
	}
	return true
}

// pathsIn returns the paths of lists in the form of Type.Refused.
func pathsIn(lists ...string) []string {
	all := strings.Fields(strings.Join(lists, " "))
	for i := range all {
		all[i], _, _ = strings.Cut(all[i], "=")
	}
	return all
}

// hasTop reports whether a list has a property, or a path below it.
func hasTop(list, property string) bool {
	return slices.ContainsFunc(pathsIn(list), func(path string) bool { return isBelow(path, property) })
}

func isBelow(path, parent string) bool { return path == parent || strings.HasPrefix(path, parent+".") }

// checkNames finds names that are not in the schema or in the API.
func (c *coverage) checkNames() {
	properties := func(where string, names ...string) {
		for _, name := range names {
			if name != "*" && !c.isProperty(name) {
				c.t.Errorf("%s names %s, which is not a property", where, name)
			}
		}
	}
	properties("Name, Replace, InPlace or NoEffect", pathsIn(c.Name, c.Replace, c.InPlace, c.NoEffect)...)
	properties("Refused", slices.DeleteFunc(pathsIn(c.Refused), func(name string) bool {
		return slices.Contains(c.schema.Attributes, name)
	})...)
	for _, source := range slices.AppendSeq(strings.Fields(c.ID), maps.Values(c.Attributes)) {
		if name, ok := strings.CutPrefix(source, "$"); ok {
			name, _, _ = strings.Cut(name, ".")
			properties("ID or Attributes", name)
		}
	}
	if c.Tags != nil && (c.Tags.Add == nil || c.Tags.Remove == nil) {
		c.t.Error("Tags needs Add and Remove, because a stack's tags can change")
	}
	for _, o := range append([]resource.Operation{c.Create, c.Update, c.Delete, c.Read}, c.Setters...) {
		where := "the operation " + o.Action
		properties(where, pathsIn(o.Properties, o.Keys, o.Coded)...)
		properties(where, slices.Collect(maps.Keys(o.Members))...)
		properties(where, slices.Collect(maps.Keys(o.Defaults))...)
		for path, like := range o.Like {
			properties(where, path)
			if c.like(like).Type == nil {
				c.t.Errorf("%s is like %s, which is not a member of a served action", path, like)
			}
		}
		switch input := c.input(o.Action); {
		case o.Action == "":
		case input.Type == nil:
			c.t.Errorf("%s is not served", o.Action)
		case o.ID != "" && c.member(input, o.ID).Type == nil:
			c.t.Errorf("%s has no member %s", o.Action, o.ID)
		case o.Do == nil:
			for _, key := range pathsIn(o.Keys) {
				if c.copyTarget(&o, key).Type == nil {
					c.t.Errorf("%s has no member for the key %s", o.Action, key)
				}
			}
		}
	}
}

// like resolves a value of Operation.Like.
func (c *coverage) like(name string) target {
	action, path, nested := strings.Cut(name, ".")
	if !nested {
		return c.input(action)
	}
	return c.member(c.input(action), path)
}

//go:embed testdata/documented_attributes.txt
var documentedAttributes string

func (c *coverage) checkAttributes() {
	for _, name := range c.schema.Attributes {
		if _, served := c.Attributes[name]; !served && !slices.Contains(pathsIn(c.Refused), name) {
			c.t.Errorf("the attribute %s is neither in Attributes nor in Refused", name)
		}
	}
	for _, name := range slices.AppendSeq(pathsIn(c.Secret), maps.Keys(c.Attributes)) {
		documented := strings.Contains(documentedAttributes, c.name+"."+name+"\n")
		if !documented && !slices.Contains(c.schema.Attributes, name) {
			c.t.Errorf("%s is not an attribute in the schema, or in testdata/documented_attributes.txt", name)
		}
	}
}

func (c *coverage) copyTarget(o *resource.Operation, property string) target {
	if to := o.Members[property]; to != "" {
		property = to
	}
	return c.member(c.input(o.Action), property)
}

// takes reports whether an operation handles a property, and whether it does so by copying it.
func (c *coverage) takes(o *resource.Operation, property string, all bool) (takes, copies bool) {
	coded := hasTop(o.Coded, property)
	named := hasTop(o.Properties, property)
	if all && !coded {
		named = o.Do == nil && (c.copyTarget(o, property).Type != nil || o.Members[property] != "")
	}
	named = named || o == &c.Create && o.Do == nil && hasTop(o.Keys, property)
	return coded || named, named && o.Do == nil
}

// checkProperty follows a top-level property through creation and update, as package resource would.
func (c *coverage) checkProperty(property string) {
	isTags := c.Tags != nil && (property == c.Tags.Property || c.Tags.Property == "" && property == "Tags")
	if isTags || slices.Contains(pathsIn(c.Refused, c.NoEffect), property) {
		return
	}
	if hasTop(c.Delete.Coded+" "+c.Delete.Properties, property) && !hasTop(c.Create.Coded, property) {
		return // such as a recovery window, which matters only then
	}
	var lost []string // the paths that no setter handles
	hasSetter := false
	for _, setter := range append([]resource.Operation{c.Update}, c.Setters...) {
		o := &setter
		if takes, copies := c.takes(o, property, o.Properties == "*"); takes {
			missed := c.missedBy(o, property, copies)
			if hasSetter {
				missed = commonPaths(lost, missed)
			}
			lost, hasSetter = missed, true
		}
	}
	onCreation := lost
	if takes, copies := c.takes(&c.Create, property, true); takes {
		onCreation = c.missedBy(&c.Create, property, copies)
	} else if !hasSetter {
		c.t.Errorf("%s is not mapped: copy it, or list it in Coded, Refused or NoEffect", property)
		return
	}
	for _, path := range onCreation {
		c.t.Errorf("%s is not mapped on creation: list it in Coded, Like, Refused or NoEffect", path)
	}
	if !hasSetter {
		lost = c.missedBy(&resource.Operation{}, property, false)
	}
	for _, path := range lost {
		if !c.replaces(path) && !slices.Contains(onCreation, path) {
			c.t.Errorf("%s can change in place, but no setter handles it", path)
		}
	}
}

// commonPaths returns what both lists of paths include.
func commonPaths(a, b []string) (both []string) {
	for _, path := range slices.Concat(a, b) {
		includes := func(parent string) bool { return isBelow(path, parent) }
		if slices.ContainsFunc(a, includes) && slices.ContainsFunc(b, includes) && !slices.Contains(both, path) {
			both = append(both, path)
		}
	}
	return both
}

// replaces reports whether a change at a path needs no setter.
func (c *coverage) replaces(path string) bool {
	property, _, _ := strings.Cut(path, ".")
	includes := func(parent string) bool { return isBelow(path, parent) }
	switch {
	case c.Recreate:
		return true
	case hasTop(c.InPlace, property):
		return false
	case slices.ContainsFunc(append(pathsIn(c.Replace), c.schema.CreateOnly...), includes):
		return true
	}
	return c.ReplaceIf != nil && hasTop(strings.Join(c.schema.Conditional, " "), property) &&
		c.ReplaceIf(property, resource.AsValues(sample(c.schema.Properties, path, "1")),
			resource.AsValues(sample(c.schema.Properties, path, "2")))
}

// sample returns a value of a shape that has only one scalar, at a path.
func sample(s *schema.Shape, path, scalar string) any {
	if s.Item != nil {
		return []any{sample(s.Item, path, scalar)}
	}
	if path == "" {
		return scalar
	}
	name, rest, _ := strings.Cut(path, ".")
	return map[string]any{name: sample(s.Members[name], rest, scalar)}
}

// missedBy returns the paths of a property that an operation does not handle. It reports those that it cannot copy.
func (c *coverage) missedBy(o *resource.Operation, property string, copies bool) (missed []string) {
	var walk func(s *schema.Shape, path string, to target, copied bool)
	walk = func(s *schema.Shape, path string, to target, copied bool) {
		if slices.Contains(pathsIn(c.Refused), path) {
			return
		}
		if like := o.Like[path]; like != "" {
			to, copied = c.like(like), true
		} else if slices.Contains(pathsIn(o.Coded), path) && path != property {
			copied = false
		}
		item := itemOf(s)
		switch name, renamed := o.Members[path]; {
		case slices.Contains(pathsIn(c.NoEffect), path), renamed && name == "" && o.Like[path] == "":
		case copied && to.Type == nil:
			c.t.Errorf("%s is copied by %s to a member that does not exist", path, o.Action)
		case copied && to.refused:
			c.t.Errorf("%s is copied to %s, which the service rejects or ignores", path, to.path)
		case copied && !convertible(s, to.Type):
			c.t.Errorf("%s is of kind %s, and cannot be copied to %s (%s)", path, s.Kind, to.path, to.Type)
		case copied && element(to.Type).Kind() != reflect.Struct: // a scalar, a map, or a document as text
		case len(item.Members) == 0:
			if !copied && !slices.Contains(pathsIn(o.Coded, o.Properties), path) {
				missed = append(missed, path)
			}
		default:
			for _, name := range slices.Sorted(maps.Keys(item.Members)) {
				inner, member := path+"."+name, name
				if to := o.Members[inner]; to != "" {
					member = to
				}
				walk(item.Members[name], inner, c.member(to, member), copied)
			}
		}
	}
	walk(c.schema.Properties.Members[property], property, c.copyTarget(o, property), copies)
	return missed
}

// convertible reports whether package resource can store a value in a member, without losing its structure.
func convertible(s *schema.Shape, member reflect.Type) bool {
	item, kind := itemOf(s), element(member).Kind()
	isRecord := kind == reflect.Struct && element(member).PkgPath() != "time" || kind == reflect.Map
	switch {
	case item.Kind == "any":
		return true
	case s.Kind == "list" && member.Kind() != reflect.Slice:
		return kind == reflect.Map && item.Members["Key"] != nil || kind == reflect.String && item.Kind == "object"
	case item.Kind == "object":
		return isRecord || kind == reflect.String
	}
	return !isRecord
}
