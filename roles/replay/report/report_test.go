package report

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/roles/replay"
)

// result has a utilisation that rises from 0 to 80 % in 10 hours.
func result(policy string, rejected int) replay.Result {
	r := replay.Result{Policy: policy, Seconds: 36000, StepSeconds: 9000, Requests: 12345, Rejected: rejected,
		Rejections: map[string]int{"A": 1, "B": 2, "C": 3, policy: 4}}
	for n, u := range []float64{0, 0.2, 0.4, 0.8} {
		r.Series = append(r.Series, replay.Sample{Seconds: float64(n) * 9000, Utilisation: u, Rejected: rejected / 4})
	}
	return r
}

func page(t *testing.T, title string, results ...replay.Result) string {
	t.Helper()
	var b strings.Builder
	if err := Write(&b, title, replay.Summarise(results, []uint64{0})); err != nil {
		t.Fatal(err)
	}
	if bad := regexp.MustCompile(`NaN|Inf|ZgotmplZ|<script|<img|<link|href|src=|url\(`).FindString(b.String()); bad != "" {
		t.Errorf("the page contains %s", bad)
	}
	return b.String()
}

func TestPage(t *testing.T) {
	t.Parallel()
	const markup = `</title><script>"x"`
	odd := result(markup, 4000)
	odd.Stranded, odd.Down = 3, []replay.Down{{ID: markup, Node: markup, Why: markup}}
	odd.MissingSlots, odd.SpotPrice = 2, 0.3
	got := page(t, markup, result("spread", 8), odd)
	for _, want := range []string{
		"<h1>&lt;/title&gt;&lt;script&gt;&#34;x&#34;</h1>", "<dd>12,345</dd>", "<dd>10 hours</dd>",
		"Rejected requests</th><td><b>8</b></td><td>4,000</td>", "and 2 more", "virtual time (hours)",
		`points="99.0 190.0,181.0 145.0,263.0 100.0,345.0 10.0"`,            // utilisation, on an axis up to 80
		`points="58.0 190.0,140.0 145.0,222.0 100.0,304.0 55.0,386.0 10.0"`, // rejections add up
		`y="10.0" dy="4">80<`, `x="386.0" y="208">10<`,
		"Reserved slots missing</th><td><b>0</b></td><td>2</td>", "on-demand)</th><td>-</td><td>30.0</td>",
		"<h3>Waiting time", "<h3>Fragmentation", "<h3>Nodes in use",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	for range 5 {
		if page(t, markup, result("spread", 8), odd) != got {
			t.Fatal("the same results give another page")
		}
	}
}

func TestDegenerateResults(t *testing.T) {
	t.Parallel()
	page(t, "", replay.Result{})
	page(t, "", replay.Result{StepSeconds: 1, Series: make([]replay.Sample, 1)})
	page(t, "", replay.Result{}, result("a", 0))
}

func TestLongSeriesKeepsItsMean(t *testing.T) {
	t.Parallel()
	r := replay.Result{Seconds: replay.MaxSamples, StepSeconds: 1}
	for n := range replay.MaxSamples {
		r.Series = append(r.Series, replay.Sample{Seconds: float64(n), Utilisation: float64(n % 2)})
	}
	p := plots([]replay.Result{r})[0]
	if n := strings.Count(p.Lines[0].Points, " 10.0"); n != maxPoints || p.YTicks[len(p.YTicks)-1].Label != "50" {
		t.Errorf("points %s on the axis %v; want %d at 50", p.Lines[0].Points, p.YTicks, maxPoints)
	}
}

func TestStylesDifferWithoutColour(t *testing.T) {
	t.Parallel()
	var seen []style
	for n := range 36 {
		s := styleOf(n)
		if s.Colour = 0; slices.Contains(seen, s) {
			t.Errorf("style %d repeats an earlier one", n)
		}
		seen = append(seen, s)
	}
}
