package replay

import (
	"math"
	"testing"
	"time"

	"eucad/roles/replay/trace"
)

func TestCriticalT(t *testing.T) {
	t.Parallel()
	for df, want := range map[int]float64{
		1: 12.7062, 2: 4.3027, 3: 3.1824, 4: 2.7764, 5: 2.5706, 9: 2.2622, 29: 2.0452, 100: 1.9840, 999: 1.9623,
	} {
		if got := criticalT(df); math.Abs(got-want) > 5e-5 {
			t.Errorf("%d degrees of freedom: %.5f, want %v", df, got, want)
		}
	}
}

// The figures are Student's sleep data, whose paired difference is known to be from 0.7001 to 2.4599.
func TestSummary(t *testing.T) {
	t.Parallel()
	var results []Result
	for _, v := range []float64{
		0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0, 2,
		1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4,
	} {
		results = append(results, Result{NodeHours: v, Utilisation: 0.1 * float64(1+len(results)/10)})
	}
	results[0].SpotPrice, results[0].Rejections = 0.3, map[string]int{"Rare": 5}
	s := Summarise(results, make([]uint64, 10))
	means, differences := s.Policies[0].Means, s.Policies[1].Differences
	for want, e := range map[[2]float64]Estimate{
		{-0.5298, 2.0298}: means["node_hours"], {0.7001, 2.4599}: differences["node_hours"],
	} {
		low, high := e.Mean-*e.HalfWidth, e.Mean+*e.HalfWidth
		if math.Abs(low-want[0]) > 5e-5 || math.Abs(high-want[1]) > 5e-5 || e.ExcludesZero() != (want[0] > 0) {
			t.Errorf("interval from %v to %v, want %v", low, high, want)
		}
	}
	if e := differences["utilisation"]; e != (Estimate{N: 10, Mean: 0.1}) || e.ExcludesZero() {
		t.Errorf("a constant difference: %+v", e)
	}
	if price, rare := means["spot_price"], means["rejections.Rare"]; price.Mean != 0.3 || rare.Mean != 0.5 {
		t.Errorf("figures of one run only: price %+v, rejections %+v", price, rare)
	}
}

func TestWarmUp(t *testing.T) {
	t.Parallel()
	const h = time.Hour
	r, _ := replay(t, list{
		{ID: "preempted early", CPUs: 4, Lifetime: trace.Forever, Spot: true},
		{ID: "waits, and runs from 1h to 3h", CPUs: 2, Arrival: h / 2, Lifetime: 2 * h},
		{ID: "rejected after retries", CPUs: 4, Arrival: 2*h - time.Minute},
		{ID: "counts", CPUs: 1, Arrival: 2 * h, Lifetime: 2 * h},
		{ID: "rejected", CPUs: 4, Arrival: 3 * h},
	}, Options{Nodes: hosts(1, 4), WarmUp: 2 * h, SpotNotice: h / 2, RetryFor: 5 * time.Minute})
	got := r.figures(nil)
	for name, want := range map[string]float64{
		"seconds": 7200, "requests": 2, "spot_requests": 0, "rejected": 1, "preempted": 0, "vcpu_hours": 4,
		"node_hours": 2, "utilisation": 0.5, "peak_vcpus": 3, "wait_seconds.max": 0, "spot_price": 0,
	} {
		if got[name] != want {
			t.Errorf("%s = %v, want %v", name, got[name], want)
		}
	}
}
