package metered

import (
	"math/bits"
	"strings"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

func isComparison(op syntax.Token) bool {
	switch op {
	case syntax.EQL, syntax.NEQ, syntax.LT, syntax.LE, syntax.GT, syntax.GE:
		return true
	}
	return false
}

// binary evaluates x op y.
func (m *Meter) binary(op syntax.Token, x, y starlark.Value) (starlark.Value, error) {
	if isComparison(op) {
		if isContainer(x) == isContainer(y) && starlark.Len(y) > 0 {
			m.weigh(x)
		}
		holds, err := starlark.Compare(op, x, y)
		return starlark.Bool(holds), err
	}
	m.chargeOperator(op, x, y)
	z, err := starlark.Binary(op, x, y)
	if op == syntax.PERCENT {
		m.chargeText(z)
	}
	return z, err
}

// chargeAssignment charges for x op= y.
func (m *Meter) chargeAssignment(op syntax.Token, x, y starlark.Value) {
	_, isList := x.(*starlark.List)
	_, isDict := x.(*starlark.Dict)
	switch {
	case isList && op == syntax.PLUS:
		m.collect(y, slotSize)
	case isDict && op == syntax.PIPE:
		m.insert(y)
	case op == syntax.PERCENT:
		_, _ = m.binary(op, x, y) // to learn the result's size; the assignment reports any error
	default:
		m.chargeOperator(op, x, y)
	}
}

func (m *Meter) chargeOperator(op syntax.Token, x, y starlark.Value) {
	i, xIsInt := x.(starlark.Int)
	j, yIsInt := y.(starlark.Int)
	switch {
	case xIsInt && yIsInt:
		m.checkInt(resultBits(op, i, j))
	case op == syntax.PLUS:
		m.allocate(starlark.Len(x), elementSize(x))
		m.allocate(starlark.Len(y), elementSize(y))
	case op == syntax.STAR && xIsInt:
		m.chargeOperator(op, y, x)
	case op == syntax.STAR && yIsInt:
		m.allocate(asInt(y), starlark.Len(x)*elementSize(x))
	case op == syntax.PERCENT:
		if format, ok := x.(starlark.String); ok {
			m.checkFormat(string(format), "%(", m.weigh(y))
		}
	case op == syntax.PIPE:
		m.allocate(1, dictSize)
		m.insert(x)
		m.insert(y)
	case op == syntax.IN, op == syntax.NOT_IN:
		m.search(y, x)
	}
}

func resultBits(op syntax.Token, x, y starlark.Int) int {
	switch op {
	case syntax.STAR:
		return bitLen(x) + bitLen(y)
	case syntax.LTLT:
		return bitLen(x) + min(asInt(y), 512) // the interpreter refuses more
	}
	return max(bitLen(x), bitLen(y)) + 1
}

func bitLen(i starlark.Int) int {
	if n, ok := i.Int64(); ok {
		return bits.Len64(uint64(max(n, -n)))
	}
	return i.BigInt().BitLen()
}

func (m *Meter) checkInt(bits int) {
	if bits > maxIntBits {
		m.exceed("too large an integer: the limit is %d bits", maxIntBits)
	}
}

// asInt returns 0 for a value that the interpreter refuses as a count.
func asInt(v starlark.Value) int {
	if i, ok := v.(starlark.Int); ok {
		n, _ := i.Int64()
		return int(n)
	}
	return 0
}

// search charges for looking for x in a container or a string.
func (m *Meter) search(in, x starlark.Value) {
	weight := m.weigh(x)
	switch size := elementSize(in); {
	case size == 0:
	case size == 1, isContainer(x):
		m.weigh(in)
	default:
		m.visit(starlark.Len(in), weight)
	}
}

// checkFormat checks that a formatted string fits, even if each field in it repeats all arguments.
func (m *Meter) checkFormat(format, field string, arguments int) {
	m.visit(len(format)/bytesPerElement, 1)
	m.fit(len(format), 1)
	m.fit(max(strings.Count(format, field), 1), arguments*textPerElement)
}

// chargeText charges for a new string. Only a generous bound of its size was known before.
func (m *Meter) chargeText(v starlark.Value) {
	if elementSize(v) == 1 {
		m.allocate(starlark.Len(v), 1)
	}
}
