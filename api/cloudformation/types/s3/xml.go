package s3

import (
	"encoding/xml"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

// A node is an XML element.
type node struct {
	XMLName  xml.Name
	Text     string  `xml:",chardata"`
	Children []*node `xml:",any"`
}

func newNode(name string) *node { return &node{XMLName: xml.Name{Local: name}} }

// add appends the last element of a dotted path. The others are shared with earlier calls.
func (n *node) add(path string) *node {
	name, rest, nested := strings.Cut(path, ".")
	if found := n.find(name); nested && found != nil {
		return found[0].add(rest)
	}
	child := newNode(name)
	if n.Children = append(n.Children, child); nested {
		return child.add(rest)
	}
	return child
}

// find returns all elements at a dotted path.
func (n *node) find(path string) (found []*node) {
	name, rest, nested := strings.Cut(path, ".")
	for _, child := range n.Children {
		switch {
		case child.XMLName.Local != name:
		case nested:
			found = append(found, child.find(rest)...)
		default:
			found = append(found, child)
		}
	}
	return found
}

func (n *node) remove(name string) {
	n.Children = slices.DeleteFunc(n.Children, func(child *node) bool { return child.XMLName.Local == name })
}

func (n *node) bytes() []byte {
	b, _ := xml.Marshal(n) // names and text cannot fail
	return b
}

// A field maps a property to an element, in both directions.
type field struct {
	name, element string
	list          bool // each item is an element
	fields        []field
}

// newField parses "Name", "Name=Element.Path" or "Name[]=Element". leaves has such a text for each scalar member.
func newField(text, leaves string, objects ...field) field {
	name, element, renamed := strings.Cut(text, "=")
	f := field{element: element, fields: objects}
	if f.name, f.list = strings.CutSuffix(name, "[]"); !renamed {
		f.element = f.name
	}
	for leaf := range strings.FieldsSeq(leaves) {
		f.fields = append(f.fields, newField(leaf, ""))
	}
	return f
}

// paths returns those of the property and all of its members, for Operation.Coded.
func (f field) paths(prefix string) string {
	all := prefix + f.name
	for _, member := range f.fields {
		all += " " + member.paths(prefix+f.name+".")
	}
	return all
}

// encode fills the property's element.
func (f field) encode(n *node, value any) *node {
	n.Text = resource.Values{"v": value}.String("v")
	for _, member := range f.fields {
		for _, item := range resource.AsValues(value).List(member.name) {
			member.encode(n.add(member.element), item)
		}
	}
	return n
}

// decode returns the property that an element stands for.
func (f field) decode(n *node) any {
	if f.fields == nil {
		return n.Text
	}
	object := map[string]any{}
	for _, member := range f.fields {
		var items []any
		for _, child := range n.find(member.element) {
			items = append(items, member.decode(child))
		}
		if len(items) == 1 && !member.list {
			object[member.name] = items[0]
		} else if items != nil {
			object[member.name] = items
		}
	}
	return object
}
