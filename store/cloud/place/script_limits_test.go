package place

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestLimitsHoldWithinOneStep(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]string{
		"free = [0] * (1 << 28)": "too much memory",
		"max(range(1 << 27))":    "too much work",
	} {
		for _, options := range [][]Option{nil, {Deterministic()}} {
			s, err := Load(script(t, "def place(need, nodes):\n    "+statement), options...)
			if err != nil {
				t.Fatal(err)
			}
			c := newTestCloud(nil)
			got, failed := c.place(s, c.need(1))
			if expectFailure(t, s, failed, "line 2: "+want); got != "a" {
				t.Errorf("%s: placed on %s", statement, got)
			}
			for range 20 {
				got, failed = c.place(s, c.need(1))
			}
			if got != "a" || !strings.Contains(failed, "suspended") || !strings.Contains(failed, want) {
				t.Errorf("%s: after 20 calls, placed on %s (%s)", statement, got, failed)
			}
			_, err = Load(script(t, statement+"\n"+mostFreeDisk), options...)
			if !strings.Contains(fmt.Sprint(err), "site.star: line 1: "+want) {
				t.Errorf("%s at the top level: %v", statement, err)
			}
		}
	}
}

func TestQuadraticPolicyFitsTheLimits(t *testing.T) {
	t.Parallel()
	s := load(t, `
def place(need, nodes):
    seen = []
    for n in sorted(nodes, key = lambda n: (n.spot.cpus, -n.free_disk_gib, "%s/%s" % (n.zone, n.name))):
        if n.name not in seen:
            seen = seen + [n.name]
    return max(seen)
`)
	if c, err := fleet(2000).Place(s, need); err != nil || c.Node != "n1999" {
		t.Errorf("placed on %s (%s), %v", c.Node, c.Failure, err)
	}
}

// One request can launch 1,000 instances, and holds the store's writer meanwhile.
func TestManyCallsShareOneAllowance(t *testing.T) {
	t.Parallel()
	const limit = time.Hour // of the script's clock, which only the test advances
	for _, tt := range []struct {
		took, pause time.Duration
		all         bool
	}{
		{limit / 5, 0, false}, {limit / 200, 0, false}, {limit / 500, 0, true}, {limit / 5, limit / 5, true},
	} {
		s, err := Load(script(t, "def place(need, nodes):\n    nodes[0].guests\n    return 'a'"))
		if err != nil {
			t.Fatal(err)
		}
		now, used := monday, time.Duration(0)
		s.time, s.now = limit, func() time.Time { return now }
		c := newTestCloud(nil)
		need := c.need(1)
		need.Guests = func(string) ([]Guest, error) {
			now, used = now.Add(tt.took), used+tt.took
			return nil, nil
		}
		for range 1000 {
			c.place(s, need)
			now = now.Add(tt.pause)
		}
		if tt.all != (s.Failures() == 0) || !tt.all && used > 4*limit {
			t.Errorf("%+v: %d failures after %s", tt, s.Failures(), used)
		}
	}
}

func TestFunctionThatNothingCallsIsReported(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"def Admit(need, account):\n    return 'no'":                "site.star:8: nothing calls Admit",
		"admitt = lambda need, account: 'no'":                       "site.star:8: nothing calls admitt",
		"    def admit(need, account):\n        return 'no'":        "site.star:8: nothing calls admit",
		"def refuse(need, account):\n    return 'no'\nadmit=refuse": "[]",
	} {
		if got := fmt.Sprint(load(t, mostFreeDisk+source).Problems()); !strings.Contains(got, want) {
			t.Errorf("%s: problems = %s, want %s", source, got, want)
		}
	}
}
