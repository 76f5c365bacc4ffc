package expr

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

type function struct {
	params   []Type // each is a set of types
	optional int    // how many of the last ones
	keywords map[int][]string
	result   Type // 0 for that of the first argument
	reduces  bool // an array to a series, and a series to a number
	reach    int64
	call     func(g grid, args []value) value
}

// check compares a call's arguments with the parameters, and sets its type and reach.
func (f *function) check(n *node) error {
	if len(n.args) > len(f.params) || len(n.args) < len(f.params)-f.optional {
		return fmt.Errorf("%s cannot take %d arguments", n.text, len(n.args))
	}
	for i, arg := range n.args {
		if arg.Type&f.params[i] == 0 || arg.Type == keyword && !slices.Contains(f.keywords[i], arg.text) {
			return fmt.Errorf("argument %d of %s has an unsupported type or value", i+1, n.text)
		}
	}
	n.Type, n.Reach = f.result, min(n.Reach+f.reach, unlimited)
	switch {
	case f.reduces && n.args[0].Type == Array:
		n.Type = Single
	case f.reduces:
		n.Type, n.Reach = Scalar, unlimited
	case f.result == 0:
		n.Type = n.args[0].Type
	}
	return nil
}

func findFunction(name string) *function {
	switch name {
	case "ABS":
		return pointwise(math.Abs)
	case "CEIL":
		return pointwise(math.Ceil)
	case "FLOOR":
		return pointwise(math.Floor)
	case "LOG":
		return pointwise(math.Log)
	case "LOG10":
		return pointwise(math.Log10)

	case "AVG", "DATAPOINT_COUNT", "MAX", "MIN", "STDDEV", "SUM":
		return &function{params: []Type{Single | Array}, reduces: true,
			call: func(g grid, args []value) value { return aggregate(g, name, args[0]) }}

	case "DIFF":
		return stepwise(func(change, _ float64) float64 { return change })
	case "DIFF_TIME":
		return stepwise(func(_, seconds float64) float64 { return seconds })
	case "RATE":
		return stepwise(func(change, seconds float64) float64 { return change / seconds })
	case "RUNNING_SUM":
		return &function{params: []Type{Single | Array}, reach: unlimited, call: runningSum}
	case "FILL":
		return &function{params: []Type{Single | Array, Scalar | Single | keyword},
			keywords: map[int][]string{1: {"REPEAT", "LINEAR"}}, call: fill}
	case "IF":
		return &function{params: []Type{Scalar | Single, Scalar | Single, Scalar | Single}, optional: 1, result: Single,
			call: choose}

	case "MINUTE":
		return calendar(time.Time.Minute)
	case "HOUR":
		return calendar(time.Time.Hour)
	case "DAY":
		return calendar(func(t time.Time) int { return cmp.Or(int(t.Weekday()), 7) })
	case "DATE":
		return calendar(time.Time.Day)
	case "MONTH":
		return calendar(func(t time.Time) int { return int(t.Month()) })
	case "YEAR":
		return calendar(time.Time.Year)
	case "EPOCH":
		return calendar(func(t time.Time) int { return int(t.Unix()) })
	case "PERIOD":
		return unary(Single, Scalar, func(g grid, _ value) value { return scalar(float64(g.period)) })
	case "TIME_SERIES":
		return unary(Scalar, Single, func(g grid, v value) value { return single(g.flatten(v)[0]) })

	case "FIRST":
		return unary(Array, Single, func(g grid, v value) value { return element(g, v, 0) })
	case "LAST":
		return unary(Array, Single, func(g grid, v value) value { return element(g, v, len(v.series)-1) })
	case "METRIC_COUNT":
		return unary(Array, Scalar, func(_ grid, v value) value { return scalar(float64(len(v.series))) })
	case "REMOVE_EMPTY":
		return unary(Array, Array, removeEmpty)
	case "SLICE":
		return &function{params: []Type{Array, Scalar, Scalar}, optional: 1, call: slice}
	case "SORT":
		return &function{params: []Type{Array, keyword, keyword, Scalar}, optional: 1, call: sortSeries,
			keywords: map[int][]string{1: {"AVG", "MIN", "MAX", "SUM"}, 2: {"ASC", "DESC"}}}

	case "METRICS": // checkCall turns these two into nodes of their own
		return &function{params: []Type{text}, optional: 1, result: Array}
	case "SEARCH":
		return &function{params: []Type{text, text, Scalar}, optional: 1, result: Array}
	}
	return nil
}

func unary(param, result Type, f func(grid, value) value) *function {
	return &function{params: []Type{param}, result: result,
		call: func(g grid, args []value) value { return f(g, args[0]) }}
}

func pointwise(f func(float64) float64) *function {
	return unary(Scalar|Single|Array, 0, func(g grid, v value) value {
		return g.like(v, func(k, i int) float64 { return f(v.at(k, i)) })
	})
}

func calendar(f func(time.Time) int) *function {
	return unary(Single, Single, func(g grid, v value) value {
		return g.like(v, func(_, i int) float64 { return float64(f(time.Unix(g.from+int64(i)*g.period, 0).UTC())) })
	})
}

// stepwise makes a function of the differences between each value and the one before it.
func stepwise(f func(change, seconds float64) float64) *function {
	return &function{params: []Type{Single | Array}, reach: 1, call: func(g grid, args []value) value {
		v, last := args[0], 0
		return g.like(v, func(k, i int) float64 {
			before := last
			if i == 0 || !math.IsNaN(v.at(k, i)) {
				last = i
			}
			if change := v.at(k, i) - v.at(k, before); i > 0 && !math.IsNaN(change) {
				return f(change, float64(int64(i-before)*g.period))
			}
			return math.NaN()
		})
	}}
}

func runningSum(g grid, args []value) value {
	sums := make([]float64, len(args[0].series))
	return g.like(args[0], func(k, i int) float64 {
		v := args[0].at(k, i)
		if math.IsNaN(v) {
			return v
		}
		sums[k] += v
		return sums[k]
	})
}

func fill(g grid, args []value) value {
	v, filler := args[0], args[1]
	var last, next int // the periods around a run of missing values
	return g.like(v, func(k, i int) float64 {
		values := v.series[k].Values
		if i == 0 {
			last, next = 0, 0
		}
		switch {
		case !math.IsNaN(values[i]):
			last = i
			return values[i]
		case filler.typ != keyword:
			return filler.at(0, i)
		case filler.text == "REPEAT":
			return values[last]
		}
		for next < i || next < len(values)-1 && math.IsNaN(values[next]) {
			next++
		}
		return values[last] + (values[next]-values[last])*float64(i-last)/float64(next-last)
	})
}

func choose(g grid, args []value) value {
	return single(g.each(nil, func(i int) float64 {
		switch condition := args[0].at(0, i); {
		case math.IsNaN(condition), condition == 0 && len(args) < 3:
			return math.NaN()
		case condition == 0:
			return args[2].at(0, i)
		case args[0].typ == Scalar:
			return args[1].at(0, i)
		}
		return orZero(args[1].at(0, i))
	}))
}

func aggregate(g grid, name string, v value) value {
	if v.typ == Single {
		return scalar(reduce(name, v.series[0].Values))
	}
	across := make([]float64, len(v.series))
	return single(g.each(nil, func(i int) float64 {
		for k := range across {
			across[k] = v.at(k, i)
		}
		if name == "AVG" { // AWS counts missing values as 0 here
			return reduce("SUM", across) / float64(len(across))
		}
		return reduce(name, across)
	}))
}

// reduce applies an aggregate function to the values that are present.
func reduce(name string, values []float64) float64 {
	count, sum, low, high := 0.0, 0.0, math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) {
			count, sum, low, high = count+1, sum+v, min(low, v), max(high, v)
		}
	}
	switch {
	case name == "DATAPOINT_COUNT":
		return count
	case count == 0:
		return math.NaN()
	case name == "SUM":
		return sum
	case name == "MIN":
		return low
	case name == "MAX":
		return high
	case name == "AVG":
		return sum / count
	}
	var squares float64
	for _, v := range values {
		deviation := orZero(v - sum/count)
		squares += deviation * deviation
	}
	return math.Sqrt(squares / count)
}

func element(g grid, v value, k int) value {
	if len(v.series) == 0 {
		return single(g.empty(nil))
	}
	return single(v.series[k])
}

func removeEmpty(_ grid, v value) value {
	return array(slices.DeleteFunc(slices.Clone(v.series), func(s Series) bool {
		return reduce("DATAPOINT_COUNT", s.Values) == 0
	}))
}

// position returns argument i as an index from 0 to length, or length if there is no such argument.
func position(args []value, i, length int) int {
	if i >= len(args) {
		return length
	}
	return int(min(max(orZero(args[i].number), 0), float64(length)))
}

func slice(_ grid, args []value) value {
	end := position(args, 2, len(args[0].series))
	return array(args[0].series[position(args, 1, end):end])
}

func sortSeries(_ grid, args []value) value {
	all := args[0].series
	order, ranks := make([]int, len(all)), make([]float64, len(all))
	for k, s := range all {
		if order[k], ranks[k] = k, reduce(args[1].text, s.Values); args[2].text == "ASC" {
			ranks[k] = -ranks[k]
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(ranks[b], ranks[a]) }) // empty series last
	sorted := make([]Series, position(args, 3, len(all)))
	for k := range sorted {
		sorted[k] = all[order[k]]
	}
	return array(sorted)
}
