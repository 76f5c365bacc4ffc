package metered

import (
	"math"
	"math/bits"
	"strings"

	"go.starlark.net/starlark"
)

// locationSize is about the size of a time zone's rules, which in_location reads at each call.
const locationSize = 8 << 10

type arguments struct {
	positional starlark.Tuple
	named      []starlark.Tuple
}

// find returns where an argument is stored. A missing one is None.
func (a arguments) find(position int, name starlark.String) *starlark.Value {
	if position < len(a.positional) {
		return &a.positional[position]
	}
	for _, pair := range a.named {
		if pair[0] == name {
			return &pair[1]
		}
	}
	return new(starlark.Value(starlark.None))
}

func (a arguments) at(position int) starlark.Value { return *a.find(position, "") }

func (a arguments) text(position int) string {
	s, _ := a.at(position).(starlark.String)
	return string(s)
}

func (m *Meter) weighArguments(a arguments) int {
	weight := m.weigh(a.positional)
	for _, pair := range a.named {
		weight += m.weigh(pair)
	}
	return weight
}

// call calls any value.
func (m *Meter) call(callee starlark.Value, a arguments) (starlark.Value, error) {
	b, ok := callee.(*starlark.Builtin)
	if !ok {
		if f, ok := callee.(*starlark.Function); ok && (f.HasKwargs() || f.HasVarargs()) {
			m.allocate(1, dictSize+entrySize*(len(a.positional)+len(a.named)))
		}
		return starlark.Call(&m.thread, callee, a.positional, a.named)
	}
	makesText := false
	switch receiver := b.Receiver().(type) {
	case nil:
		if b.Name() == "print" {
			m.print(a)
			return starlark.None, nil
		}
		makesText = m.chargeFunction(b.Name(), a)
	case *starlark.List:
		m.chargeListMethod(receiver, b.Name(), a)
	case *starlark.Dict:
		m.chargeDictMethod(receiver, b.Name(), a)
	case starlark.String:
		m.chargeStringMethod(string(receiver), b.Name(), a)
		makesText = true
	default: // bytes and times
		m.fit(m.weighArguments(a), textPerElement)
		if makesText = true; b.Name() == "in_location" {
			m.allocate(1, locationSize)
		}
	}
	result, err := b.CallInternal(&m.thread, a.positional, a.named)
	if i, ok := result.(starlark.Int); ok {
		m.checkInt(bitLen(i))
	} else if makesText {
		m.chargeText(result)
	}
	return result, err
}

func (m *Meter) chargeFunction(name string, a arguments) (makesText bool) {
	switch name {
	case "abs", "bool", "chr", "len", "range", "type":
	case "choice", "get", "pop", "sample", "sum": // of the library, which charge for themselves
	case "all", "any":
		m.visit(m.count(a.at(0)), 1)
	case "dict":
		m.allocate(1, dictSize)
		m.chargeDictMethod(nil, "update", a)
	case "dir":
		m.allocate(32, headerSize)
	case "enumerate":
		m.collect(a.at(0), 2*slotSize+headerSize)
	case "getattr", "hasattr":
		m.weigh(a.at(1))
	case "int":
		m.checkInt(starlark.Len(*a.find(0, "x"))) // parsing takes quadratic time
	case "list", "reversed", "tuple":
		m.collect(a.at(0), 0)
	case "max", "min":
		all := a.at(0)
		if len(a.positional) > 1 {
			all = a.positional
		}
		m.chargeOrdering(all, a.find(math.MaxInt, "key"), 1)
	case "sorted":
		all := *a.find(0, "iterable")
		m.collect(all, slotSize)
		m.chargeOrdering(all, a.find(1, "key"), bits.Len(uint(m.count(all))))
	case "zip":
		rows := m.count(a.at(0))
		for _, column := range a.positional {
			rows = min(rows, m.count(column))
		}
		m.allocate(rows, headerSize*(1+len(a.positional)))
	case "bytes":
		m.visit(m.count(a.at(0)), 1)
		fallthrough
	default: // fail, float, hash, ord, repr and str read or print their arguments
		m.fit(m.weighArguments(a), textPerElement)
		m.fit(len(a.positional), starlark.Len(*a.find(math.MaxInt, "sep")))
		return true
	}
	return false
}

// chargeOrdering charges for comparing each element of all so many times. It replaces a key function by one that
// charges for its results.
func (m *Meter) chargeOrdering(all starlark.Value, key *starlark.Value, times int) {
	f, ok := (*key).(starlark.Callable)
	if !ok {
		m.visit(max(m.count(all), m.weigh(all)), times)
		return
	}
	m.visit(m.count(all), times)
	total := 0
	*key = starlark.NewBuiltin(f.Name(),
		func(_ *starlark.Thread, _ *starlark.Builtin, args starlark.Tuple, _ []starlark.Tuple) (starlark.Value, error) {
			k, err := m.call(f, arguments{positional: args})
			weight := m.weigh(k)
			total += weight
			m.checkOperation(total, times)
			m.visit(weight-1, times-1)
			return k, err
		})
}

func (m *Meter) chargeListMethod(l *starlark.List, name string, a arguments) {
	const movesPerElement = 16 // moving memory is that much faster than visiting it
	switch name {
	case "append":
		m.keep(a.at(0))
	case "extend":
		m.collect(a.at(0), slotSize)
	case "insert":
		m.keep(a.at(1))
		fallthrough
	case "pop":
		if len(a.positional) > 0 {
			m.visit(l.Len()/movesPerElement, 1)
		}
	default: // clear, index and remove
		m.search(l, a.at(0))
	}
}

func (m *Meter) chargeDictMethod(d *starlark.Dict, name string, a arguments) {
	switch name {
	case "get", "pop", "popitem", "setdefault":
		m.weigh(a.at(0))
	case "update":
		m.insert(a.at(0))
		m.allocate(len(a.named), entrySize)
	case "items":
		m.collect(d, 2*slotSize+headerSize)
	default: // clear, keys and values
		m.collect(d, 0)
	}
}

func (m *Meter) chargeStringMethod(s, name string, a arguments) {
	weight := m.weighArguments(a)
	m.visit(len(s)/bytesPerElement, 1)
	m.fit(len(s), 3) // a change of case replaces each invalid byte by three
	switch name {
	case "format":
		m.checkFormat(s, "{", weight)
	case "join":
		m.fit(weight, bytesPerElement)
		m.fit(m.count(a.at(0)), len(s))
	case "replace":
		m.fit(strings.Count(s, a.text(0)), len(a.text(1)))
	case "strip", "lstrip", "rstrip":
		m.visit(len(s), len(a.text(0))/bytesPerElement)
	case "splitlines":
		m.allocate(strings.Count(s, "\n")+1, headerSize)
	case "split", "rsplit":
		m.allocate(strings.Count(s, a.text(0))+1, headerSize)
		if name == "rsplit" { // it allocates for maxsplit parts, and joins the rest
			m.allocate(asInt(a.at(1)), slotSize)
			m.allocate(len(s), 1)
		}
	}
}
