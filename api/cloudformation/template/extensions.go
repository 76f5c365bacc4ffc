package template

import (
	"slices"
	"strings"
)

// A loop is one iteration of an Fn::ForEach, within those of outer.
type loop struct {
	identifier, value string
	outer             *loop
}

func (l *loop) lookUp(name string) (string, bool) {
	for ; l != nil; l = l.outer {
		if l.identifier == name {
			return l.value, true
		}
	}
	return "", false
}

// extend expands Fn::ForEach and computes the names that are given as functions. The other functions of
// AWS::LanguageExtensions are left to the evaluator.
func (x *transformer) extend() error {
	// Conditions come first, since a collection elsewhere may depend on a generated one.
	for _, name := range []string{"Conditions", "Resources", "Outputs"} {
		root, err := withItems(x.eval.root, func(i int, section *Node) (*Node, error) {
			if x.eval.root.keys[i] != name {
				return section, nil
			}
			section, err := x.expand(section, nil)
			if err != nil || name == "Conditions" {
				return section, err
			}
			return withItems(section, func(_ int, member *Node) (*Node, error) { return x.foldAttributes(member) })
		})
		if err != nil {
			return err
		}
		x.eval.adopt(root)
	}
	return nil
}

func (x *transformer) expand(n *Node, l *loop) (*Node, error) {
	if l != nil {
		if err := x.spend(n, valueCost+len(n.text())); err != nil {
			return nil, err
		}
	}
	if n.kind == mapNode && (l != nil || slices.ContainsFunc(n.keys, isGenerator)) {
		out := &Node{kind: mapNode, line: n.line}
		if err := x.expandInto(out, n, l); err != nil {
			return nil, err
		}
		return x.fold(out, l)
	}
	n, err := withItems(n, func(_ int, item *Node) (*Node, error) { return x.expand(item, l) })
	if err != nil {
		return nil, err
	}
	return x.fold(n, l)
}

// expandInto adds the members of n to out.
func (x *transformer) expandInto(out, n *Node, l *loop) error {
	for key, value := range n.members() {
		if strings.HasPrefix(key, forEachPrefix) {
			if err := x.forEach(out, value, l); err != nil {
				return err
			}
			continue
		}
		key, err := x.substitute(value, key, l, false)
		if err != nil {
			return err
		}
		if out.get(key) != nil {
			return templateError(value.line, "Fn::ForEach produces the duplicate key %s", key)
		}
		if value, err = x.expand(value, l); err != nil {
			return err
		}
		out.set(key, value)
	}
	return nil
}

func (x *transformer) forEach(out, arg *Node, outer *loop) error {
	usage := func() error {
		return templateError(arg.line, "Fn::ForEach requires an identifier, a list of strings and an object")
	}
	if !arg.isList() || len(arg.items) != 3 || !arg.items[0].isText() || !arg.items[2].isMap() {
		return usage()
	}
	collection, err := x.expand(arg.items[1], outer)
	if err != nil {
		return err
	}
	v, err := x.constant(collection, "the collection of Fn::ForEach")
	if err != nil {
		return err
	}
	items, ok := v.([]any)
	if !ok {
		return usage()
	}
	for _, item := range items {
		l := &loop{identifier: arg.items[0].text(), outer: outer}
		if l.value, ok = Text(item); !ok {
			return usage()
		}
		if err := x.spend(arg, valueCost); err != nil {
			return err
		}
		if err := x.expandInto(out, arg.items[2], l); err != nil {
			return err
		}
	}
	return nil
}

// substitute replaces ${identifier} in s, and &{identifier} with only the value's letters and digits.
// If s belongs to an Fn::Sub, the values are escaped for it.
func (x *transformer) substitute(at *Node, s string, l *loop, inSub bool) (string, error) {
	if l == nil {
		return s, nil
	}
	if err := x.spend(at, len(s)); err != nil || !strings.Contains(s, "{") {
		return s, err
	}
	var b strings.Builder
	for piece := range strings.SplitAfterSeq(s, "}") {
		open := strings.LastIndexByte(piece, '{')
		if open < 1 || piece[open-1] != '$' && piece[open-1] != '&' || !strings.HasSuffix(piece, "}") {
			b.WriteString(piece)
			continue
		}
		value, ok := l.lookUp(piece[open+1 : len(piece)-1])
		if err := x.spend(at, len(value)); err != nil {
			return "", err
		}
		switch {
		case !ok:
			b.WriteString(piece)
			continue
		case piece[open-1] == '&':
			value = strings.Join(strings.FieldsFunc(value, func(r rune) bool { return !isAlphanumeric(r) }), "")
		case inSub:
			value = strings.ReplaceAll(value, "${", "${!")
		}
		b.WriteString(piece[:open-1])
		b.WriteString(value)
	}
	return b.String(), nil
}

// fold puts the loops' values into a call whose arguments are already expanded, and computes the names in it.
func (x *transformer) fold(n *Node, l *loop) (*Node, error) {
	isCondition := l != nil && len(n.keys) == 1 && n.keys[0] == "Condition" && n.arg().fn == fnSub
	if !isCondition && n.fn != fnRef && n.fn != fnGetAtt && n.fn != fnIf && n.fn != fnSub {
		return n, nil
	}
	if value, ok := l.lookUp(n.arg().text()); ok && n.fn == fnRef {
		return &Node{line: n.line, value: value}, x.spend(n, len(value))
	}
	first := func(name *Node) (*Node, error) {
		name, err := x.foldName(name, "the first argument of "+n.keys[0])
		if err != nil || l == nil || !name.isText() {
			return name, err
		}
		s, err := x.substitute(name, name.text(), l, n.fn == fnSub)
		return &Node{line: name.line, value: s}, err
	}
	n, err := withItems(n, func(_ int, arg *Node) (*Node, error) {
		if !arg.isList() {
			return first(arg)
		}
		return withItems(arg, func(i int, item *Node) (*Node, error) {
			if i > 0 {
				return item, nil
			}
			return first(item)
		})
	})
	if err == nil && l != nil && n.fn == fnSub && n.arg().isText() && !strings.Contains(n.arg().text(), "${") {
		return &Node{line: n.line, value: n.arg().value}, nil
	}
	return n, err
}

// foldName replaces a call with its value.
func (x *transformer) foldName(n *Node, what string) (*Node, error) {
	if !n.isCall() {
		return n, nil
	}
	v, err := x.constant(n, what)
	if err != nil {
		return nil, err
	}
	s, ok := Text(v)
	if !ok {
		return nil, templateError(n.line, "%s must be a string", what)
	}
	return &Node{line: n.line, value: s}, x.spend(n, len(s))
}

// foldAttributes computes the Condition and DependsOn of a resource or output.
func (x *transformer) foldAttributes(n *Node) (*Node, error) {
	if !n.isMap() {
		return n, nil
	}
	return withItems(n, func(i int, value *Node) (*Node, error) {
		switch key := n.keys[i]; {
		case key == "DependsOn" && value.isList():
			return withItems(value, func(_ int, item *Node) (*Node, error) { return x.foldName(item, key) })
		case key == "DependsOn" || key == "Condition":
			return x.foldName(value, key)
		}
		return value, nil
	})
}
