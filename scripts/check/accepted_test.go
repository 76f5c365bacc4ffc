package check

import (
	"flag"
	"fmt"
	"go/types"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/service/empty"
)

var recordRelease = flag.Bool("record-release", false, "add what this version offers to testdata/released.txt")

// An offer has the accepted members of each API action, and the fields of each type that commands print as JSON.
type offer map[string][]string

// TestNothingIsWithdrawn compares the source with what the releases offered. It sees that a member is refused, but not
// that fewer of its values are accepted. TestReleasedInterface in scripts/model covers commands and flags.
func TestNothingIsWithdrawn(t *testing.T) {
	t.Parallel()
	const file = "testdata/released.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	c, current := load(t), offer{}
	current.addActions(t, c)
	current.addJSON(c)
	for line := range strings.Lines(string(text)) {
		name, members, _ := strings.Cut(strings.TrimSpace(line), " ")
		has, ok := current[name]
		if !ok {
			t.Errorf("a release offered %s: keep it (if only a Go type has a new name, rename it in %s)", name, file)
			continue
		}
		for member := range strings.FieldsSeq(members) {
			if !slices.Contains(has, member) {
				t.Errorf("a release offered %s in %s: keep it; see docs/develop/compatibility.md", member, name)
			}
		}
	}
	if *recordRelease && !t.Failed() { // so the list can only grow
		if err := os.WriteFile(file, current.text(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func (o offer) text() (text []byte) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		words := append([]string{name}, slices.Sorted(slices.Values(o[name]))...)
		text = fmt.Appendln(text, strings.Join(words, " "))
	}
	return text
}

func (o offer) addActions(t *testing.T, c *code) {
	bodies, folders := c.bodies(), serviceFolders(t)
	for _, svc := range newAsker(t).cloud.FrontEnd().Services() {
		if svc.Streaming != nil { // S3 has no model of its requests
			for _, name := range svc.Served() {
				o["s3:"+name] = nil
			}
			continue
		}
		m, actions := loadModel(t, svc.ID), c.actions(folders[svc.ID])
		for _, name := range m.Actions {
			if _, ok := empty.Find(svc.ID, name); ok {
				o[svc.ID+":"+name] = m.accepted([]string{name + "Input"}, "", nil)
			}
		}
		for _, name := range svc.Served() {
			o[svc.ID+":"+name] = m.accepted([]string{name + "Input"}, "", c.gap(m, actions[name], bodies).refused)
		}
	}
}

// accepted returns the paths of the members in and below the last of some nested structs, except the refused ones.
func (m model) accepted(nested []string, prefix string, refused []string) (paths []string) {
	for _, f := range m.Structs[nested[len(nested)-1]] {
		path := prefix + f.In
		if f.In == "" || slices.Contains(refused, path) {
			continue
		}
		paths = append(paths, path)
		if inner := strings.TrimLeft(f.Type, "[]"); !slices.Contains(nested, inner) {
			paths = append(paths, m.accepted(append(nested, inner), path+".", refused)...)
		}
	}
	return paths
}

func (o offer) addJSON(c *code) {
	printed := regexp.MustCompile("^(api/admin|roles/(command|replay)|store/cloud/(audit|sla|usage))")
	for _, u := range c.packages {
		if !printed.MatchString(u.path) {
			continue
		}
		for _, name := range u.types.Scope().Names() {
			if named, ok := u.types.Scope().Lookup(name).(*types.TypeName); ok {
				if fields := taggedFields(named.Type()); fields != nil {
					o["json:"+u.types.Name()+"."+name] = fields
				}
			}
		}
	}
}

// taggedFields returns the JSON names in the tags of a struct and of the structs that it embeds.
func taggedFields(t types.Type) (names []string) {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		switch name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ","); {
		case name == "" && s.Field(i).Embedded():
			names = append(names, taggedFields(s.Field(i).Type())...)
		case name != "" && name != "-":
			names = append(names, name)
		}
	}
	return names
}
