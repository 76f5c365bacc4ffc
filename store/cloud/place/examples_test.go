package place

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
)

// example loads a policy of the manual, which must not fail in the test.
func example(t *testing.T, name string) *Script {
	t.Helper()
	t.Parallel()
	s, err := Load("../../../docs/examples/policies/"+name, Deterministic())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { expectFailure(t, s, "", "") })
	return s
}

func TestExamplePack(t *testing.T) {
	s := example(t, "pack.star")
	c := newTestCloud([]Guest{{CPUs: 1}}, []Guest{{CPUs: 4}}, []Guest{spot("x", 6)})
	need := c.need(2)
	if got, _ := c.place(s, need); got != "b" {
		t.Errorf("on-demand went to %s", got)
	}
	need.Spot = true
	if got, _ := c.place(s, need); got != "c" {
		t.Errorf("Spot went to %s", got)
	}
}

func TestExampleFairShare(t *testing.T) {
	s := example(t, "fair-share.star")
	for _, tt := range []struct {
		name    string
		need    Need
		refused bool
	}{
		{"alice", Need{CPUs: 2, Time: monday}, false},
		{"alice", Need{CPUs: 4, Time: monday}, true},
		{"admin", Need{CPUs: 4, Time: monday}, false},
		{"alice", Need{CPUs: 4, Time: monday, Spot: true}, false},
		{"alice", Need{CPUs: 4, Time: monday.Add(9 * time.Hour)}, false},
		{"alice", Need{CPUs: 4, Time: monday.Add(-24 * time.Hour)}, false},
	} {
		if _, err := Admit(s, tt.need, Account{Name: tt.name, CPUs: 14}); (err != nil) != tt.refused {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestExamplePreemptLargestUser(t *testing.T) {
	s := example(t, "preempt-largest-user.star")
	c := newTestCloud([]Guest{spot("big", 2), spot("big", 2), spot("big", 2), spot("small", 2)})
	if got, _ := c.place(s, c.need(4)); got != "a 3 2" {
		t.Errorf("placed %q", got)
	}
}

func TestExampleSurgePrice(t *testing.T) {
	s := example(t, "surge-price.star")
	for cpus, want := range map[int]float64{0: 0.1, 4: 0.1, 6: 0.6, 8: 1} {
		load := newTestCloud([]Guest{{CPUs: cpus}}).Load("z", monday)
		if got := SpotPrice(s, "z", cloud.Type{}, load); got.Fraction != want {
			t.Errorf("with %d of 8 CPUs in use: %+v, want %v", cpus, got, want)
		}
	}
}

func TestExampleConsolidate(t *testing.T) {
	s := example(t, "consolidate.star")
	guest := func(cpus int) Guest { return Guest{CPUs: cpus, Movable: true} }
	for want, nodes := range map[string][][]Guest{
		"4a 3b ": {{guest(6)}, {guest(5)}, {guest(1), guest(2)}},
		"2a ":    {{guest(3)}, {guest(2)}, {guest(1), {CPUs: 1}}, nil},
		"":       {{guest(6)}, {guest(2), guest(2)}},
	} {
		c := newTestCloud(nodes...)
		moves, _ := Consolidate(s, c.Fleet, c.guests, monday)
		got := ""
		for _, m := range moves {
			got += strings.TrimLeft(m.Instance, "i-0") + m.To + " "
		}
		if got != want {
			t.Errorf("moves = %q, want %q", got, want)
		}
	}

	// It stays within the step limit on a large cloud, in which most nodes are full.
	large := fleet(1000)
	for i := range large {
		large[i].Use.MemoryMiB = map[bool]int{true: 512, false: large[i].Node.MemoryMiB}[i%100 == 0]
	}
	moves, _ := Consolidate(s, large, func(node string) ([]Guest, error) {
		return []Guest{{ID: fmt.Sprintf("i-%017s", node[1:]), CPUs: 1, MemoryMiB: 512, Movable: true}}, nil
	}, monday)
	if len(moves) != 8 {
		t.Errorf("on 1,000 nodes: %v", moves)
	}
}

func TestExampleRandom(t *testing.T) {
	s := example(t, "random.star")
	c := newTestCloud(nil, []Guest{{CPUs: 8}}, []Guest{{CPUs: 4}})
	choices := func(s *Script) (all string) {
		for range 400 {
			node, _ := c.place(s, c.need(1))
			all += node
		}
		return all
	}
	got := choices(s)
	if a := strings.Count(got, "a"); a < 170 || a > 230 || a+strings.Count(got, "c") != 400 {
		t.Errorf("the choices are not uniform among a and c: %s", got)
	}
	if choices(fork(t, s, 1)) != got || choices(fork(t, s, 2)) == got {
		t.Error("the choices do not follow the seed")
	}
}

func TestExampleLifetime(t *testing.T) {
	s := example(t, "lifetime.star")
	c := newTestCloud(nil, []Guest{{CPUs: 4, Tags: tagged(LifetimeTag, "2h")}}, // each has run for about an hour
		[]Guest{{CPUs: 2, Tags: tagged(LifetimeTag, "9h")}}, []Guest{{CPUs: 1}})
	for hint, want := range map[string]string{"30m": "b", "90m": "c", "12h": "d", "": "d"} {
		need := c.need(1)
		need.Tags = tagged(LifetimeTag, hint)
		if got, _ := c.place(s, need); got != want {
			t.Errorf("a hint of %q went to %s, want %s", hint, got, want)
		}
	}
}
