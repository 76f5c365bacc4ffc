package series

import (
	"slices"
	"strings"

	"eucad/store/cloud"
	"eucad/store/module/series/expr"
)

// AWS's limits.
const (
	maxQueries  = 500
	maxSearches = 100
	maxFound    = 500 // by one search
)

// A Query asks for a statistic of a metric, or for an expression. Alarms store it as JSON.
type Query struct {
	ID         string
	Label      string      `json:",omitempty"`
	Hidden     bool        `json:",omitempty"` // it only feeds expressions
	Period     int         `json:",omitempty"` // in seconds; optional for an expression
	Expression string      `json:",omitempty"`
	Namespace  string      `json:",omitempty"`
	Name       string      `json:",omitempty"`
	Dimensions []Dimension `json:",omitempty"`
	Stat       string      `json:",omitempty"`
	Unit       string      `json:",omitempty"` // "" for any
}

// A Plan is queries that were checked. It is immutable.
type Plan struct {
	queries []Query
	visible []int
	program *expr.Program
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationError", format, args...)
}

// ValidPeriod reports whether AWS allows a period of so many seconds.
func ValidPeriod(seconds int) bool {
	return seconds > 0 && seconds%minute == 0 || slices.Contains([]int{1, 5, 10, 20, 30}, seconds)
}

// Compile checks queries, and reports each mistake as a ValidationError.
func Compile(queries []Query) (_ *Plan, err error) {
	if len(queries) > maxQueries {
		return nil, invalid("A request must not have more than %d queries.", maxQueries)
	}
	p, definitions := &Plan{queries: slices.Clone(queries)}, make([]expr.Definition, len(queries))
	for i, q := range queries {
		if err := q.check(); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(definitions[:i], func(d expr.Definition) bool { return d.ID == q.ID }) {
			return nil, invalid("The ID '%s' is not unique.", q.ID)
		}
		if definitions[i] = (expr.Definition{ID: q.ID, Text: q.Expression, Period: int64(q.Period)}); !q.Hidden {
			p.visible = append(p.visible, i)
		}
	}
	if p.program, err = expr.Compile(definitions); err != nil {
		return nil, invalid("%s.", err)
	}
	if len(p.visible) == 0 {
		return nil, invalid("At least one query must return data.")
	}
	for _, i := range p.visible {
		if period := int(p.program.Traits(i).Period); !ValidPeriod(period) {
			return nil, invalidPeriod(queries[i].ID)
		}
	}
	if len(p.program.Searches) > maxSearches {
		return nil, invalid("A request must not have more than %d searches.", maxSearches)
	}
	for _, search := range p.program.Searches {
		if _, err := ParseStatistic(search.Statistic); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func invalidPeriod(id string) error {
	return invalid("The period of '%s' must be 1, 5, 10, 20, 30 or a multiple of 60.", id)
}

func (q *Query) check() error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
	switch {
	case q.ID < "a" || strings.Trim(q.ID, allowed) != "":
		return invalid("The ID '%s' does not match the pattern ^[a-z][a-zA-Z0-9_]*$.", cloud.Clip(q.ID))
	case !ValidPeriod(q.Period) && (q.Period != 0 || q.Expression == ""):
		return invalidPeriod(q.ID)
	case q.Expression != "":
		return nil
	case q.Namespace == "" || q.Name == "":
		return invalid("The metric of '%s' needs a namespace and a name.", q.ID)
	}
	_, err := ParseStatistic(q.Stat)
	return err
}

// Period returns that of the first visible query, in seconds.
func (p *Plan) Period() int { return int(p.program.Traits(p.visible[0]).Period) }

// Searches reports whether an expression calls SEARCH.
func (p *Plan) Searches() bool { return len(p.program.Searches) > 0 }

// Terms returns the number of operators, calls and operands in the expressions.
func (p *Plan) Terms() int { return p.program.Terms }

// Single reports whether the plan yields exactly one time series.
func (p *Plan) Single() bool {
	return len(p.visible) == 1 && p.program.Traits(p.visible[0]).Type == expr.Single
}
