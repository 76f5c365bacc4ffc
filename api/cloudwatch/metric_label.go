package cloudwatch

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/module/series"
)

// maxLabel is the length from which a label's variables are no longer replaced.
const maxLabel = 2048

// A namer names each of some metrics by what tells it from the others.
type namer struct {
	shared                            []series.Dimension
	namespaces, names, stats, periods bool // whether they differ
}

// newNamer skips nil and expressions.
func newNamer(metrics []*series.Query) (n namer) {
	var first *series.Query
	for _, m := range metrics {
		if m == nil || m.Expression != "" {
			continue
		}
		if first == nil {
			first, n.shared = m, slices.Clone(m.Dimensions)
		}
		n.shared = slices.DeleteFunc(n.shared, func(d series.Dimension) bool { return !slices.Contains(m.Dimensions, d) })
		n.namespaces, n.names = n.namespaces || m.Namespace != first.Namespace, n.names || m.Name != first.Name
		n.stats, n.periods = n.stats || m.Stat != first.Stat, n.periods || m.Period != first.Period
	}
	return n
}

func (n *namer) name(m *series.Query) string {
	var parts []string
	if n.namespaces {
		parts = append(parts, m.Namespace)
	}
	for _, d := range m.Dimensions {
		if !slices.Contains(n.shared, d) {
			parts = append(parts, d.Value)
		}
	}
	if n.names || len(parts) == 0 {
		parts = append(parts, m.Name)
	}
	if n.stats && !n.names {
		parts = append(parts, m.Stat)
	}
	if n.periods && !n.names {
		parts = append(parts, strconv.Itoa(m.Period))
	}
	return strings.Join(parts, " ")
}

// A labeler makes the labels of results, with AWS's dynamic variables such as ${MAX}.
type labeler struct {
	namer
	account, region string
	zone            *time.Location
}

func (l *labeler) label(q *series.Query, r *series.Result) string {
	name, rest := q.ID, q.Label
	if r.Metric != nil {
		name = l.name(r.Metric)
	}
	if r.Metric != nil && q.Expression != "" && !strings.Contains(rest, "${") { // an element of an array
		rest = strings.TrimSpace(rest + " " + cmp.Or(r.Metric.Label, "${LABEL}"))
	}
	if !strings.Contains(rest, "${") {
		return cmp.Or(rest, name)
	}
	var done string
	for variables := l.variables(name, r); len(done) < maxLabel; {
		before, inside, _ := strings.Cut(rest, "${")
		variable, after, found := strings.Cut(inside, "}")
		if !found {
			break
		}
		done, rest = done+before+cmp.Or(variables[variable], "--"), after
	}
	return done + rest
}

func (l *labeler) variables(name string, r *series.Result) map[string]string {
	v := map[string]string{"LABEL": name, "DATAPOINT_COUNT": strconv.Itoa(len(r.Points)),
		"PROP('AccountId')": l.account, "PROP('Region')": l.region, "PROP('Period')": strconv.Itoa(r.Period)}
	if m := r.Metric; m != nil {
		v["PROP('Namespace')"], v["PROP('MetricName')"], v["PROP('Stat')"] = m.Namespace, m.Name, m.Stat
		for _, d := range m.Dimensions {
			v["PROP('Dim."+d.Name+"')"] = d.Value
		}
	}
	if len(r.Points) == 0 {
		return v
	}
	number := func(f float64) string { return strconv.FormatFloat(f, 'g', 6, 64) }
	byValue := func(a, b series.Point) int { return cmp.Compare(a.Value, b.Value) }
	for key, p := range map[string]series.Point{"FIRST": r.Points[0], "LAST": r.Points[len(r.Points)-1],
		"MIN": slices.MinFunc(r.Points, byValue), "MAX": slices.MaxFunc(r.Points, byValue)} {
		v[key], v[key+"_TIME"] = number(p.Value), p.Time.In(l.zone).Format(time.DateTime)
	}
	var sum float64
	for _, p := range r.Points {
		sum += p.Value
	}
	v["SUM"], v["AVG"] = number(sum), number(sum/float64(len(r.Points)))
	return v
}
