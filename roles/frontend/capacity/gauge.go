package capacity

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/share"
	"eucad/store/base/size"
)

// A level that has been reached lasts until the use is margin below it, so that it does not come and go.
const (
	warningPercent  = 80
	criticalPercent = 92 // the largest account's writes pause at 95; see package share
	margin          = 2

	// A steady growth causes a warning this long before the end, once so much is used.
	warningTime    = 24 * time.Hour
	growingPercent = 50
)

// slowAnswer is how long a measurement may take before the previous one no longer counts as current.
const slowAnswer = 400 * time.Millisecond

// A source is something that can run out.
type source struct {
	kind, name string // see admin.Capacity

	// measure returns a size of 0 if there is no known limit.
	measure func(context.Context) (used, size int64, err error)
	costly  bool // it is measured seldom, and never for a request

	// A source without a title causes no finding, because nothing stalls or because another source reports its disk.
	title, effect, fix string
	holders            func(context.Context) (share.Holders, error) // nil if accounts do not hold it
}

func (s *source) key() string { return "capacity " + s.kind + " " + s.name }

// A gauge is what is known of a source. Monitor.mu guards it.
type gauge struct {
	source
	used, size      int64
	err             error // of the last measurement
	begun, measured time.Time
	due             time.Time     // of the next one in the background
	running         chan struct{} // closed when the current one ends; nil if there is none
	trend           trend

	severity admin.Severity
	held     share.Holders
	account  string    // the name of held.Largest
	countErr error     // why held is empty
	countDue time.Time // when held is out of date
}

// manyAddresses is the number of addresses in use from which counting them is costly.
const manyAddresses = 2000

func (g *gauge) isCostly() bool {
	return g.costly || g.kind == admin.KindAddresses && g.used > manyAddresses
}

// interval returns the time until the next measurement in the background, given how long the last one took.
func (g *gauge) interval(took time.Duration) time.Duration {
	switch {
	case g.err != nil:
		return maxInterval
	case g.isCostly(), !admin.Capacity{Kind: g.kind}.IsStorage():
		return max(costlyInterval, restFactor*took)
	case g.title == "", g.kind == admin.KindDatabase:
		return maxInterval
	}
	return max(minInterval, recycle.NextMeasurement(g.size-g.used)) // guests can fill a disk that fast
}

// judge returns the severity of the last measurement. What the Recycle Bin would free by itself does not count.
func (g *gauge) judge() admin.Severity {
	if g.title == "" || g.size == 0 {
		return admin.OK
	}
	used := max(0, g.used-g.held.Reclaimable)
	reached := func(s admin.Severity, percent int64) bool {
		if g.severity.AtLeast(s) {
			percent -= margin
		}
		return used*100 >= g.size*percent
	}
	soon, warned := warningTime, g.severity.AtLeast(admin.Warning)
	if warned {
		soon *= 2
	}
	left, growing := g.trend.steadyTimeLeft(g.size-used, warned)
	switch {
	case reached(admin.Critical, criticalPercent):
		return admin.Critical
	case reached(admin.Warning, warningPercent), growing && left < soon && reached(admin.Warning, growingPercent):
		return admin.Warning
	}
	return admin.OK
}

func (g *gauge) isUndecided() bool {
	mayGrow := g.size > 0 && g.used*100 >= g.size*(growingPercent-margin)
	return g.err != nil || g.measured.IsZero() || mayGrow && !g.trend.isSteady()
}

// capacity describes g at the monotonic time now, which is wall on the cloud's clock.
func (g *gauge) capacity(now, wall time.Time) admin.Capacity {
	c := admin.Capacity{Kind: g.kind, Name: g.name, Used: g.used, Size: g.size, Severity: g.severity}
	left, growing := g.trend.timeLeft(g.size-g.used, now)
	pending := g.running != nil && g.measured.Before(g.begun) && now.Sub(g.begun) > slowAnswer
	switch {
	case g.err != nil:
		c.Used, c.Size, c.Unknown = 0, 0, g.err.Error()
	case g.measured.IsZero(), pending && !g.isCostly():
		c.Used, c.Size, c.Unknown = 0, 0, "no answer yet"
	case growing:
		c.FullAt = wall.Add(left).Truncate(time.Second)
	}
	return c
}

func (g *gauge) finding(now time.Time) admin.Finding {
	c := admin.Capacity{Kind: g.kind, Used: g.used, Size: g.size}
	what := fmt.Sprintf("%s is %d %% full (%s)", g.title, c.Percent(), c.Amount())
	if g.held.SharesState {
		what += ", with the front end's own data"
	}
	if left, ok := g.trend.timeLeft(g.size-g.used, now); ok {
		what += ", and will be full in about " + admin.Roughly(left)
	}
	fix := g.fix
	if at := g.held.Location; at != "" && !strings.Contains(g.title, at) { // the store lacks that of a zone's only pool
		fix += "; the pool is " + at
	}
	if g.countErr != nil && !errors.Is(g.countErr, errors.ErrUnsupported) { // simulated volumes have no data
		what += "; who holds the space is unknown (" + g.countErr.Error() + ")"
	}
	if g.account != "" {
		what += fmt.Sprintf("; the account %s holds the most, %s", g.account, size.Text(g.held.LargestBytes))
		fix = "have " + g.account + " delete data, or " + fix
	}
	f := admin.NewFinding(g.severity, g.key(), what+"; when it is full, "+g.effect, fix)
	f.Settled = true
	return f
}
