package series_test

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/series"
	"eucad/store/storetest"
	"eucad/store/traffic"
	"eucad/store/traffic/traffictest"
)

const (
	account = "111111111111"
	day     = 24 * time.Hour
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// A manualClock moves only when a test says so.
type manualClock struct {
	clock.Clock
	passed atomic.Int64
}

func (c *manualClock) Now() time.Time          { return epoch.Add(time.Duration(c.passed.Load())) }
func (c *manualClock) Wall() time.Time         { return c.Now() }
func (c *manualClock) advance(d time.Duration) { c.passed.Add(int64(d)) }

type fixture struct {
	*series.Store
	*manualClock
	t           testing.TB
	db          *traffic.DB
	cloud       *store.DB
	metricHours int64
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, manualClock: &manualClock{Clock: clock.System}}
	var err error
	f.cloud, err = storetest.Open(t, filepath.Join(t.TempDir(), "store.db"), store.WithClock(f.manualClock))
	f.must(err)
	t.Cleanup(func() { f.must(f.cloud.Close()) })
	f.limit(nil)
	f.db = traffictest.Opener(t, f.manualClock, series.Traffic)()
	f.restart()
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// restart forgets what is in memory, as a crash does.
func (f *fixture) restart() {
	f.Store = series.New(f.db, f.cloud, func(_ usage.Event, n int64) { f.metricHours += n })
}

func (f *fixture) limit(quotas map[string]int64) {
	f.must(f.cloud.Write(f.t.Context(), func(tx store.Tx) error {
		return store.Accounts.Put(f.t.Context(), tx,
			cloud.Account{ID: account, Name: "test", Created: epoch, Limits: cloud.Limits{Set: quotas}})
	}))
}

// pass advances the clock, and does what the loops would.
func (f *fixture) pass(d time.Duration) {
	f.t.Helper()
	f.advance(d)
	_, err := f.Save(f.t.Context())
	f.must(err)
	f.must(f.Compact(f.t.Context()))
}

func (f *fixture) exec(statement string, args ...any) {
	f.t.Helper()
	f.must(f.db.Write(f.t.Context(), func(tx traffic.Tx) error { return tx.Exec(statement, args...) }))
}

func (f *fixture) number(query string) (n int64) {
	f.t.Helper()
	f.must(f.db.Read(f.t.Context(), func(rx traffic.Rx) error { return rx.Row(query).Scan(&n) }))
	return n
}

func (f *fixture) put(name string, values ...float64) error {
	var data []series.Datum
	for i, v := range values {
		data = append(data, series.Datum{Key: series.Key{Namespace: "App", Name: name}, Stats: series.Value(v),
			Time: f.Now().Add(time.Duration(i) * time.Minute)})
	}
	return f.Put(f.t.Context(), account, data)
}

// sample is an instance's, which also counts in the aggregate without dimensions.
func sample(id string, at time.Time, load float64) series.Sample {
	return series.Sample{Source: id, Time: at, Measures: []series.Measure{{Name: "load", Stats: series.Value(load)}},
		Resources: []series.Resource{series.NewResource(account, "AWS/EC2", series.Dimension{Name: "InstanceId", Value: id}),
			series.NewResource(account, "AWS/EC2")}}
}

func load(namespace, stat string) series.Query {
	return series.Query{ID: "m", Namespace: namespace, Name: "load", Stat: stat, Period: 60}
}

func (f *fixture) evaluate(from, to time.Time, queries ...series.Query) series.Result {
	f.t.Helper()
	plan, err := series.Compile(queries)
	f.must(err)
	results, err := f.Evaluate(f.t.Context(), account, plan, from, to)
	f.must(err)
	return results[0]
}

// want checks the first query in each minute so far: its value or "-", and "?" if the minute is unknown.
func (f *fixture) want(want string, queries ...series.Query) {
	f.t.Helper()
	r, got := f.evaluate(epoch, f.Now(), queries...), ""
	for at := epoch; at.Before(f.Now()); at = at.Add(time.Minute) {
		if len(r.Points) > 0 && r.Points[0].Time.Equal(at) {
			got, r.Points = got+fmt.Sprint(" ", r.Points[0].Value), r.Points[1:]
		} else {
			got += " -"
		}
		if r.Unknown.Overlap(at, at.Add(time.Minute)) {
			got += "?"
		}
	}
	if got[1:] != want {
		f.t.Errorf("got%s, want %s", got, want)
	}
}
