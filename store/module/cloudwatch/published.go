package cloudwatch

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"sync"

	"eucad/store/cloud"
	"eucad/store/module/series"
)

//go:embed published.txt
var publishedList string

// A namespace has the names of its metrics, and its dimensions as NAME or NAME=VALUE.
type namespace struct{ metrics, dimensions []string }

var published = sync.OnceValue(func() map[string]*namespace {
	all := map[string]*namespace{}
	var n *namespace
	for line := range strings.Lines(publishedList) {
		if words := strings.Fields(line); line[0] == '\t' {
			n.metrics = append(n.metrics, words...)
		} else {
			n = &namespace{dimensions: words[1:]}
			all[words[0]] = n
		}
	}
	return all
})

// CheckPublished refuses a metric that can never have data. Tenants cannot write to the namespaces AWS/, so an alarm
// on one that this cloud does not publish would watch nothing.
func CheckPublished(q series.Query) error {
	const cause = "The alarm would never get data: this cloud does not publish "
	n := published()[q.Namespace]
	switch {
	case !strings.HasPrefix(q.Namespace, "AWS/"):
		return nil
	case n == nil:
		return Invalid(cause+"metrics in %s.", cloud.Clip(q.Namespace))
	case !slices.Contains(n.metrics, q.Name):
		return Invalid(cause+"%s. The metrics of %s are: %s.", cloud.Clip(q.Name), q.Namespace, strings.Join(n.metrics, ", "))
	}
	for _, d := range q.Dimensions {
		if !slices.Contains(n.dimensions, d.Name) && !slices.Contains(n.dimensions, d.Name+"="+d.Value) {
			return Invalid(cause+"%s with %s. The dimensions of %s are: %s.", q.Name, cloud.Clip(d.Name+"="+d.Value),
				q.Namespace, cmp.Or(strings.Join(n.dimensions, ", "), "none"))
		}
	}
	return nil
}

// checkNewMetrics checks the metrics that an alarm did not have before. Its others must not fail every update of its
// stack.
func checkNewMetrics(before, after *Metric) error {
	if after == nil {
		return nil
	}
	for _, q := range after.Queries {
		had := before != nil && slices.ContainsFunc(before.Queries, func(old series.Query) bool {
			return old.Namespace == q.Namespace && old.Name == q.Name && slices.Equal(old.Dimensions, q.Dimensions)
		})
		if err := CheckPublished(q); err != nil && !had {
			return err
		}
	}
	return nil
}
