package series_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"eucad/store/module/series"
)

type observation struct {
	namespace string
	at        time.Time
	value     float64
}

// naive computes a statistic from the observations themselves, and returns the relative error that is allowed.
func naive(stat string, values []float64) (result, tolerance float64) {
	slices.Sort(values)
	var sum, trimmed float64
	n := float64(len(values))
	for i, v := range values {
		sum, trimmed = sum+v, trimmed+v*min(max(0.8*n-float64(i), 0), 1)
	}
	switch stat {
	case "p90":
		return values[(len(values)*9+9)/10-1], 0.005
	case "tm80":
		return trimmed / (0.8 * n), 0.005
	}
	return map[string]float64{"SampleCount": n, "Sum": sum, "Average": sum / n, "Minimum": values[0],
		"Maximum": values[len(values)-1]}[stat], 1e-12
}

// A model keeps every observation.
type model struct {
	*fixture
	*rand.Rand
	all      []observation
	samples  []series.Sample
	compared int
}

func (m *model) putSome() {
	var data []series.Datum
	late := []time.Duration{time.Minute, time.Hour, 14 * day}[m.IntN(3)]
	for range 1 + m.IntN(400) {
		o := observation{"App", m.Now().Add(-time.Duration(m.Int64N(int64(late)))), math.Exp(2 * m.NormFloat64())}
		d := series.Datum{Key: series.Key{Namespace: "App", Name: "load"}, Time: o.at, HighResolution: m.IntN(2) == 0}
		if !d.HighResolution {
			o.at, o.value = o.at.Truncate(time.Minute), math.Round(o.value*100)/100
		}
		count := 1 + m.IntN(2)
		d.Stats.Observe(o.value, float64(count))
		data, m.all = append(data, d), append(m.all, slices.Repeat([]observation{o}, count)...)
	}
	m.must(m.Put(m.t.Context(), account, data))
}

func (m *model) reportSome() {
	for range 1 + m.IntN(300) {
		o := observation{"AWS/EC2", m.Now().Add(-time.Duration(m.IntN(40)) * time.Minute).Truncate(time.Minute), m.Float64()}
		s := sample(fmt.Sprint("i-", m.IntN(6)), o.at, o.value)
		same := func(old series.Sample) bool { return old.Source == s.Source && old.Time.Equal(s.Time) }
		if !slices.ContainsFunc(m.samples, same) {
			m.all, m.samples = append(m.all, o), append(m.samples, s)
		}
		m.must(m.Report(m.t.Context(), s))
	}
}

func (m *model) compare() {
	stats := []string{"SampleCount", "Sum", "Average", "Minimum", "Maximum", "p90", "tm80"}
	q, i := load([]string{"App", "AWS/EC2"}[m.IntN(2)], stats[m.IntN(len(stats))]), m.IntN(6)
	period := []time.Duration{time.Second, 30 * time.Second, 2 * time.Minute, 5 * time.Minute, time.Hour, day}[i]
	kept := []time.Duration{3 * time.Hour, 3 * time.Hour, 15 * day, 63 * day, 455 * day, 455 * day}[i]
	from := m.Now().Add(-time.Duration(m.Int64N(int64(2 * kept)))).Truncate(time.Hour)
	want := map[time.Time][]float64{}
	for _, o := range m.all {
		start := from.Add(o.at.Sub(from).Truncate(period))
		if o.namespace == q.Namespace && !o.at.Before(from) && m.Now().Sub(start) <= kept {
			want[start] = append(want[start], o.value)
		}
	}
	q.Period = int(period.Seconds())
	got := m.evaluate(from, m.Now().Add(time.Hour), q).Points
	if m.compared += len(got); len(got) != len(want) {
		m.t.Fatalf("%+v from %v at %v: %d points, want %d", q, from, m.Now(), len(got), len(want))
	}
	for _, p := range got {
		if v, tolerance := naive(q.Stat, want[p.Time]); math.Abs(p.Value-v) > v*tolerance {
			m.t.Fatalf("%+v at %v = %v, want %v", q, p.Time, p.Value, v)
		}
	}
}

// Late points, resends, crashes and years of compaction must not change any answer.
func TestModel(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			m := &model{fixture: newFixture(t), Rand: rand.New(rand.NewPCG(seed, 0))}
			for range 250 {
				switch m.IntN(9) {
				case 0, 1:
					m.putSome()
				case 2, 3:
					m.reportSome()
				case 4:
					m.restart()
					m.must(m.Report(t.Context(), m.samples...))
				case 5:
					m.must(m.Stop(t.Context()))
					m.restart()
				case 6, 7:
					m.pass(time.Duration(m.IntN(400)) * time.Second)
				case 8:
					m.pass(time.Duration(1+m.IntN([]int{10, 300, 2000}[seed])) * time.Hour)
				}
				m.compare()
			}
			if m.compared < 1000 {
				t.Errorf("only %d points were compared", m.compared)
			}
			m.pass(490 * day)
			if n := m.number(`SELECT COUNT(*) FROM series_set`); n != 0 {
				t.Errorf("%d sets outlive their retention", n)
			}
		})
	}
}
