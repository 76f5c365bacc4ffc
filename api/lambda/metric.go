package lambda

import (
	"strings"
	"time"

	"eucad/api/lambda/worker"
	"eucad/store/cloud/usage"
	"eucad/store/module/series"
)

// record adds to a metric of the function, of the version or alias that was called, and of the account.
func (s *server) record(called *snapshot, name, unit string, value float64) {
	_, resource, _ := strings.Cut(called.invokedARN, ":function:")
	all := []series.Dimension{{Name: "FunctionName", Value: called.Name}, {Name: "Resource", Value: resource}}
	for n := range len(all) + 1 {
		s.Series.Record(series.Key{Account: called.AccountID, Namespace: "AWS/Lambda", Name: name, Dimensions: all[:n]},
			unit, s.DB.Now(), series.Value(value))
	}
}

// count records the metrics and the usage of a call that has run.
func (s *server) count(called *snapshot, r *worker.Result, billed time.Duration) {
	failed := 0.0
	if r.Failed {
		failed = 1
	}
	s.record(called, "Invocations", "Count", 1)
	s.record(called, "Errors", "Count", failed)
	s.record(called, "Duration", "Milliseconds", milliseconds(r.Duration))
	takes := func(what string) usage.Event {
		return usage.Event{Op: usage.Takes, Account: called.AccountID, Kind: usage.Kind{What: what}}
	}
	s.Count(takes(usage.LambdaRequests), 1)
	s.Count(takes(usage.LambdaDuration), called.MemoryMiB*billed.Milliseconds())
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
