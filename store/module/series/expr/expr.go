// Package expr compiles and evaluates CloudWatch's metric math. It does no I/O.
//
// Compile finds every mistake that does not depend on data, so that an alarm is refused when it is made. An expression
// reads all its metrics at one period, so a time series is a slice with one value for each period, and NaN where there
// is none. An evaluation may handle only maxValues of them, which limits both its time and its memory.
//
// https://docs.aws.amazon.com/AmazonCloudWatch/latest/monitoring/using-metric-math.html
package expr

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
)

// A Definition gives an ID to an expression or, without Text, to a metric.
type Definition struct {
	ID, Text string
	Period   int64 // in seconds; 0 for the least common multiple of the periods that Text refers to
}

// A Type is that of a value. An operator's result has the greater of its operands' types.
type Type int

// The types. The last two are only those of arguments.
const (
	Scalar Type = 1 << iota
	Single
	Array
	text
	keyword
)

// Traits are what is known of an expression before it is evaluated.
type Traits struct {
	Type   Type
	Period int64
	Reach  int64 // how many later periods a missing input can change
}

const (
	defaultPeriod = 60
	maxPeriod     = math.MaxInt32
	unlimited     = 1 << 24 // as a Reach

	// maxTerms bounds a program's memory, and the stack: references continue the recursion in the next expression.
	maxTerms = 25_000
)

// An Error is a mistake in an expression.
type Error struct{ ID, Problem string }

func (e *Error) Error() string { return "Error in expression '" + e.ID + "': " + e.Problem }

// A Program is a list of checked definitions. It is immutable.
type Program struct {
	Searches []*Search
	Terms    int // operators, calls and operands

	definitions []Definition
	roots       []*node
	index       map[string]int
}

// Compile parses and checks definitions, whose IDs must differ.
func Compile(definitions []Definition) (*Program, error) {
	p := &Program{definitions: definitions, roots: make([]*node, len(definitions)), index: map[string]int{}}
	for i, d := range definitions {
		p.index[d.ID] = i
	}
	for i := range definitions {
		if err := p.define(i); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Traits returns those of definition i.
func (p *Program) Traits(i int) Traits {
	t := p.roots[i].Traits
	t.Period = cmp.Or(t.Period, defaultPeriod)
	return t
}

func (p *Program) define(i int) error {
	d := p.definitions[i]
	switch root := p.roots[i]; {
	case root != nil && root.Type == 0:
		return &Error{d.ID, "it depends on itself"}
	case root != nil:
		return nil
	case d.Text == "":
		p.roots[i] = &node{kind: metricNode, target: i, Traits: Traits{Type: Single, Period: d.Period}}
		return nil
	}
	p.roots[i] = &node{}
	root, err := parse(d.Text)
	if err == nil {
		err = p.check(root)
	}
	if err == nil && root.Type > Array {
		err = errors.New("the result is neither a number nor a time series")
	}
	if _, located := errors.AsType[*Error](err); located {
		return err
	} else if err != nil {
		return &Error{d.ID, err.Error()}
	}
	if root.kind == searchNode {
		d.Period = cmp.Or(root.Period, d.Period)
	}
	root.Period = cmp.Or(d.Period, root.Period)
	p.roots[i] = root
	return nil
}

// check resolves the names in n, and sets its traits.
func (p *Program) check(n *node) error {
	if p.Terms++; p.Terms > maxTerms {
		return fmt.Errorf("the expressions have more than %d terms in all", maxTerms)
	}
	var widest Type
	for _, arg := range n.args {
		if err := p.check(arg); err != nil {
			return err
		}
		widest, n.Reach = max(widest, arg.Type), max(n.Reach, arg.Reach)
		if err := n.includePeriod(arg.Period); err != nil {
			return err
		}
	}
	switch n.kind {
	case referenceNode:
		var ok bool
		if n.target, ok = p.index[n.text]; !ok {
			return fmt.Errorf("no query has the ID '%s'", n.text)
		}
		if err := p.define(n.target); err != nil {
			return err
		}
		n.Traits = p.roots[n.target].Traits
	case operatorNode:
		if n.Type = widest; widest > Array || n.args[0].Type == Array && n.args[1].Type == Array {
			return fmt.Errorf("unsupported operand types for %s", n.text)
		}
	case listNode:
		if n.Type = Array; widest > Array {
			return errors.New("an array can hold only time series and numbers")
		}
	case callNode:
		return p.checkCall(n)
	}
	return nil
}

func (n *node) includePeriod(period int64) error {
	if period == 0 {
		return nil
	}
	n.Period = cmp.Or(n.Period, period)
	a, b := n.Period, period
	for b != 0 {
		a, b = b, a%b
	}
	if n.Period = n.Period / a * period; n.Period > maxPeriod {
		return errors.New("its metrics have no common period")
	}
	return nil
}

func (p *Program) checkCall(n *node) (err error) {
	if n.function = findFunction(n.text); n.function == nil {
		return fmt.Errorf("the function %s is unknown or not supported", n.text)
	}
	if err := n.function.check(n); err != nil {
		return err
	}
	switch n.text {
	case "METRICS":
		n.kind = metricsNode
		for _, i := range p.metrics(n) {
			err = cmp.Or(err, n.includePeriod(p.definitions[i].Period))
		}
	case "SEARCH":
		n.kind = searchNode
		if n.search, err = parseSearch(n.args[0].text); err != nil {
			return err
		}
		if len(n.args) > 2 {
			period := n.args[2].number
			if period < 1 || period > maxPeriod || period != math.Trunc(period) {
				return errors.New("the period of SEARCH must be a whole number of seconds")
			}
			n.Period = int64(period)
		}
		n.search.Statistic = n.args[1].text
		p.Searches = append(p.Searches, n.search)
	}
	return err
}

// metrics returns the definitions that a call of METRICS selects.
func (p *Program) metrics(call *node) (found []int) {
	for i, d := range p.definitions {
		if d.Text == "" && (len(call.args) == 0 || strings.Contains(d.ID, call.args[0].text)) {
			found = append(found, i)
		}
	}
	return found
}
