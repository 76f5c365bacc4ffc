package series

import (
	"math"
	"testing"
)

func TestStatistics(t *testing.T) {
	var s Stats
	for v := range 100 {
		s.Merge(Value(float64(100 - v)))
	}
	for name, want := range map[string]float64{
		"SampleCount": 100, "Sum": 5050, "Average": 50.5, "Minimum": 1, "Maximum": 100,
		"p0": 1, "p7": 7, "p50": 50, "p99.9": 100, "p100": 100, "IQM": 50.5, "tm90": 45.5, "TM(10%:)": 55.5,
		"TM(10:20)": 15.5, "tc90.5": 90.5, "TC(:0.5)": 0, "ts10": 55, "TS(98:)": 199, "wm98": 50.47,
		"WM(2%:100%)": 50.51, "WM(:2)": 1.99, "PR(:30)": 30, "PR(30:35)": 5,
	} {
		st, err := ParseStatistic(name)
		if got, ok := st.Of(&s); err != nil || !ok || math.Abs(got-want) > 1e-9 {
			t.Errorf("%s = %v, %v, want %v", name, got, err, want)
		}
	}
	for _, name := range []string{"", "sum", "p", "p101", "p-1", "p1.2.3", "pr5", "P(1:2)", "TM(:)", "TM(5)", "TM(1%:2)",
		"TM(2:1)", "TM(1:2", "TM(:101%)", "PR(1%:2%)", "TM(1:Inf)"} {
		if _, err := ParseStatistic(name); err == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}

func TestPercentilesNeedRawValues(t *testing.T) {
	for _, tt := range []struct {
		other Stats
		want  bool
	}{
		{Stats{Count: 3, Sum: 6, Min: 2, Max: 2}, true}, {Stats{Count: 3, Sum: 6, Min: 1, Max: 3}, false}, {Value(-1), false},
	} {
		s := Value(2)
		s.Merge(tt.other)
		s.Observe(5, 1)
		if _, got := (Statistic{kind: "P", high: 50}).Of(&s); got != tt.want {
			t.Errorf("after %v there are percentiles: %t", tt.other, got)
		}
	}
}

func TestHistogramIsLimited(t *testing.T) {
	var s Stats
	for v := 1e-100; v < 1e100; v *= 1.03 {
		if s.Observe(v, 1); len(s.bins) > maxBins || math.Abs((bin{index: binIndex(v)}).value()/v-1) > 0.005 {
			t.Fatalf("%g is in the bin %g of %d", v, (bin{index: binIndex(v)}).value(), len(s.bins))
		}
	}
	if median := s.percentile(50); median < 0.5 || median > 2 {
		t.Errorf("median = %g, want about 1", median)
	}
}
