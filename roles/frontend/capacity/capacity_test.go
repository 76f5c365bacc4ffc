package capacity

import (
	"testing"
	"time"

	"eucad/api/admin"
)

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// sampled returns the trend of a use that is measured every minute.
func sampled(minutes int, used func(minute int) int64) (t trend, end time.Time) {
	for m := range minutes + 1 {
		end = start.Add(time.Duration(m) * time.Minute)
		t = t.add(sample{end, used(m)})
	}
	return t, end
}

func TestForecast(t *testing.T) {
	for _, tt := range []struct {
		name string
		used func(minute int) int64
		want time.Duration // 0: none
	}{
		{"flat", func(int) int64 { return 5000 }, 0},
		{"shrinking", func(m int) int64 { return int64(5000 - m) }, 0},
		{"steady", func(m int) int64 { return int64(10 * m) }, 100 * time.Minute},
		{"one import", func(m int) int64 { return int64(5000 * (m / 599)) }, 0},
		{"a guest begins to fill it", func(m int) int64 { return int64(100 * max(0, m-594)) }, 10 * time.Minute},
		{"one import beside a slow growth", func(m int) int64 { return int64(m + 5000*(m/599)) }, 1000 * time.Minute},
		{"growth that has ended lately", func(m int) int64 { return int64(10 * min(m, 500)) }, 0},
		{"growth that has ended", func(m int) int64 { return int64(10 * min(m, 200)) }, 0},
	} {
		samples, now := sampled(600, tt.used)
		if got, _ := samples.timeLeft(1000, now); got.Round(time.Second) != tt.want {
			t.Errorf("%s: %s are left, want %s", tt.name, got, tt.want)
		}
		if span := now.Sub(samples[0].at); span > longWindow {
			t.Errorf("%s: it keeps the samples of %s", tt.name, span)
		}
	}
}

func TestFewSamplesForecastOnlyTheNearFuture(t *testing.T) {
	for _, tt := range []struct {
		minutes int
		free    int64
		want    bool
	}{{5, 400, true}, {5, 600, false}, {600, 100_000, true}} {
		samples, now := sampled(tt.minutes, func(m int) int64 { return int64(m) })
		if left, ok := samples.timeLeft(tt.free, now); ok != tt.want {
			t.Errorf("%+v: %s are left", tt, left)
		}
	}
}

func TestLevelsDoNotFlap(t *testing.T) {
	g := gauge{source: source{title: "a pool"}, size: 100, severity: admin.OK}
	for i, step := range []struct {
		used, reclaimable int64
		want              admin.Severity
	}{
		{79, 0, admin.OK}, {80, 0, admin.Warning}, {78, 0, admin.Warning}, {77, 0, admin.OK}, {79, 0, admin.OK},
		{92, 0, admin.Critical}, {90, 0, admin.Critical}, {89, 0, admin.Warning}, {95, 30, admin.OK},
	} {
		g.used, g.held.Reclaimable = step.used, step.reclaimable
		if g.severity = g.judge(); g.severity != step.want {
			t.Errorf("step %d: %d %% is %s, want %s", i, step.used, g.severity, step.want)
		}
	}
}

func TestPauseDoesNotEndAWarningOfGrowth(t *testing.T) {
	for _, before := range []admin.Severity{admin.OK, admin.Warning} {
		g := gauge{source: source{title: "a pool"}, size: 100_000, used: 58_000, severity: before}
		g.trend, _ = sampled(90, func(m int) int64 { return 55_000 + 50*int64(min(m, 60)) })
		if got := g.judge(); got != before {
			t.Errorf("%s has become %s", before, got)
		}
	}
}

func TestSteadyGrowthWarnsEarly(t *testing.T) {
	for _, tt := range []struct {
		minutes   int
		from      int64
		perMinute int64
		want      admin.Severity
	}{
		{60, 55_000, 50, admin.Warning},
		{10, 55_000, 50, admin.OK}, // too short to tell
		{60, 55_000, 5, admin.OK},  // six days
		{60, 5_000, 100, admin.OK}, // a new cloud fills fast at first
	} {
		g := gauge{source: source{title: "a pool"}, size: 100_000, severity: admin.OK}
		g.trend, _ = sampled(tt.minutes, func(m int) int64 { return tt.from + int64(m)*tt.perMinute })
		g.used = g.trend[len(g.trend)-1].used
		if got := g.judge(); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestForecastFollowsABurst(t *testing.T) {
	var samples trend
	now := start
	for second := 0; second <= 600; second += 5 {
		now = start.Add(time.Duration(second) * time.Second)
		samples = samples.add(sample{now, int64(second/100 + 100*max(0, second-560))})
	}
	if got, _ := samples.timeLeft(2000, now); got.Round(time.Second) != 20*time.Second {
		t.Errorf("%s are left, want 20s", got)
	}
}
