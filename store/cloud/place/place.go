// Package place says which node an instance goes to: the one that a placement
// policy picks of those that have what it needs. Policies are built in, or
// written by a site in Starlark.
package place

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unique"

	"eucad/store/cloud"
)

// A Need is what an instance wants of a node.
type Need struct {
	Type        string // for messages
	Zone        string // "" for any
	Node        string // the only one that will do, for its disk is there; "" for any
	Arch        string // "" for any
	Hypervisor  string // KVM or Xen; "" for any
	Paravirtual bool   // as its image: it needs Xen, and no CPU that virtualizes
	CPUs        int
	MemoryMiB   int
	DiskGiB     int64
	Devices     cloud.Devices
	Last        string // for policies: the node of the zone that was last given a new instance, or ""

	Account string
	Spot    bool
	Time    time.Time
	Tenancy cloud.Tenancy // zero for a shared node
	Guests  Guests        // for policies; may be nil
	Tags    Tags

	Features cloud.Features // that the node must have

	Compatible *Compatibility // nil for a guest that boots

	// Victims lets an on-demand instance preempt Spot instances when no node has room. With nil it does not.
	Victims *Victims

	// Slots is nil, or the idle slots of the instance's reservation by node. Then only those nodes will do.
	Slots map[string]int

	fence    *fence // of its placement group; nil for none
	preempts bool   // in this pass, Spot instances count as gone
}

// guaranteed reports whether the instance goes into a reservation or onto a Dedicated Host, which no policy may refuse.
func (n *Need) guaranteed() bool { return n.Slots != nil || n.Tenancy.Host }

// A Candidate is a node that an instance may be placed on.
type Candidate struct {
	Node *cloud.Node // not to be changed
	Use  cloud.Use
	Turn int64 // larger than that of each node that was given a new instance before

	kind        unique.Handle[kind]
	hardware    unique.Handle[hardware]
	devices     *[]DevicePool  // nil for none; a slice would make every pass over a fleet read more memory
	isDedicated bool           // reading this from Node would cost a pass a cache miss for each node
	hasUnits    bool           // likewise
	capacity    cloud.Capacity // likewise
}

// NewCandidate returns the node n, which has so much in use.
func NewCandidate(n *cloud.Node, use cloud.Use, turn int64) Candidate {
	c := Candidate{Node: n, Use: use, Turn: turn, kind: unique.Make(kindOf(n)), isDedicated: n.Dedication.HostID != ""}
	c.hardware, c.hasUnits = hardwareOf(n), n.Units != cloud.Units{}
	c.capacity = cloud.Capacity{CPUs: n.CPUs, MemoryMiB: n.MemoryMiB, DiskGiB: n.DiskGiB}
	c.SetClaims(nil)
	return c
}

// inService reports whether the node takes new instances of some kind.
func (c *Candidate) inService() bool {
	n := c.Node
	return !n.Lost && !n.Cordoned && (!n.IsWorkstation() || n.Lending.State == cloud.LendingOpen)
}

func (c *Candidate) dedicated() bool { return c.isDedicated }

// Free returns what is left for instances.
func (c *Candidate) Free() cloud.Capacity {
	return cloud.Capacity{
		CPUs:      c.capacity.CPUs - c.Use.CPUs,
		MemoryMiB: c.capacity.MemoryMiB - c.Use.MemoryMiB,
		DiskGiB:   c.capacity.DiskGiB - c.Use.DiskGiB - c.Use.Reserved.DiskGiB,
	}
}

// Assured returns what the node can still guarantee to on-demand instances and reservations.
func (c *Candidate) Assured() cloud.Capacity {
	f, u := c.Free(), &c.Use
	f.CPUs += u.Spot.CPUs + u.Leaving.CPUs - u.Reserved.CPUs
	f.MemoryMiB += u.Spot.MemoryMiB + u.Leaving.MemoryMiB - u.Reserved.MemoryMiB
	return f
}

// room returns what is left on the node for this need.
func (n *Need) room(c *Candidate) cloud.Capacity {
	free := c.Free()
	if n.Spot {
		return free
	}
	room := c.Assured()
	if n.Slots != nil { // the slot becomes the instance
		room = cloud.Capacity{CPUs: room.CPUs + n.CPUs, MemoryMiB: room.MemoryMiB + n.MemoryMiB,
			DiskGiB: room.DiskGiB + n.DiskGiB}
	}
	if !n.preempts {
		room.CPUs, room.MemoryMiB = min(room.CPUs, free.CPUs), min(room.MemoryMiB, free.MemoryMiB)
	}
	return room
}

// A Fleet is the nodes of a cloud in the order of their names.
type Fleet []Candidate

// Give notes that node at has one more instance of this need.
func (f Fleet) Give(at int, n Need) {
	u, last := &f[at].Use, int64(0)
	u.Instances++
	u.CPUs += n.CPUs
	u.MemoryMiB += n.MemoryMiB
	u.DiskGiB += n.DiskGiB
	if n.Devices.Count > 0 {
		f[at].giveDevices(&n)
	}
	if n.Spot {
		u.Spot.Add(1, n.CPUs, n.MemoryMiB)
	}
	if n.Slots != nil {
		n.Slots[f[at].Node.Name]--
		u.Reserved.CPUs -= n.CPUs
		u.Reserved.MemoryMiB -= n.MemoryMiB
		u.Reserved.DiskGiB -= n.DiskGiB
	}
	for i := range f {
		last = max(last, f[i].Turn)
	}
	f[at].Turn = last + 1
}

// Without returns the nodes but those where something may be left of the
// instance: a node that is to remove its copy can't be told to run it too.
func (f Fleet) Without(strays []cloud.Stray) Fleet {
	if len(strays) == 0 {
		return f
	}
	return slices.DeleteFunc(slices.Clone(f), func(c Candidate) bool {
		return slices.ContainsFunc(strays, func(s cloud.Stray) bool { return s.Node == c.Node.Name })
	})
}

// Opened returns the nodes, with one of them as if it were not cordoned.
func (f Fleet) Opened(node string) Fleet {
	if at, ok := f.ByName(node); ok && f[at].Node.Cordoned {
		open := *f[at].Node
		open.Cordoned = false
		f = slices.Clone(f)
		f[at] = NewCandidate(&open, f[at].Use, f[at].Turn)
	}
	return f
}

// Place returns the node for an instance: the one that p picks of those that
// may have it. A policy that fails gives way to the default one, which the
// choice tells. When nothing fits Place returns InsufficientInstanceCapacity,
// whose detail says what is missing where least is.
//
// It is one pass that keeps nothing but counts: with a thousand nodes, memory
// for each of them costs more than the decision.
func (f Fleet) Place(p Policy, need Need) (Choice, error) {
	preempter := p
	p, busy := placement(p, need.Time)
	if _, places := implements[Policy](p, "place"); !places {
		p = DefaultPolicy
	}
	c := Choice{Choice: cloud.Choice{Policy: p.Name()}, fleet: f}
	own, isOwn := p.(builtin)
	best, turn := -1, int64(0)
	judge := newJudge(&need)
	for i := range f {
		n := &f[i]
		v := judge.of(n)
		c.count[v]++
		if v == fits && (best < 0 || isOwn && own.prefers(n, &f[best])) && !busy.avoids(n, i) {
			best = i
		}
		if n.Turn > turn && v != otherZone {
			need.Last, turn = n.Node.Name, n.Turn
		}
	}
	if best < 0 && busy.avoided != nil {
		best = busy.at
	}
	c.need = need
	if t, ok := p.(Target); ok {
		if err := t.refusal(&c); err != nil {
			return c, err
		}
	}
	if best < 0 && need.mayPreempt(f) { // Group.Place tries again, so the details are not worth another pass
		return c, need.insufficient("no node has free capacity", "")
	}
	if best < 0 {
		return c, need.short(&c)
	}
	if need.preempts {
		return c, c.makeRoom(p, preempter)
	}
	if need.Node != "" { // there is no choice
		c.Policy = ""
		c.At = best
		c.Node = need.Node
		c.Why = "has its disks"
		return c, nil
	}
	switch {
	case !isOwn:
		var err error
		if best, err = c.ask(p); err != nil {
			return c, err
		}
	case own.less == nil:
		for best = next(f, need.Last); need.judge(&f[best]) != fits; best = (best + 1) % len(f) {
		}
	}
	c.At, c.Node = best, f[best].Node.Name
	if c.Why == "" {
		c.Why = reason(p)
	}
	return c, nil
}

// ask puts the question to a policy that wants to see the nodes that fit.
func (c *Choice) ask(p Policy) (int, error) {
	nodes, at := c.fitting()
	if c.need.preempts {
		nodes = nodes.withoutSpot()
	}
	got, err := pick(p, nodes, c.need)
	if errors.Is(err, ErrNowhere) && !c.need.guaranteed() {
		return 0, c.need.insufficient(
			fmt.Sprintf("the placement policy %s rejected all %d nodes that have capacity", p.Name(), len(nodes)), "",
		)
	}
	if err != nil {
		c.noteFallback(p, err)
		c.Policy = DefaultPolicy.Name()
		c.Why = reason(DefaultPolicy)
		if got, err = pick(DefaultPolicy, nodes, c.need); err != nil {
			return 0, err
		}
	}
	if at != nil {
		got = at[got]
	}
	return got, nil
}

// noteFallback records why the default decides instead of p.
func (c *Choice) noteFallback(p Policy, err error) {
	if errors.Is(err, ErrNowhere) {
		err = errors.New("it refused, but reserved capacity is guaranteed")
	}
	switch text := failure(p, err); {
	case errors.Is(err, ErrUndecided), c.Failure == text:
	case c.Failure == "":
		c.Failure = text
	default: // both preempt and place
		c.Failure += "; " + text
	}
}

// fitting returns the nodes that fit, and where in the fleet they are: nil
// when they are all of it.
func (c *Choice) fitting() (nodes Fleet, at []int) {
	if c.count[fits] == len(c.fleet) {
		return c.fleet, nil
	}
	nodes, at = make(Fleet, 0, c.count[fits]), make([]int, 0, c.count[fits])
	for i := range c.fleet {
		if c.need.judge(&c.fleet[i]) == fits {
			nodes, at = append(nodes, c.fleet[i]), append(at, i)
		}
	}
	return nodes, at
}

// pick asks the policy and checks what it says.
func pick(p Policy, nodes Fleet, need Need) (int, error) {
	at, err := p.Pick(nodes, need)
	if err == nil && (at < 0 || at >= len(nodes)) {
		err = fmt.Errorf("picked node %d of %d", at, len(nodes))
	}
	return at, err
}

// short is the Fault of a need for which no node has room.
func (n *Need) short(c *Choice) error {
	best, least := -1, 0.0
	for i := range c.fleet {
		if c.count[tooSmall] == 0 || n.judge(&c.fleet[i]) != tooSmall {
			continue
		}
		if much := n.lack(&c.fleet[i]); best < 0 || much < least {
			best, least = i, much
		}
	}
	switch {
	case best >= 0 && c.count[incompatible] > 0:
		return n.insufficient(n.lacks(&c.fleet[best])+"; "+c.example(incompatible), "")
	case best >= 0:
		return n.insufficient(n.lacks(&c.fleet[best]), "")
	case c.count[incompatible] > 0:
		return n.insufficient(c.example(incompatible), "")
	case c.count[partialUnit] > 0:
		return n.insufficient(c.example(partialUnit),
			" The hosts in service hand out whole cores or huge pages, which this type does not fill.")
	case c.count[noSlot] > 0:
		return n.insufficient("no node in service has an idle slot of its reservation", "")
	case c.count[otherTenancy] > 0:
		return n.insufficient("no node in service has the tenancy that it needs", "")
	case c.count[fenced] > 0:
		return n.insufficient("its placement group excludes all nodes that have capacity", "")
	case c.count[noDevices] > 0:
		return n.insufficient("no node in service has PCI devices of the model "+n.Devices.Name(),
			" No host in service has this type's GPUs or other devices; see DescribeInstanceTypeOfferings.")
	case c.count[lacksFeature] > 0:
		return n.insufficient("no node in service supports "+n.Features.String()+"; see eucad doctor",
			" No host in service supports "+n.Features.String()+".")
	case c.count[onlySpot] > 0:
		return n.insufficient("only workstations or batch nodes are in service, and they run only Spot instances", "")
	case c.count[notLending] > 0:
		return n.insufficient("only workstations or batch nodes are in service, and none is open", "")
	case c.count[otherHypervisor] > 0 && n.Paravirtual:
		return n.insufficient("no node with Xen is in service",
			" A paravirtual image needs a host with Xen, and none is in service; an hvm image would work.")
	case c.count[otherHypervisor] > 0:
		return n.insufficient("no node with "+n.Hypervisor+" is in service", "")
	case c.count[onlyParavirtual] > 0:
		return n.insufficient("the nodes in service run paravirtual images only",
			" The hosts in service run paravirtual images only.")
	case c.count[otherArch] > 0:
		return n.insufficient("no node with architecture "+n.Arch+" is in service", "")
	}
	return n.insufficient(c.whyNoCandidate(), "")
}

// insufficient returns the Fault of a need that no node meets, with what the operator and
// what the caller should know besides.
func (n *Need) insufficient(why, more string) error {
	where := ""
	if n.Zone != "" {
		where = " in the Availability Zone you requested (" + n.Zone + ")"
	}
	if n.Tenancy.Host {
		return &cloud.Fault{Code: "InsufficientHostCapacity", Detail: why,
			Msg: fmt.Sprintf("No available Dedicated Host of yours has capacity for %s%s. Name a host, or turn on "+
				"auto-placement.%s", n.Type, where, more)}
	}
	return &cloud.Fault{Code: "InsufficientInstanceCapacity", Detail: why,
		Msg: fmt.Sprintf("We currently do not have sufficient %s capacity%s. Try fewer instances, a smaller type or "+
			"another zone, or try again later.%s", n.Type, where, more)}
}

// lack says how much the candidate lacks, as a share of the need.
func (n *Need) lack(c *Candidate) float64 {
	f := n.room(c)
	share := func(want, free int64) float64 {
		if free = max(free, 0); want > free {
			return float64(want-free) / float64(want)
		}
		return 0
	}
	return share(int64(n.MemoryMiB), int64(f.MemoryMiB)) + share(int64(n.CPUs), int64(f.CPUs)) + share(n.DiskGiB,
		f.DiskGiB) + share(int64(n.Devices.Count), int64(n.deviceRoom(c)))
}

// lacks says what the candidate lacks.
func (n *Need) lacks(c *Candidate) string {
	var all []string
	f := n.room(c)
	check := func(what string, want, free int64) {
		if free = max(free, 0); want > free {
			all = append(all, fmt.Sprintf("%d %s missing (%d needed, %d free)", want-free, what, want, free))
		}
	}
	check("MiB of memory", int64(n.MemoryMiB), int64(f.MemoryMiB))
	check("CPUs", int64(n.CPUs), int64(f.CPUs))
	check("GiB of disk", n.DiskGiB, f.DiskGiB)
	if n.Devices.Count > 0 {
		check(n.Devices.Name()+" devices", int64(n.Devices.Count), int64(n.deviceRoom(c)))
		all = append(all, n.deviceProblems(c)...)
	}
	return strings.Join(all, ", ")
}

// Room returns how many more instances of a type fit on the nodes of a zone that take any, and how many
// would if these were empty.
func (f Fleet) Room(zone string, t cloud.Type) (free, most int) {
	need := Need{Zone: zone, Arch: t.Arch, Hypervisor: t.Hypervisor}
	for i := range f {
		c := &f[i]
		need.Paravirtual = c.Node.Kind == cloud.XenPV // of an image that suits the node
		if need.judgeKind(c.kind.Value()) == fits && !c.dedicated() && c.takesType(&t) {
			pool := c.DevicePool(t.Devices)
			free += min(Fit(&t, c.Assured()), FitDevices(t.Devices, pool.assured()))
			most += min(Fit(&t, c.total()), FitDevices(t.Devices, pool.Usable))
		}
	}
	return free, most
}

// whyNoCandidate explains a failure that has nothing to do with the need. The fleet of an instance that is to move
// lacks its own node.
func (c *Choice) whyNoCandidate() string {
	if c.count[isCordoned]+c.count[isLost] > 0 {
		return "all nodes that could take it are cordoned or lost"
	}
	return "the zone has no other node"
}
