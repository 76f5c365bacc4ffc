package cloudwatch

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"eucad/store/module/series"
)

var (
	noon       = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	treatments = []string{"missing", "ignore", "breaching", "notBreaching"}
)

func compile(t *testing.T, m Metric, stat string) *Condition {
	t.Helper()
	m.Queries = []series.Query{{ID: "m1", Namespace: "app", Name: "load", Stat: stat, Period: 60}}
	c, err := m.Compile()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// evaluate takes one character for each minute: X is 9, 0 is 1 and - is nothing. x, o and ? are the same in a gap.
func evaluate(c *Condition, minutes string) Verdict {
	var data series.Result
	for i, r := range minutes {
		at := noon.Add(time.Duration(i-len(minutes)) * time.Minute)
		if value, ok := map[rune]float64{'X': 9, 'x': 9, '0': 1, 'o': 1}[r]; ok {
			data.Points = append(data.Points, series.Point{Time: at, Value: value, Count: 100})
		}
		if strings.ContainsRune("xo?", r) {
			data.Unknown = append(data.Unknown, series.Gap{From: at, To: at.Add(time.Minute)})
		}
	}
	return c.Evaluate(data, noon)
}

func TestEvaluate(t *testing.T) {
	states := map[byte]State{'A': InAlarm, 'O': OK, 'I': InsufficientData}
	for _, tt := range []struct {
		outOf3        int
		minutes, want string // one state for each treatment; a dot keeps the state
	}{
		// The examples in CloudWatch's user guide.
		{3, "0-X-X", "OOOO"}, {3, "0----", "OOOO"}, {3, "-----", "I.AO"}, {3, "0XX-X", "AAAA"}, {3, "--X--", "A.AO"},
		{2, "0-X-X", "AAAA"}, {2, "00X0X", "AAAA"}, {2, "0-X--", "OOAO"}, {2, "----0", "OOAO"}, {2, "---X-", "A.AO"},
		{3, "----X", "..AO"}, {3, "---X-", "..AO"},
		// Gaps.
		{3, "?????", "...."}, {3, "?----", "...O"}, {3, "0XX?X", "...."}, {3, "??XXX", "AAAA"}, {3, "XX??0", "OOOO"},
		{2, "00X?X", "AAAA"}, {1, "0000x", "AAAA"}, {3, "XXXXo", "...."},
	} {
		for i, treatment := range treatments {
			m := Metric{Periods: 3, Datapoints: tt.outOf3, Comparison: Above, Threshold: 5, Missing: treatment}
			if got := evaluate(compile(t, m, "Sum"), tt.minutes).State; got != states[tt.want[i]] {
				t.Errorf("%d of 3 in %s as %s = %q, want %q", tt.outOf3, tt.minutes, treatment, got, states[tt.want[i]])
			}
		}
	}
}

func TestGapNeverChangesTheVerdict(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		n := 1 + random.IntN(5)
		c := compile(t, Metric{Periods: n, Datapoints: 1 + random.IntN(n), Threshold: 5,
			Comparison: []string{Above, Below}[random.IntN(2)], Missing: treatments[random.IntN(4)]}, "Sum")
		var truth, seen []byte
		for range n + lookBack {
			ways := []string{"XXXXxo?", "0000o?", "--?"}[random.IntN(3)]
			truth, seen = append(truth, ways[0]), append(seen, ways[random.IntN(len(ways))])
		}
		if got, want := evaluate(c, string(seen)).State, evaluate(c, string(truth)).State; got != "" && got != want {
			t.Fatalf("%+v: %s gives %s, but the complete data %s gives %q", c.Metric, seen, got, truth, want)
		}
	}
}

func TestComparisonsAtTheThreshold(t *testing.T) {
	for comparison, want := range map[string]State{Above: OK, AtLeast: InAlarm, Below: OK, AtMost: InAlarm} {
		c := compile(t, Metric{Periods: 1, Comparison: comparison, Threshold: 9}, "Sum")
		if got := evaluate(c, "X"); got.State != want {
			t.Errorf("%s = %s, want %s", comparison, got.State, want)
		}
	}
}

func TestLowSampleCount(t *testing.T) {
	for stat, want := range map[string]State{"p90": InAlarm, "p91": "", "p10": InAlarm, "p9": ""} {
		c := compile(t, Metric{Periods: 1, Comparison: Above, LowSamples: "ignore"}, stat)
		if got := evaluate(c, "X").State; got != want {
			t.Errorf("%s of 100 samples = %q, want %q", stat, got, want)
		}
	}
}

func TestReason(t *testing.T) {
	for _, tt := range []struct {
		m             Metric
		minutes, want string
	}{
		{Metric{Periods: 2}, "", "Insufficient Data: 2 datapoints were unknown."},
		{Metric{Periods: 1}, "0X",
			"Threshold Crossed: 1 datapoint [9.0 (04/03/26 11:59:00)] was greater than the threshold (5.5)."},
		{Metric{Periods: 2, Missing: "breaching"}, "", "Threshold Crossed: no datapoints were received for 2 periods " +
			"and 2 missing datapoints were treated as [Breaching]."},
		{Metric{Periods: 2, Datapoints: 2}, "0X", "Threshold Crossed: 1 out of the last 2 datapoints [1.0 (04/03/26 " +
			"11:58:00)] was not greater than the threshold (5.5) (minimum 1 datapoint for ALARM -> OK transition)."},
	} {
		tt.m.Comparison, tt.m.Threshold = Above, 5.5
		c := compile(t, tt.m, "Sum")
		if got := c.Status(evaluate(c, tt.minutes), noon).Reason; got != tt.want {
			t.Errorf("reason = %s\nwant %s", got, tt.want)
		}
	}
}
