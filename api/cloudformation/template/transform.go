package template

import (
	"slices"
	"strings"
)

// A transformer applies AWS::Include and AWS::LanguageExtensions.
type transformer struct {
	eval     *evaluator
	read     func(location string) ([]byte, error)
	snippets map[string]*Node
	budget   int // for what the transforms add
}

func unservedTransform(name *Node) error {
	advice := "Apply the macro to the template before you deploy it."
	if strings.HasPrefix(name.text(), "AWS::Serverless") || strings.HasPrefix(name.text(), "AWS::SecretsManager") {
		advice = "Declare its functions with the types AWS::Lambda::* instead."
	}
	return faultf(name.line, "Transform %s is not supported. The supported transforms are %s and, in the Transform "+
		"section, %s. %s", name.text(), includeTransform, extensionsTransform, advice)
}

// transform replaces the tree of e's template.
func transform(e *evaluator, read func(string) ([]byte, error)) error {
	x := &transformer{eval: e, read: read, snippets: map[string]*Node{}, budget: maxExpansion}
	parameters := e.root.get("Parameters")
	root := &Node{kind: mapNode}
	for key, n := range e.root.members() {
		if key != "Transform" {
			root.set(key, n)
		}
	}
	if calls := topIncludes(e.root); len(calls) > 0 {
		root.set(transformKey, &Node{kind: listNode, items: append(calls, root.get(transformKey).oneOrMany()...)})
	}
	root, err := x.include(root)
	if err != nil {
		return err
	}
	if root.get("Parameters") != parameters || root.get("Transform") != nil {
		return faultf(0, "Transform %s cannot add to the Parameters or Transform section.", includeTransform)
	}
	if e.adopt(root); e.extended {
		if err := x.extend(); err != nil {
			return err
		}
	}
	return checkSections(e.root)
}

// topIncludes returns the calls of AWS::Include in the Transform section.
func topIncludes(root *Node) []*Node {
	var calls []*Node
	for _, call := range root.get("Transform").oneOrMany() {
		if call.get("Name").text() == includeTransform {
			calls = append(calls, call)
		}
	}
	return calls
}

func (x *transformer) spend(at *Node, size int) error {
	if x.budget -= size; x.budget < 0 {
		return templateError(at.line, "the template is too large once its transforms are applied")
	}
	return nil
}

// constant evaluates an expression whose value becomes part of the processed template.
func (x *transformer) constant(n *Node, what string) (any, error) {
	e := x.eval
	w := walker{Template: e.Template, visit: func(u use) error {
		b, ok := e.values[u.name]
		switch {
		case !ok || u.getAtt:
			return templateError(u.line, "%s can only refer to parameters, and %s is not one", what, u.name)
		case b.hidden:
			return templateError(u.line, "%s cannot depend on the NoEcho parameter %s", what, u.name)
		}
		return nil
	}}
	if err := w.walk(n, place{block: "a transform", static: what}); err != nil {
		return nil, err
	}
	v, err := e.eval(n)
	if err == nil && hasUnknown(v) {
		return nil, ErrUnknown
	}
	return v, err
}

// withItems returns n with f applied to its items. It returns n itself if f changes none.
func withItems(n *Node, f func(i int, item *Node) (*Node, error)) (*Node, error) {
	out := n
	for i, item := range n.items {
		changed, err := f(i, item)
		if err != nil {
			return nil, err
		}
		if changed != item {
			if out == n {
				out = new(*n)
				out.items = slices.Clone(n.items)
			}
			out.items[i] = changed
		}
	}
	return out, nil
}

// include replaces each Fn::Transform in n. A snippet that is a map is merged with the call's siblings.
func (x *transformer) include(n *Node) (*Node, error) {
	n, err := withItems(n, func(_ int, item *Node) (*Node, error) { return x.include(item) })
	if err != nil || n.get(transformKey) == nil {
		return n, err
	}
	out := &Node{kind: mapNode, line: n.line}
	for key, value := range n.members() {
		if key != transformKey {
			out.set(key, value)
			continue
		}
		for _, call := range value.oneOrMany() {
			snippet, err := x.snippet(call)
			switch {
			case err != nil:
				return nil, err
			case !snippet.isMap() && len(n.keys) == 1 && !value.isList():
				return snippet, nil
			case !snippet.isMap():
				return nil, includeError(call, "the snippet must be an object, since it is merged with other members.")
			}
			for key, value := range snippet.members() {
				out.set(key, value)
			}
		}
	}
	return out, nil
}

func includeError(call *Node, format string, args ...any) error {
	return faultf(call.line, "Transform "+includeTransform+" failed with: "+format, args...)
}

func (x *transformer) snippet(call *Node) (*Node, error) {
	n := call.get("Parameters").get("Location")
	if !n.mayBeText() {
		return nil, includeError(call, "The Location parameter is required.")
	}
	v, err := x.constant(n, "the Location of "+includeTransform)
	if err != nil {
		return nil, err
	}
	location, _ := Text(v)
	if x.snippets[location] == nil {
		if x.snippets[location], err = x.load(call, location); err != nil {
			return nil, err
		}
	}
	if err := x.spend(call, x.snippets[location].size()); err != nil {
		return nil, err
	}
	return atLine(x.snippets[location], call.line), nil
}

func (x *transformer) load(call *Node, location string) (*Node, error) {
	switch {
	case x.read == nil || location == "":
		return nil, includeError(call, "cannot read '%s'.", location)
	case len(x.snippets) == maxIncludes:
		return nil, includeError(call, "a template may include at most %d snippets.", maxIncludes)
	}
	body, err := x.read(location)
	if err != nil {
		return nil, err
	}
	if err := x.spend(call, len(body)); err != nil {
		return nil, err
	}
	snippet, err := decode(body, true)
	if err == nil && x.eval.isNew {
		err = findMistake(snippet, false)
	}
	if err != nil {
		reason := strings.TrimPrefix(err.Error(), "ValidationError: ")
		return nil, includeError(call, "%s: %s", location, verbatim(reason))
	}
	// AWS does not expand snippets again, which also rules out cycles.
	return snippet, eachTransform(snippet, func(*Node) error {
		return includeError(call, "%s uses Fn::Transform, which a snippet may not.", location)
	})
}

// atLine copies a snippet, so that messages point at the line that includes it.
func atLine(n *Node, line int) *Node {
	out := new(*n)
	out.line, out.items = line, make([]*Node, len(n.items))
	for i, item := range n.items {
		out.items[i] = atLine(item, line)
	}
	return out
}
