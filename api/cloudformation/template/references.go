package template

import (
	"slices"
	"strings"
)

// A Reference is a use of a parameter, a resource or a resource's attribute.
type Reference struct {
	Name, Attribute string
	Parameter       bool
}

// References returns the distinct references below n in the branches that are taken, without pseudo parameters.
func (t *Template) References(n *Node) []Reference {
	if n == nil {
		return nil
	}
	var all []Reference
	seen := map[Reference]bool{}
	w := walker{Template: t, eval: &evaluator{Template: t, budget: maxEval}}
	w.visit = func(u use) error {
		_, parameter := t.values[u.name]
		r := Reference{Name: u.name, Attribute: u.attribute, Parameter: parameter}
		if u.taken && !seen[r] && !strings.HasPrefix(u.name, "AWS::") {
			seen[r] = true
			all = append(all, r)
		}
		return nil
	}
	_ = w.walk(n, place{taken: true}) // Bind has reported any error
	return all
}

// A place describes the surroundings of an expression.
type place struct {
	block  string // the section
	taken  bool   // the expression will certainly be evaluated
	static string // if not "", what the expression is part of that must be known before any resource exists
}

// A use is a name in Ref, Fn::GetAtt or Fn::Sub.
type use struct {
	place
	name, attribute string
	getAtt          bool // even if the attribute is computed and unknown
	line            int
}

// A walker checks the calls in an expression, in all branches, and reports the names that they use.
type walker struct {
	*Template
	eval      *evaluator // nil if there are no parameter values; then no branch counts as taken
	visit     func(use) error
	condition func(name string) // optional
	dynamic   map[string]bool   // optional; collects the dynamic references that are written out in full
}

func (w *walker) walk(n *Node, p place) error {
	if n.isCall() {
		return w.walkCall(n, p)
	}
	if s, ok := n.value.(string); ok && p.taken && w.dynamic != nil {
		for _, text, rest := cutDynamic(s); text != ""; _, text, rest = cutDynamic(rest) {
			if w.dynamic[text] = true; len(w.dynamic) > maxDynamicReferences {
				return formatError(n.line, "A template may have at most %d dynamic references.", maxDynamicReferences)
			}
		}
	}
	for i, item := range n.items {
		if n.kind == mapNode && strings.HasPrefix(n.keys[i], forEachPrefix) {
			return needsExtensions(item, "Fn::ForEach")
		}
		if err := w.walk(item, p); err != nil {
			return err
		}
	}
	return nil
}

func needsExtensions(at *Node, what string) error {
	return templateError(at.line, "%s requires 'Transform: %s'", what, extensionsTransform)
}

// walkTruth walks an expression that stands for a truth value.
func (w *walker) walkTruth(n *Node, p place) error {
	if name, ok := conditionName(n); ok {
		return w.useCondition(n, name, "Condition")
	}
	if !n.mayBeText() {
		return notBoolean(n)
	}
	return w.walk(n, p)
}

func (w *walker) useCondition(at *Node, name, in string) error {
	if w.conditions[name] == nil {
		return templateError(at.line, "unresolved condition dependency %s in %s", name, in)
	}
	if w.condition != nil {
		w.condition(name)
	}
	return nil
}

func (w *walker) checkCall(n *Node, p place) error {
	name, arg := n.keys[0], n.arg()
	switch {
	case strings.HasPrefix(name, forEachPrefix):
		return needsExtensions(arg, "Fn::ForEach")
	case !wellFormed(n):
		return usageError(n)
	case !w.extended && (n.fn == fnLength || n.fn == fnToJSONString):
		return needsExtensions(arg, name)
	case n.fn >= fnRefAll && p.block != "Rules", n.fn == fnGetStackOutput && p.block == "Conditions":
		return templateError(arg.line, "Cannot use %s in %s.", name, p.block)
	case n.fn == fnGetAZs || n.fn == fnImportValue || n.fn == fnGetStackOutput:
		return p.checkStatic(arg.line)
	}
	return nil
}

func (p place) checkStatic(line int) error {
	if p.static == "" {
		return nil
	}
	return templateError(line, "%s must not depend on any resources, imported values, or Fn::GetAZs", p.static)
}

func (w *walker) walkCall(n *Node, p place) error {
	if err := w.checkCall(n, p); err != nil {
		return err
	}
	arg := n.arg()
	switch n.fn {
	case fnRef:
		return w.visit(use{place: p, name: arg.text(), line: arg.line})
	case fnGetAtt:
		return w.walkGetAtt(n, p)
	case fnSub:
		return w.walkSub(arg, p)
	case fnIf:
		return w.walkIf(n, p)
	case fnImportValue:
		p.static = "the attribute in Fn::ImportValue"
	case fnAnd, fnOr, fnNot:
		for _, operand := range arg.items {
			if err := w.walkTruth(operand, p); err != nil {
				return err
			}
		}
		return nil
	}
	return w.walk(arg, p)
}

func (w *walker) walkGetAtt(n *Node, p place) error {
	resource, attribute, computed := getAttArgs(n.arg())
	if computed != nil {
		if err := w.walk(computed, p); err != nil {
			return err
		}
		if w.eval != nil && p.taken {
			mark := len(w.eval.secrets)
			v, err := w.eval.eval(computed)
			if err != nil {
				return err
			}
			if len(w.eval.secrets) == mark {
				attribute, _ = Text(v)
			}
		}
	}
	return w.visit(use{place: p, name: resource, attribute: attribute, getAtt: true, line: n.arg().line})
}

func (w *walker) walkSub(arg *Node, p place) error {
	text, variables := subArgs(arg)
	for _, value := range variables.members() {
		if err := w.walk(value, p); err != nil {
			return err
		}
	}
	for text != "" {
		_, name, rest, found := cutVariable(text)
		if text = rest; !found || variables.get(name) != nil {
			continue
		}
		u := use{place: p, line: arg.line}
		u.name, u.attribute, u.getAtt = strings.Cut(name, ".")
		if !consistsOf(u.name, "_:") || u.getAtt && !consistsOf(u.attribute, "_:.-") {
			return templateError(arg.line, "variable names in Fn::Sub syntax must contain only alphanumeric "+
				"characters, underscores, periods, and colons. Write ${!%s} for the literal text", name)
		}
		if err := w.visit(u); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) walkIf(n *Node, p place) error {
	args := n.arg().items
	if err := w.useCondition(args[0], args[0].text(), "Fn::If"); err != nil {
		return err
	}
	first, second := p, p
	first.taken, second.taken = false, false
	if w.eval != nil && p.taken {
		holds, err := w.eval.holds(args[0], args[0].text())
		if err != nil {
			return err
		}
		first.taken, second.taken = holds, !holds
	}
	if err := w.walk(args[1], first); err != nil {
		return err
	}
	return w.walk(args[2], second)
}

// sortGraph returns the names, each after those that it needs and otherwise in the order given.
// If there is a cycle, it returns the members of one instead.
func sortGraph(names []string, needs func(string) []string) (sorted, cycle []string) {
	const visiting, done = 1, 2
	state := make(map[string]int8, len(names))
	var path []string
	var visit func(string) bool
	visit = func(name string) bool {
		switch state[name] {
		case visiting:
			cycle = path[slices.Index(path, name):]
			return false
		case done:
			return true
		}
		state[name], path = visiting, append(path, name)
		for _, need := range needs(name) {
			if !visit(need) {
				return false
			}
		}
		state[name], path, sorted = done, path[:len(path)-1], append(sorted, name)
		return true
	}
	for _, name := range names {
		if !visit(name) {
			return nil, cycle
		}
	}
	return sorted, nil
}
