package place

import (
	"fmt"
	"strings"
	"testing"

	"eucad/store/cloud"
)

// TestGroups places instance after instance of a group, until there is no place.
func TestGroups(t *testing.T) {
	for _, tt := range []struct {
		name      string
		group     cloud.PlacementGroup
		partition int
		memory    int // of each instance, of nodes of 2000 MiB
		want      string
	}{
		{"no group", cloud.PlacementGroup{}, 0, 1000, "n1 n2 n3 n1 n2 n3"},
		{"close", cloud.PlacementGroup{Strategy: cloud.Clustered}, 0, 1000, "n1 n1 n2 n2 n3 n3"},
		{"apart", cloud.PlacementGroup{Strategy: cloud.Spread}, 0, 1000, "n1 n2 n3"},
		{"two partitions", cloud.PlacementGroup{Strategy: cloud.Partitioned, Partitions: 2}, 0, 1000,
			"n1/1 n2/2 n3/1 n2/2 n1/1 n3/1"},
		{"one of two partitions", cloud.PlacementGroup{Strategy: cloud.Partitioned, Partitions: 2}, 2, 1000,
			"n1/2 n2/2 n3/2 n1/2 n2/2 n3/2"},
		{"more partitions than nodes", cloud.PlacementGroup{Strategy: cloud.Partitioned, Partitions: 4}, 0, 2000,
			"n1/1 n2/2 n3/3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			fleet := Fleet{node("n1", 2000, 0, 0), node("n2", 2000, 0, 0), node("n3", 2000, 0, 0)}
			var g *Group
			if tt.group.Strategy != "" {
				g = &Group{PlacementGroup: tt.group, Partition: tt.partition}
			}
			need := Need{CPUs: 1, MemoryMiB: tt.memory}
			var got []string
			for {
				c, err := g.Place(fleet, DefaultPolicy, need)
				if cloud.FaultCode(err) == "InsufficientInstanceCapacity" {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				at := c.Node
				if c.Partition > 0 {
					at += fmt.Sprint("/", c.Partition)
				}
				got = append(got, at)
				fleet.Give(c.At, need)
				g.Add(c.Node, "a", c.Partition)
			}
			if s := strings.Join(got, " "); s != tt.want {
				t.Errorf("placed on %s, want %s", s, tt.want)
			}
		})
	}
}

// TestGroupIsTold checks that a launch that fails for its group says so, and that the history of
// one that does not tells of the nodes that the group kept it off.
func TestGroupIsTold(t *testing.T) {
	fleet := Fleet{node("n1", 2000, 0, 0), node("n2", 1000, 0, 0)}
	g := &Group{PlacementGroup: cloud.PlacementGroup{Name: "apart", Strategy: cloud.Spread}}
	g.Add("n1", "a", 0)
	need := Need{CPUs: 1, MemoryMiB: 500}
	c, err := g.Place(fleet, DefaultPolicy, need)
	if err != nil {
		t.Fatal(err)
	}
	if c.Explain(); len(c.Others) != 1 || c.Others[0].Why != "has another instance of its placement group" {
		t.Errorf("it is told %+v", c.Others)
	}
	g.Add("n2", "a", 0)
	if _, err = g.Place(fleet, DefaultPolicy, need); err == nil ||
		!strings.Contains(err.Error(), "placement group 'apart'") {
		t.Errorf("refused with %v", err)
	}
	close := &Group{PlacementGroup: cloud.PlacementGroup{Name: "close", Strategy: cloud.Clustered}}
	close.Add("n9", "b", 0)
	need.Zone = "a"
	if _, err = close.Place(fleet, DefaultPolicy, need); err == nil || !strings.Contains(err.Error(), "'close' is in b") {
		t.Errorf("refused with %v", err)
	}
}
