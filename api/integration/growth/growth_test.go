// Package growth tests that a call, page or command costs what it returns.
//
// It fills a small cloud and one that is ten times as large with sets of resources, and sends the same probes to both.
// The sets belong to one account, or each to its own. No SQL statement of a probe may take more than twice the steps in
// the large cloud, and a read may not allocate more than twice the bytes. A longer answer raises both limits.
//
//	testdata/seed        the calls that make one set; see script_test.go
//	testdata/probe       calls that no model describes, or that need more than the values of a set
//	testdata/command     the arguments of the operator's commands; see command_test.go
//	testdata/exceptions  probes and statements that may grow, and why
//
// To see the findings of some probes:
//
//	EUCAD_TIER=long go test ./api/integration/growth -run /one_account -probes 'ec2:DescribeVolumes|^page'
package growth

import (
	"flag"
	"log/slog"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"eucad/scripts/tier"
)

var (
	only = flag.String("probes", "", "send only the probes whose names match this regular expression")
	sets = flag.Int("sets", 0, "the number of sets in the small cloud")
)

// A probe is one call, page or command. Its name is the same in every cloud, and so has no generated ID.
type probe struct {
	name string
	send func() answer
}

// An answer has the length of a response, and the code of its error, if any.
type answer struct {
	bytes int
	code  string
}

// readers list the probes that change nothing.
var readers = []func(*site) []probe{
	(*site).readActions,
	(*site).readCommands,
	(*site).readPages,
}

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // thousands of refused calls would hide the findings
	os.Exit(m.Run())
}

func TestGrowth(t *testing.T) {
	tier.Require(t, tier.Long)
	exceptions, tables, walked := readExceptions(t), map[string]bool{}, 0
	for _, shape := range []shape{
		{"one account", tier.Size(7, 7, 55), false}, // 55 fill a page of the console
		{"many accounts", tier.Size(2, 2, 20), true},
	} {
		if *sets > 0 {
			shape.sets = *sets
		}
		t.Run(shape.name, func(t *testing.T) { // not in parallel: the counters are those of the process
			small := walk(t, shape, shape.sets)
			large := walk(t, shape, 10*shape.sets)
			if small == nil || large == nil {
				return
			}
			walked++
			grown(tables, small, large)
			for _, name := range slices.Sorted(maps.Keys(large.costs)) {
				finding := growth(name, small.costs[name], large.costs[name], exceptions)
				if finding != "" && !exceptions.has(name) {
					t.Errorf("%s: %s", name, finding)
				}
			}
			for _, gap := range large.unanswered() {
				if *only == "" && !exceptions.has(gap) {
					t.Errorf("%s: add what it needs to testdata/seed", gap)
				}
			}
			if *only == "" && !shape.manyAccounts && growth("", small.withoutIndex, large.withoutIndex, exceptions) == "" {
				t.Error("the walk does not notice that an index is missing")
			}
			t.Logf("%d probes, of which %d succeeded", len(large.costs), large.successes())
		})
	}
	for _, table := range slices.Sorted(maps.Keys(tables)) {
		if gap := "table " + table + " does not grow"; walked == 2 && !tables[table] && !exceptions.has(gap) {
			t.Errorf("%s: add what it needs to testdata/seed", gap)
		}
	}
}

// A result is what a walk has found in one cloud.
type result struct {
	costs        map[string]cost // by probe
	rows         map[string]int  // by table
	withoutIndex cost
}

func walk(t *testing.T, shape shape, sets int) (found *result) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, shape, sets)
		r := &result{costs: map[string]cost{}, rows: s.countRows()}
		var reads []probe
		for _, list := range readers {
			reads = append(reads, list(s)...)
		}
		reads = slices.DeleteFunc(reads, func(p probe) bool { return !s.wanted.MatchString(p.name) })
		write := func(p probe) answer {
			c := measureWrite(p)
			if old, tried := r.costs[p.name]; s.wanted.MatchString(p.name) && (!tried || old.code != "" && c.code == "") {
				r.costs[p.name] = c
			}
			return c.answer
		}

		// A cache may be filled once. It must then outlast changes, so the reads are measured after a new set.
		for _, p := range reads {
			p.send()
		}
		last := s.addSet(write)
		for _, p := range reads {
			r.costs[p.name] = measureRead(p)
		}
		r.withoutIndex = s.measureWithoutIndex()
		s.writeActions(last, write)
		s.writeCommands(s.sets[1], write)
		found = r
	})
	return found
}

func (r *result) successes() (n int) {
	for _, c := range r.costs {
		if c.code == "" {
			n++
		}
	}
	return n
}
