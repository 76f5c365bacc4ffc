package expr

import (
	"errors"
	"math"
)

const (
	maxValues  = 8 << 20
	seriesCost = 8 // the values that a Series is worth beside its own
)

// ErrTooLarge ends an evaluation that would handle too many values.
var ErrTooLarge = errors.New("the expressions need too many data points")

// A Series has one value for each period. NaN stands for none.
type Series struct {
	Origin any // of the Input that it was computed from, if there is one
	Values []float64
}

// An Input is a metric. Read sets the values of the periods that have data.
type Input struct {
	Origin any
	Read   func(period int64, values []float64) error
}

// An Evaluation computes a program's definitions, each once. Set its exported fields, and then call Result.
type Evaluation struct {
	Program  *Program
	From, To int64 // in Unix seconds; the first period starts at From
	Metric   func(definition int) Input
	Search   func(*Search) ([]Input, error)

	grid  grid
	done  map[[2]int64]value // by definition and period
	spent int64
}

// A grid is the periods of an expression.
type grid struct {
	from, period int64
	length       int
}

// each returns the series of f's values. It drops infinities, such as those of a division by zero.
func (g grid) each(origin any, f func(i int) float64) Series {
	values := make([]float64, g.length)
	for i := range values {
		values[i] = finite(f(i))
	}
	return Series{origin, values}
}

func finite(v float64) float64 {
	if math.IsInf(v, 0) {
		return math.NaN()
	}
	return v
}

func orZero(v float64) float64 {
	if math.IsNaN(v) {
		return 0
	}
	return v
}

type value struct {
	typ    Type
	number float64
	text   string
	series []Series
}

func scalar(v float64) value { return value{typ: Scalar, number: finite(v)} }
func single(s Series) value  { return value{typ: Single, series: []Series{s}} }
func array(s []Series) value { return value{typ: Array, series: s} }

// at returns the value in period i of element k. Anything but an array is the same for each k.
func (v *value) at(k, i int) float64 {
	switch v.typ {
	case Array:
		return v.series[k].Values[i]
	case Single:
		return v.series[0].Values[i]
	}
	return v.number
}

// Result returns the time series of a definition. A number becomes a constant series.
func (e *Evaluation) Result(definition int) ([]Series, error) {
	period := e.Program.Traits(definition).Period
	length := max(e.To-e.From+period-1, 0) / period
	e.grid = grid{e.From, period, int(min(length, maxValues))}
	v, err := e.definition(definition)
	if err != nil {
		return nil, err
	}
	return e.grid.flatten(v), e.spend(len(v.series))
}

func (g grid) flatten(values ...value) (all []Series) {
	for _, v := range values {
		if v.typ == Scalar {
			all = append(all, g.each(nil, func(int) float64 { return v.number }))
		}
		all = append(all, v.series...)
	}
	return all
}

// spend accounts for so many series, before they are made or read.
func (e *Evaluation) spend(series int) error {
	if e.spent += int64(series) * int64(e.grid.length+seriesCost); e.spent > maxValues {
		return ErrTooLarge
	}
	return nil
}

func (e *Evaluation) definition(i int) (value, error) {
	key := [2]int64{int64(i), e.grid.period}
	if v, ok := e.done[key]; ok {
		return v, nil
	}
	v, err := e.eval(e.Program.roots[i])
	if err != nil {
		return v, err
	}
	if e.done == nil {
		e.done = map[[2]int64]value{}
	}
	e.done[key] = v
	return v, nil
}

func (e *Evaluation) eval(n *node) (value, error) {
	operands := n.args
	switch n.kind {
	case literalNode:
		return value{typ: n.Type, number: n.number, text: n.text}, e.spend(1)
	case referenceNode:
		v, err := e.definition(n.target)
		if err != nil {
			return v, err
		}
		return v, e.spend(1)
	case metricNode:
		return e.read(Single, e.Metric(n.target))
	case searchNode:
		inputs, err := e.Search(n.search)
		if err != nil {
			return value{}, err
		}
		return e.read(Array, inputs...)
	case metricsNode:
		operands = nil
		for _, i := range e.Program.metrics(n) {
			operands = append(operands, &node{kind: referenceNode, target: i})
		}
	}
	args := make([]value, len(operands))
	for i, operand := range operands {
		var err error
		if args[i], err = e.eval(operand); err == nil {
			err = e.spend(max(len(args[i].series), 1))
		}
		if err != nil {
			return value{}, err
		}
	}
	switch n.kind {
	case operatorNode:
		return e.grid.operate(n.text, args[0], args[1]), nil
	case callNode:
		return n.function.call(e.grid, args), nil
	}
	return array(e.grid.flatten(args...)), nil
}

func (e *Evaluation) read(typ Type, inputs ...Input) (value, error) {
	v := value{typ: typ}
	if err := e.spend(len(inputs)); err != nil {
		return v, err
	}
	for _, in := range inputs {
		s := e.grid.empty(in.Origin)
		if err := in.Read(e.grid.period, s.Values); err != nil {
			return v, err
		}
		v.series = append(v.series, s)
	}
	return v, nil
}

func (g grid) empty(origin any) Series {
	return g.each(origin, func(int) float64 { return math.NaN() })
}

// like returns a value of the same shape as v, with f's result for element k in period i.
func (g grid) like(v value, f func(k, i int) float64) value {
	if v.typ == Scalar {
		return scalar(f(0, 0))
	}
	out := value{typ: v.typ, series: make([]Series, len(v.series))}
	for k, s := range v.series {
		out.series[k] = g.each(s.Origin, func(i int) float64 { return f(k, i) })
	}
	return out
}

// operate applies an operator. Where only one of two series has a value, the other counts as 0.
func (g grid) operate(operator string, a, b value) value {
	shape, twoSeries := a, a.typ != Scalar && b.typ != Scalar
	if b.typ > a.typ {
		shape = b
	}
	return g.like(shape, func(k, i int) float64 {
		x, y := a.at(k, i), b.at(k, i)
		if noX, noY := math.IsNaN(x), math.IsNaN(y); noX && noY || !twoSeries && (noX || noY) {
			return math.NaN()
		}
		return apply(operator, orZero(x), orZero(y))
	})
}

func apply(operator string, x, y float64) float64 {
	var holds bool
	switch operator {
	case "+":
		return x + y
	case "-":
		return x - y
	case "*":
		return x * y
	case "/":
		return x / y
	case "^":
		return math.Pow(x, y)
	case "==":
		holds = x == y
	case "!=":
		holds = x != y
	case "<":
		holds = x < y
	case "<=":
		holds = x <= y
	case ">":
		holds = x > y
	case ">=":
		holds = x >= y
	case "AND", "&&":
		holds = x != 0 && y != 0
	case "OR", "||":
		holds = x != 0 || y != 0
	}
	if holds {
		return 1
	}
	return 0
}
