package metered

import (
	"go.starlark.net/lib/math"
	"go.starlark.net/starlark"
	"go.starlark.net/syntax"
)

// library returns the names that a file has besides Starlark's own. A file's definitions shadow them.
func library(seed uint64) starlark.StringDict {
	return starlark.StringDict{
		"math": math.Module, "random": newRandom(seed), "state": new(state), "sum": newBuiltin("sum", sum),
	}
}

// newBuiltin returns a function that charges for its own work.
func newBuiltin(name string, f func(*Meter, arguments) (starlark.Value, error)) *starlark.Builtin {
	return starlark.NewBuiltin(name,
		func(t *starlark.Thread, _ *starlark.Builtin, args starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
			return f(t.Local(meterKey).(*Meter), arguments{args, named})
		})
}

func (a arguments) unpack(function string, pairs ...any) error {
	return starlark.UnpackArgs(function, a.positional, a.named, pairs...)
}

func sum(m *Meter, a arguments) (total starlark.Value, err error) {
	var all starlark.Iterable
	total = starlark.MakeInt(0)
	if err := a.unpack("sum", "iterable", &all, "start?", &total); err != nil {
		return nil, err
	}
	m.visit(m.count(all), 1)
	for v := range starlark.Elements(all) {
		if total, err = m.binary(syntax.PLUS, total, v); err != nil {
			return nil, err
		}
	}
	return total, nil
}
