package metered

import (
	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

// The names of guards are not identifiers, so a file can neither use nor shadow them.
const (
	callGuard    = "$call"    // f(x) becomes $call(f, x)
	keyGuard     = "$key"     // d[k] becomes d[$key(k)]
	literalGuard = "$literal" // [x] becomes $literal([x])
	sliceGuard   = "$slice"   // x[i:] becomes $slice(x[i:])
	spreadGuard  = "$spread"  // *x becomes *$spread(x)
)

// operatorGuard names the guard of an operator: x + y becomes $+(x, y), and x += y becomes x += $+=(x, y).
func operatorGuard(op syntax.Token) string { return "$" + op.String() }

// assignments maps the augmented assignments that need a guard to their operators. The other operators take only
// numbers, and do not make them larger.
var assignments = map[syntax.Token]syntax.Token{
	syntax.PLUS_EQ: syntax.PLUS, syntax.MINUS_EQ: syntax.MINUS, syntax.STAR_EQ: syntax.STAR,
	syntax.PERCENT_EQ: syntax.PERCENT, syntax.PIPE_EQ: syntax.PIPE, syntax.LTLT_EQ: syntax.LTLT,
}

func guards() starlark.StringDict {
	all := starlark.StringDict{}
	// steps are those that the call of the guard adds. They are not the file's, so they do not count.
	add := func(name string, steps uint64, f func(*Meter, arguments) (starlark.Value, error)) {
		all[name] = starlark.NewBuiltin(name,
			func(t *starlark.Thread, _ *starlark.Builtin, args starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
				t.Steps -= steps
				return f(t.Local(meterKey).(*Meter), arguments{args, named})
			})
	}
	add(callGuard, 1, func(m *Meter, a arguments) (starlark.Value, error) {
		return m.call(a.at(0), arguments{a.positional[1:], a.named})
	})
	for name, charge := range map[string]func(*Meter, starlark.Value){
		keyGuard: (*Meter).chargeKey, literalGuard: (*Meter).chargeLiteral, sliceGuard: (*Meter).chargeSlice,
		spreadGuard: (*Meter).chargeSpread,
	} {
		add(name, 2, func(m *Meter, a arguments) (starlark.Value, error) {
			charge(m, a.at(0))
			return a.at(0), nil
		})
	}
	operators := []syntax.Token{syntax.EQL, syntax.NEQ, syntax.LT, syntax.LE, syntax.GT, syntax.GE, syntax.IN,
		syntax.NOT_IN}
	for assignment, op := range assignments {
		operators = append(operators, op)
		add(operatorGuard(assignment), 3, func(m *Meter, a arguments) (starlark.Value, error) {
			m.chargeAssignment(op, a.at(0), a.at(1))
			return a.at(1), nil
		})
	}
	for _, op := range operators {
		add(operatorGuard(op), 1, func(m *Meter, a arguments) (starlark.Value, error) {
			return m.binary(op, a.at(0), a.at(1))
		})
	}
	return all
}

// chargeKey charges for hashing a key. The error for a missing key prints it.
func (m *Meter) chargeKey(k starlark.Value) { m.fit(m.weigh(k), textPerElement) }

// chargeLiteral charges for a container that has been built, at a step or more for each element.
func (m *Meter) chargeLiteral(v starlark.Value) {
	all, ok := v.(starlark.Indexable)
	if !ok {
		m.allocate(1, dictSize+entrySize*starlark.Len(v))
		return
	}
	m.allocate(1, headerSize)
	for i := range all.Len() {
		m.keep(all.Index(i))
	}
}

// keep charges for storing a value that may have been created without a guard.
func (m *Meter) keep(v starlark.Value) {
	if isLarge(v) {
		m.allocate(1, largeSize)
	} else {
		m.allocate(1, 2*slotSize)
	}
}

// chargeSlice charges for a slice that has been made. It is no larger than its operand.
func (m *Meter) chargeSlice(v starlark.Value) { m.allocate(starlark.Len(v), elementSize(v)) }

func (m *Meter) chargeSpread(v starlark.Value) {
	if _, isDict := v.(*starlark.Dict); isDict {
		m.insert(v)
	}
	m.collect(v, headerSize)
}
