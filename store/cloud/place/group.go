package place

import (
	"errors"
	"fmt"
	"slices"

	"eucad/store/cloud"
)

// A Group is a placement group, as it is when an instance of it is placed.
type Group struct {
	cloud.PlacementGroup
	Partition int // that the instance must be in; 0 for whichever suits

	members []member
}

// A member is an instance of a Group.
type member struct {
	node, zone string // node is "" of one that is nowhere
	partition  int
}

// Clone returns a copy, to which others can be added.
func (g *Group) Clone() *Group {
	if g == nil {
		return nil
	}
	c := *g
	c.members = slices.Clone(g.members)
	return &c
}

// Add notes that an instance of the group, if that is one, is there.
func (g *Group) Add(node, zone string, partition int) {
	if g == nil {
		return
	}
	g.members = append(g.members, member{node, zone, partition})
}

// A fence keeps an instance off nodes for the sake of its placement group.
type fence struct {
	nodes map[string]bool
	in    bool // only these will do; else all others
}

func (f *fence) bars(node string) bool { return f != nil && f.nodes[node] != f.in }

// around returns the fence of the nodes of the members that which says yes to.
func (g *Group) around(in bool, which func(m *member) bool) *fence {
	f := &fence{map[string]bool{}, in}
	for i := range g.members {
		if m := &g.members[i]; m.node != "" && which(m) {
			f.nodes[m.node] = true
		}
	}
	return f
}

func anyone(*member) bool { return true }

// Place is Fleet.Place for an instance of the group. g may be nil. When the group leaves it no node, the Fault says so.
//
// If no node has room and need has Victims, it tries again as if the Spot instances were gone.
func (g *Group) Place(f Fleet, p Policy, need Need) (Choice, error) {
	c, err := g.place(f, p, need)
	if err == nil || !need.mayPreempt(f) {
		return c, err
	}
	need.preempts = true
	return g.place(f, p, need)
}

func (g *Group) place(f Fleet, p Policy, need Need) (Choice, error) {
	if g == nil {
		return f.Place(p, need)
	}
	switch g.Strategy {
	case cloud.Clustered:
		return g.placeClose(f, p, need)
	case cloud.Spread:
		need.fence = g.around(false, anyone)
		c, err := f.Place(p, need)
		return c, g.explain(&c, err, "each instance needs a separate node")
	}
	return g.placeApart(f, p, need)
}

// placeClose takes a node with others of the group or, when these have no room, one in their zone.
func (g *Group) placeClose(f Fleet, p Policy, need Need) (Choice, error) {
	if len(g.members) == 0 {
		return f.Place(p, need)
	}
	zone := g.members[0].zone
	if need.Zone != "" && need.Zone != zone {
		return Choice{}, need.insufficient("", fmt.Sprintf(
			" The placement group '%s' is in %s, and a cluster placement group cannot span zones.", g.Name, zone))
	}
	need.Zone = zone
	near := need
	near.fence = g.around(true, anyone)
	if c, err := f.Place(p, near); err == nil {
		return c, nil
	}
	return f.Place(p, need)
}

// placeApart takes a node without other partitions. When the instance may be in any, it
// comes into the one with the fewest instances that has room.
func (g *Group) placeApart(f Fleet, p Policy, need Need) (Choice, error) {
	try := []int{g.Partition}
	if g.Partition == 0 {
		try = g.emptiest()
	}
	var c Choice
	var err error
	for _, n := range try {
		need.fence = g.around(false, func(m *member) bool { return m.partition != n })
		if c, err = f.Place(p, need); err == nil {
			c.Partition = n
			return c, nil
		}
	}
	return c, g.explain(&c, err, "two partitions cannot share a node")
}

// emptiest returns the partitions in the order of how many instances they have.
func (g *Group) emptiest() []int {
	count := make([]int, g.Partitions+1)
	for i := range g.members {
		count[g.members[i].partition]++
	}
	all := make([]int, g.Partitions)
	for i := range all {
		all[i] = i + 1
	}
	slices.SortStableFunc(all, func(a, b int) int { return count[a] - count[b] })
	return all
}

// explain adds to the Fault of a choice without a node what the group has to do with it.
func (g *Group) explain(c *Choice, err error, why string) error {
	fault := new(cloud.Fault)
	if c.count[fenced] == 0 || !errors.As(err, &fault) {
		return err
	}
	out := *fault
	out.Msg += fmt.Sprintf(" %d of the nodes are excluded by the placement group '%s': %s.", c.count[fenced],
		g.Name, why)
	return &out
}
