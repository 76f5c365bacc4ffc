package series_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"eucad/store/module/series"
)

// compactedSize returns the bytes for each point of a busy instance's day, including the rows' overhead: at full
// resolution, and after each roll-up. Every metric is noisy; a real instance also has constant ones, which cost less.
func compactedSize(t testing.TB) (sizes [3]float64) {
	const minutes = 24 * 60
	f, random := newFixture(t), rand.New(rand.NewPCG(1, 1))
	metrics := []struct {
		name          string
		typical, unit float64
	}{{"CPUUtilization", 20, 1000}, {"NetworkIn", 5e7, 1}, {"NetworkOut", 2e8, 1}, {"NetworkPacketsIn", 9e4, 1},
		{"NetworkPacketsOut", 2e5, 1}, {"EBSReadOps", 600, 1}, {"EBSWriteOps", 3000, 1},
		{"EBSReadBytes", 1e7, 1.0 / 512}, {"EBSWriteBytes", 6e7, 1.0 / 512}}
	for minute := range minutes {
		s := series.Sample{Source: "i-1", Time: f.Now(), Resources: []series.Resource{series.NewResource(account, "AWS/EC2")}}
		for _, m := range metrics {
			v := m.typical * math.Exp(0.5*math.Sin(2*math.Pi*float64(minute)/minutes)+0.3*random.NormFloat64())
			s.Measures = append(s.Measures, series.Measure{Name: m.name, Stats: series.Value(math.Round(v*m.unit) / m.unit)})
		}
		f.must(f.Report(t.Context(), s))
		if f.advance(time.Minute); minute%20 == 0 {
			f.pass(0)
		}
	}
	for i, wait := range []time.Duration{day, 25 * day, 80 * day} {
		f.pass(wait)
		q := series.Query{ID: "m", Namespace: "AWS/EC2", Name: "NetworkIn", Stat: "SampleCount", Period: 86400}
		chunks := f.number(`SELECT COUNT(*) FROM series_chunk`)
		if p := f.evaluate(epoch, f.Now(), q).Points; chunks != 1 || len(p) != 1 || p[0].Value != minutes {
			t.Fatalf("%d chunks hold %v", chunks, p)
		}
		sizes[i] = float64(f.number(`SELECT size FROM series_chunk WHERE object != ''`)) / float64(minutes*len(metrics))
	}
	return sizes
}

func TestCompactedSize(t *testing.T) {
	t.Parallel()
	if s := compactedSize(t); max(s[0], s[1], s[2]) > 4 {
		t.Errorf("a point takes %.2f bytes as it ages, want at most 4", s)
	}
}

func BenchmarkCompactedSize(b *testing.B) {
	var sizes [3]float64
	for b.Loop() {
		sizes = compactedSize(b)
	}
	for i, unit := range []string{"B/point", "B/point-in-5m", "B/point-in-1h"} {
		b.ReportMetric(sizes[i], unit)
	}
}
