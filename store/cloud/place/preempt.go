package place

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"eucad/store/cloud"
)

// A Victim is a Spot instance that can be preempted.
type Victim struct {
	ID, Account, Type string
	CPUs, MemoryMiB   int
	Devices           cloud.Devices
	PCI               []string // their addresses
	Launched          time.Time
	Tags              Tags
}

// Victims lists the Spot instances of nodes on demand: reading those of a thousand nodes would cost far more than
// a launch. It serves one series of placements, and omits the instances that earlier ones have chosen.
type Victims struct {
	read  func(node string) ([]Victim, error)
	nodes map[string][]Victim
	taken map[string]bool // by ID, because an instance that migrates is on two nodes
	err   error           // of read; a policy cannot hide it
}

// NewVictims returns Victims that calls read at most once for each node.
func NewVictims(read func(node string) ([]Victim, error)) *Victims { return &Victims{read: read} }

// On returns the instances that can be preempted on a node, newest first. The caller must not modify them.
func (v *Victims) On(node string) ([]Victim, error) {
	all, ok := v.nodes[node]
	if !ok {
		var err error
		if all, err = v.read(node); err != nil {
			v.err = err
			return nil, err
		}
		slices.SortFunc(all, func(a, b Victim) int {
			return cmp.Or(b.Launched.Compare(a.Launched), cmp.Compare(b.ID, a.ID))
		})
	}
	if v.nodes == nil {
		v.nodes, v.taken = map[string][]Victim{}, map[string]bool{}
	}
	v.nodes[node] = slices.DeleteFunc(all, func(o Victim) bool { return v.taken[o.ID] })
	return v.nodes[node], nil
}

// A Preempter is a Policy that also decides which Spot instances make room.
type Preempter interface {
	// Preempt returns an index into nodes, and the IDs of instances from need.Victims.On that node. Each of the
	// nodes has room for need once all its Spot instances are gone. ErrNowhere refuses to preempt. After any
	// other error, or if the victims do not suffice, the default decides.
	Preempt(nodes []Candidate, need Need) (node int, victims []string, err error)
}

// ErrUndecided is what an optional method of a Policy returns to leave the decision to the default. It is no failure.
var ErrUndecided = errors.New("the policy does not decide this")

// A shortfall is what must be preempted on a node.
type shortfall struct {
	cpus, mib, devices int

	on    *Candidate
	model string // of the devices
}

// shortfall returns what must be preempted on the node for need. Spot instances that are leaving count as gone.
func (c *Candidate) shortfall(need *Need) shortfall {
	free, leaving := c.Free(), &c.Use.Leaving
	s := shortfall{cpus: need.CPUs - free.CPUs - leaving.CPUs, mib: need.MemoryMiB - free.MemoryMiB - leaving.MemoryMiB,
		on: c}
	if need.Devices.Count > 0 {
		pool := c.DevicePool(need.Devices)
		s.devices, s.model = need.Devices.Count-pool.Free()-pool.Leaving, pool.Model
	}
	return s
}

// after returns what remains once the victims are gone.
func (s shortfall) after(victims ...Victim) shortfall {
	for _, v := range victims {
		s.cpus, s.mib, s.devices = s.cpus-v.CPUs, s.mib-v.MemoryMiB, s.devices-s.on.freedBy(&v, s.model)
	}
	return s
}

func (s shortfall) covered() bool { return s.cpus <= 0 && s.mib <= 0 && s.devices <= 0 }

// makeRoom completes a choice for which at least one node fits without its Spot instances. If preempter does
// not decide, p picks the node.
func (c *Choice) makeRoom(p, preempter Policy) error {
	if err := c.preempt(p, preempter); err != nil {
		return err
	}
	if c.Why == "" {
		c.Why = reason(p)
	}
	free := c.fleet[c.At].Free()
	c.Node, c.Waits = c.On().Name, c.need.CPUs > free.CPUs || c.need.MemoryMiB > free.MemoryMiB ||
		c.need.Devices.Count > c.fleet[c.At].DevicePool(c.need.Devices).Free()
	for _, v := range c.Victims {
		c.Preempted = append(c.Preempted, v.ID)
	}
	return nil
}

// withoutSpot returns a copy of the nodes as they would be without their Spot instances.
func (f Fleet) withoutSpot() Fleet {
	f = slices.Clone(f)
	for i := range f {
		u := &f[i].Use
		u.Instances = max(u.Instances-u.Spot.Instances-u.Leaving.Instances, 0)
		u.CPUs -= u.Spot.CPUs + u.Leaving.CPUs
		u.MemoryMiB -= u.Spot.MemoryMiB + u.Leaving.MemoryMiB
		u.Spot, u.Leaving = cloud.Load{}, cloud.Load{}
		f[i].changeDevices(func(p *DevicePool) { p.Used, p.Spot, p.Leaving = p.Used-p.Spot-p.Leaving, 0, 0 })
	}
	return f
}

// HasSpot reports whether preemption could free anything.
func (f Fleet) HasSpot() bool {
	for i := range f {
		if f[i].Use.Spot.Instances+f[i].Use.Leaving.Instances > 0 {
			return true
		}
	}
	return false
}

// mayPreempt reports whether a pass that finds no node in f is followed by one that preempts.
func (n *Need) mayPreempt(f Fleet) bool {
	return n.Victims != nil && !n.Spot && !n.preempts && f.HasSpot()
}

// preempt sets the node and the victims.
func (c *Choice) preempt(p, preempter Policy) error {
	err := ErrUndecided
	if own, ok := implements[Preempter](preempter, "preempt"); ok {
		err = c.askPreempter(own, preempter)
	}
	switch {
	case c.need.Victims.err != nil:
		return c.need.Victims.err
	case err == nil:
		c.Policy, c.Why = preempter.Name(), "is what "+preempter.Name()+" picked for preemption"
		return nil
	case errors.Is(err, ErrNowhere) && !c.need.guaranteed():
		return c.need.insufficient("the policy "+preempter.Name()+" refused to preempt Spot instances", "")
	}
	c.noteFallback(preempter, err)
	if c.need.Node != "" { // there is no choice, so there is nothing for place to refuse
		p = DefaultPolicy
	}
	if own, ok := p.(builtin); ok {
		c.At, c.Why = c.fewestVictims(&own), "needs the fewest Spot instances preempted"
	} else if c.At, err = c.ask(p); err != nil { // a site's policy may rule out nodes, and preemption respects that
		return err
	}
	all, err := c.need.Victims.On(c.On().Name)
	if err != nil {
		return err
	}
	short := c.fleet[c.At].shortfall(&c.need)
	if c.Victims = fewestNewest(all, short); !short.after(c.Victims...).covered() {
		return c.need.insufficient("the Spot instances of node "+c.On().Name+" cannot be read", "")
	}
	return nil
}

// askPreempter takes the policy's proposal if it frees enough.
func (c *Choice) askPreempter(own Preempter, p Policy) error {
	nodes, at := c.fitting()
	n, ids, err := own.Preempt(nodes, c.need)
	if err != nil {
		return err
	}
	return reject(p, "preempt", c.takeVictims(nodes, at, n, ids))
}

// takeVictims checks a proposal and records it. nodes and at are what fitting returned.
func (c *Choice) takeVictims(nodes Fleet, at []int, n int, ids []string) error {
	if n < 0 || n >= len(nodes) {
		return fmt.Errorf("preempt picked node %d of %d", n, len(nodes))
	}
	all, err := c.need.Victims.On(nodes[n].Node.Name)
	if err != nil {
		return err
	}
	short := nodes[n].shortfall(&c.need)
	var victims []Victim
	for _, id := range ids {
		named := func(v Victim) bool { return v.ID == id }
		i := slices.IndexFunc(all, named)
		if i < 0 {
			return fmt.Errorf("preempt named %s, which is not a Spot instance on %s", cloud.Clip(id), nodes[n].Node.Name)
		}
		if !short.after(victims...).covered() && !slices.ContainsFunc(victims, named) { // spare those that are not needed
			victims = append(victims, all[i])
		}
	}
	if !short.after(victims...).covered() {
		return fmt.Errorf("preempt named too few instances on %s", nodes[n].Node.Name)
	}
	if c.At, c.Victims = n, victims; at != nil {
		c.At = at[n]
	}
	return nil
}

// fewestVictims returns the node that needs the fewest victims, judged by the mean size of its Spot instances.
func (c *Choice) fewestVictims(p *builtin) int {
	best, least := -1, 0
	judge := newJudge(&c.need)
	for i := range c.fleet {
		n := &c.fleet[i]
		if judge.of(n) != fits {
			continue
		}
		spot := &n.Use.Spot
		of := func(short, total int) int { return (max(short, 0)*spot.Instances + max(total, 1) - 1) / max(total, 1) }
		short := n.shortfall(&c.need)
		count := max(of(short.cpus, spot.CPUs), of(short.mib, spot.MemoryMiB), min(short.devices, spot.Instances))
		if best < 0 || count < least || count == least && p.prefers(n, &c.fleet[best]) {
			best, least = i, count
		}
	}
	return best
}

// fewestNewest picks victims that free this much. It takes the one that covers most of the rest, and of equals the
// newest, which has the least work to lose. Those with the missing devices come first, because nothing replaces them.
func fewestNewest(newestFirst []Victim, short shortfall) (victims []Victim) {
	share := func(have, want int) float64 { return float64(min(have, max(want, 0))) / float64(max(want, 1)) }
	gain := func(v Victim) float64 {
		const perDevice = 3 // more than both shares
		devices := min(short.on.freedBy(&v, short.model), max(short.devices, 0))
		return float64(perDevice*devices) + share(v.CPUs, short.cpus) + share(v.MemoryMiB, short.mib)
	}
	for rest := slices.Clone(newestFirst); !short.covered() && len(rest) > 0; {
		best := 0
		for i := range rest {
			if gain(rest[i]) > gain(rest[best]) {
				best = i
			}
		}
		victims = append(victims, rest[best])
		short = short.after(rest[best])
		rest = slices.Delete(rest, best, best+1)
	}
	return victims
}

// Apply records a choice in f, a copy of the fleet that it was made of, so that the next placement sees it.
func (f Fleet) Apply(c *Choice) {
	f.Give(c.At, c.need)
	u := &f[c.At].Use
	for _, v := range c.Victims {
		c.need.Victims.taken[v.ID] = true
		u.Spot.Add(-1, v.CPUs, v.MemoryMiB)
		u.Leaving.Add(1, v.CPUs, v.MemoryMiB)
		f[c.At].changeDevices(func(p *DevicePool) {
			n := f[c.At].freedBy(&v, p.Model)
			p.Spot, p.Leaving = p.Spot-n, p.Leaving+n
		})
	}
}
