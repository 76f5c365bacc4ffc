package place_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// A spotNode has 8 CPUs. Its Spot instances are listed by their CPUs, oldest first.
type spotNode struct {
	onDemand, leaving, reserved int
	spot                        []int
}

// spotFleet returns nodes a, b, …, whose Spot instances are a0, a1, …, and which nodes' instances were read.
func spotFleet(nodes ...spotNode) (place.Fleet, *place.Victims, *[]string) {
	var fleet place.Fleet
	var read []string
	victims := map[string][]place.Victim{}
	for i, n := range nodes {
		name := string(rune('a' + i))
		use := cloud.Use{CPUs: n.onDemand + n.leaving, Reserved: cloud.Capacity{CPUs: n.reserved}}
		use.Leaving.Add(n.leaving, 1, 0)
		for k, cpus := range n.spot {
			use.CPUs += cpus
			use.Spot.Add(1, cpus, 0)
			victims[name] = append(victims[name],
				place.Victim{ID: fmt.Sprint(name, k), CPUs: cpus, Launched: time.Unix(int64(k), 0)})
		}
		fleet = append(fleet, place.NewCandidate(&cloud.Node{Name: name, CPUs: 8}, use, 0))
	}
	return fleet, place.NewVictims(func(node string) ([]place.Victim, error) {
		read = append(read, node)
		return victims[node], nil
	}), &read
}

func outcome(c place.Choice, err error) string {
	if err != nil {
		return cloud.FaultCode(err)
	}
	words := append([]string{c.Node}, c.Preempted...)
	if c.Waits {
		words = append(words, "waits")
	}
	if c.Failure != "" {
		words = append(words, "fell back")
	}
	return strings.Join(words, " ")
}

// A proposer names a fixed node and fixed victims.
type proposer struct {
	place.Policy
	node    int
	victims []string
	err     error
}

func (p proposer) Preempt([]place.Candidate, place.Need) (int, []string, error) {
	return p.node, p.victims, p.err
}

// A refuser is a site's policy that places nothing.
type refuser struct{ place.Policy }

func (refuser) Pick([]place.Candidate, place.Need) (int, error) { return 0, place.ErrNowhere }

func TestPreemption(t *testing.T) {
	t.Parallel()
	const refused = "InsufficientInstanceCapacity"
	full := spotNode{spot: []int{2, 2, 2, 2}}
	spread, two := place.DefaultPolicy, place.Need{CPUs: 2}
	for _, c := range []struct {
		name   string
		nodes  []spotNode
		policy place.Policy
		need   place.Need
		want   string
	}{
		{"free capacity first", []spotNode{full, {onDemand: 6}}, spread, two, "b"},
		{"newest victim", []spotNode{full}, spread, two, "a a3 waits"},
		{"fewest victims on a node", []spotNode{{spot: []int{4, 1, 1, 1, 1}}}, spread, place.Need{CPUs: 4}, "a a0 waits"},
		{"node with the fewest", []spotNode{full, {spot: []int{4, 4}}}, spread, place.Need{CPUs: 4}, "b b1 waits"},
		{"leaving instances suffice", []spotNode{full, {leaving: 2, spot: []int{6}}}, spread, two, "b waits"},
		{"on-demand is never preempted", []spotNode{{onDemand: 7, spot: []int{1}}}, spread, two, refused},
		{"Spot does not preempt", []spotNode{full}, spread, place.Need{CPUs: 2, Spot: true}, refused},
		{"Spot borrows idle slots", []spotNode{{reserved: 8}}, spread, place.Need{CPUs: 2, Spot: true}, "a"},
		{"on-demand keeps out of idle slots", []spotNode{{reserved: 7, spot: []int{2}}}, spread, two, refused},
		{"a slot is reclaimed", []spotNode{{}, {onDemand: 6, reserved: 2, spot: []int{2}}}, spread,
			place.Need{CPUs: 2, Slots: map[string]int{"b": 1}}, "b b0 waits"},
		{"a site's refusal holds", []spotNode{full}, refuser{spread}, two, refused},
		{"proposal", []spotNode{full, full}, proposer{spread, 1, []string{"b0"}, nil}, two, "b b0 waits"},
		{"too many victims", []spotNode{full}, proposer{spread, 0, []string{"a0", "a1"}, nil}, two, "a a0 waits"},
		{"too few victims", []spotNode{full}, proposer{spread, 0, []string{"a0", "a0"}, nil}, place.Need{CPUs: 4},
			"a a3 a2 waits fell back"},
		{"victim elsewhere", []spotNode{full, full}, proposer{spread, 0, []string{"b0"}, nil}, two, "a a3 waits fell back"},
		{"no such node", []spotNode{full}, proposer{spread, 7, nil, nil}, two, "a a3 waits fell back"},
		{"undecided", []spotNode{full}, proposer{spread, 0, nil, place.ErrUndecided}, two, "a a3 waits"},
		{"refusal to preempt", []spotNode{full}, proposer{spread, 0, nil, place.ErrNowhere}, two, refused},
	} {
		fleet, victims, _ := spotFleet(c.nodes...)
		c.need.Victims = victims
		if got := outcome((*place.Group)(nil).Place(fleet, c.policy, c.need)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOneLaunchPreemptsEachVictimOnce(t *testing.T) {
	t.Parallel()
	fleet, victims, read := spotFleet(spotNode{onDemand: 2, spot: []int{4, 2}}, spotNode{onDemand: 7, spot: []int{1}})
	var got []string
	for range 4 {
		c, err := (*place.Group)(nil).Place(fleet, place.DefaultPolicy, place.Need{CPUs: 2, Victims: victims})
		if got = append(got, outcome(c, err)); err == nil {
			fleet.Apply(&c)
		}
	}
	if want := []string{"a a1 waits", "a a0 waits", "a waits", "InsufficientInstanceCapacity"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if !slices.Equal(*read, []string{"a"}) {
		t.Errorf("read the instances of %q, want those of the chosen node once", *read)
	}
}
