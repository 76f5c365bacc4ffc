package template

import (
	"errors"
	"slices"
)

// A condition is a member of the Conditions section. Bind decides them all, so Eval only reads them.
type condition struct {
	node     *Node
	value    any // a bool or Unknown; nil until it is decided
	deciding bool
}

// decide returns the value of a condition: a bool or Unknown.
func (e *evaluator) decide(at *Node, name string) (any, error) {
	c := e.conditions[name]
	switch {
	case c == nil:
		return nil, templateError(at.line, "unresolved condition dependency %s", name)
	case c.value != nil:
		return c.value, nil
	case c.deciding:
		return nil, formatError(c.node.line, "Circular dependency between conditions: [%s]", name)
	}
	c.deciding = true
	mark := len(e.secrets)
	v, err := e.truth(c.node)
	e.secrets = e.secrets[:mark] // a branch does not become secret by being chosen
	if errors.Is(err, ErrUnknown) {
		v, err = Unknown{}, nil
	}
	c.value, c.deciding = v, false
	return v, err
}

// holds returns the value of a condition that must be known.
func (e *evaluator) holds(at *Node, name string) (bool, error) {
	v, err := e.decide(at, name)
	if isUnknown(v) {
		return false, ErrUnknown
	}
	return v == true, err
}

// branch returns the argument that a well-formed Fn::If selects.
func (e *evaluator) branch(n *Node) (*Node, error) {
	args := n.arg().items
	holds, err := e.holds(args[0], args[0].text())
	if holds {
		return args[1], nil
	}
	return args[2], err
}

// truth evaluates n to a bool or Unknown.
func (e *evaluator) truth(n *Node) (any, error) {
	if name, ok := conditionName(n); ok {
		return e.decide(n, name)
	}
	v, err := e.eval(n)
	switch s, _ := Text(v); {
	case err != nil:
		return nil, err
	case isUnknown(v):
		return v, nil
	case s == "true" || s == "false":
		return s == "true", nil
	}
	return nil, notBoolean(n)
}

func notBoolean(n *Node) error {
	return formatError(n.line, "Conditions can only be boolean operations on parameters and other conditions")
}

func (e *evaluator) equals(n *Node) (any, error) {
	var sides [2]string
	if known, err := e.texts(n, n.arg().items, sides[:]); !known {
		return Unknown{}, err
	}
	return sides[0] == sides[1], nil
}

// logic evaluates Fn::And, Fn::Or and Fn::Not. One decisive operand outweighs unknown ones.
func (e *evaluator) logic(n *Node) (any, error) {
	decisive := n.fn == fnOr
	var result any = !decisive
	for _, operand := range n.arg().items {
		switch v, err := e.truth(operand); {
		case err != nil:
			return nil, err
		case isUnknown(v):
			result = v
		case n.fn == fnNot:
			return v == false, nil
		case v == decisive:
			return v, nil
		}
	}
	return result, nil
}

// checkRules skips the assertions that depend on an unknown parameter.
func (e *evaluator) checkRules() error {
	for name, rule := range e.root.get("Rules").members() {
		if n := rule.get("RuleCondition"); n != nil {
			if applies, err := e.truth(n); err != nil {
				return err
			} else if applies != true {
				continue
			}
		}
		for _, assertion := range rule.get("Assertions").items {
			if ok, err := e.truth(assertion.get("Assert")); err != nil {
				return err
			} else if ok != false {
				continue
			}
			if why := assertion.get("AssertDescription").text(); why != "" {
				return faultf(assertion.line, "Parameters failed to satisfy rule %s: %s", name, verbatim(why))
			}
			return faultf(assertion.line, "Parameters failed to satisfy rule %s", name)
		}
	}
	return nil
}

// scalars flattens a value without Unknown parts.
func scalars(list []string, v any) []string {
	if items, ok := v.([]any); ok {
		for _, item := range items {
			list = scalars(list, item)
		}
	} else if s, ok := Text(v); ok {
		list = append(list, s)
	}
	return list
}

// membership evaluates Fn::Contains, Fn::EachMemberEquals and Fn::EachMemberIn, which all test for a subset.
func (e *evaluator) membership(n *Node) (any, error) {
	args, err := e.evalEach(n.arg().items)
	if err != nil || hasUnknown(args) {
		return Unknown{}, err
	}
	if _, ok := Text(args[1]); !ok && n.fn != fnEachMemberIn {
		return nil, usageError(n)
	}
	part, whole := scalars(nil, args[0]), scalars(nil, args[1])
	if n.fn == fnContains {
		part, whole = whole, part
	}
	slices.Sort(whole)
	for _, s := range part {
		if _, ok := slices.BinarySearch(whole, s); !ok {
			return false, nil
		}
	}
	return true, nil
}

// lookUpCost is what a call of Scope.Describe counts against maxBind, which so allows about a thousand.
const lookUpCost = 16 << 10

// lookUp evaluates Fn::RefAll, Fn::ValueOf and Fn::ValueOfAll.
func (e *evaluator) lookUp(n *Node) (any, error) {
	awsType, attribute, ids, single := n.arg().text(), "", []string{""}, false
	if n.fn != fnRefAll {
		awsType, attribute = n.arg().items[0].text(), n.arg().items[1].text()
	}
	known := e.describe != nil
	if n.fn == fnValueOf {
		b := e.values[awsType]
		awsType, ids, known = b.awsType, scalars(nil, b.value), known && !isUnknown(b.value)
		_, single = b.value.(string)
	}
	if !slices.Contains(awsTypes, awsType) {
		return nil, usageError(n)
	}
	if !known {
		return Unknown{}, nil
	}
	var all []string
	for _, id := range ids {
		if err := e.spend(n, lookUpCost); err != nil {
			return nil, err
		}
		values, err := e.describe(n.keys[0], awsType, id, attribute)
		if err != nil {
			return nil, err
		}
		all = append(all, values...)
	}
	switch {
	case single && len(all) == 0:
		return "", nil
	case single && len(all) == 1:
		return all[0], nil
	}
	return e.adoptValue(n, all)
}
