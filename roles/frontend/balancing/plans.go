package balancing

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// Plans has the desired state of all nodes. It is for one goroutine.
type Plans struct {
	c         *Controller
	troubles  *trouble.List
	loaded    bool
	inUse     bool // there has been a load balancer or a target; until then, other rows cost nothing
	balancers map[string]planned
	index     index
	dirty     map[string]bool // ARNs

	// Since the last call of Add.
	unsent map[string]map[string]*balancer.Node // by host and ID; nil: it is gone
	moved  []string                             // interfaces
}

// planned has the nodes of a load balancer.
type planned map[placement]*balancer.Node

// A placement is a node on a host. Its balancer.Node is nil if the host must confirm its removal, and has no Rev if
// its rows have never been readable.
type placement struct{ host, id string }

// NewPlans returns Plans that inform c.
func NewPlans(c *Controller, t *trouble.List) *Plans {
	return &Plans{c: c, troubles: t, balancers: map[string]planned{}, index: newIndex(), dirty: map[string]bool{},
		unsent: map[string]map[string]*balancer.Node{}}
}

// Reset has the next Read read everything.
func (p *Plans) Reset() { p.loaded = false }

// Note records which load balancers a change affects.
func (p *Plans) Note(ctx context.Context, rx store.Rx, c store.Change) error {
	if p.inUse = p.inUse || c.Kind == elb.KindLoadBalancer || c.Kind == elb.KindTarget; !p.inUse {
		return nil
	}
	switch {
	case c.Kind == ec2.KindNode:
		p.c.schedule(hostsTask, 0)
	case c.Kind == ec2.KindInstance && c.Is == string(cloud.Terminated):
		p.c.deregister(c.ID)
	case c.Kind == elb.KindTarget:
		p.c.deregister()
	}
	return p.index.addAffected(ctx, rx, c, p.dirty)
}

// Read rebuilds what has changed, and returns the interfaces whose hosts have.
func (p *Plans) Read(ctx context.Context, rx store.Rx) (interfaces []string, err error) {
	if !p.loaded {
		if err := p.load(ctx, rx); store.Unusable(err) {
			return nil, err
		} else if p.troubles.Note("the list of load balancers", err, damageFix); err == nil {
			p.loaded = true
		}
	}
	for arn := range p.dirty {
		err := p.rebuild(ctx, rx.Strict(), arn)
		if store.Unusable(err) {
			return nil, err
		}
		p.troubles.Note("the plan of "+arn, err, damageFix)
		if err != nil {
			if err := p.keep(ctx, rx, arn); store.Unusable(err) {
				return nil, err
			}
		}
		delete(p.dirty, arn)
	}
	return p.moved, nil
}

func (p *Plans) load(ctx context.Context, rx store.Rx) error {
	arns, err := elb.AllARNs(ctx, rx)
	if err != nil {
		return err
	}
	for arn, nodes := range p.balancers {
		arns = append(arns, arn)
		for at := range nodes {
			p.moved = append(p.moved, at.id) // the sender has forgotten its VPC
		}
	}
	for _, arn := range arns {
		p.dirty[arn], p.inUse = true, true
	}
	if none, err := elb.Targets.None(ctx, rx); none || err != nil {
		return err
	}
	p.inUse = true
	terminated, err := elb.TerminatedTargets(ctx, rx)
	p.c.deregister(terminated...)
	return err
}

// rebuild reads one load balancer. After an error, its nodes are as before.
func (p *Plans) rebuild(ctx context.Context, rx store.Rx, arn string) error {
	lb, ok, err := elb.LoadBalancers.Find(ctx, rx, arn)
	if err != nil {
		return err
	}
	if !ok {
		p.index.set(arn, nil)
		p.set(arn, nil)
		p.c.configure(arn, nil)
		return nil
	}
	config, err := elb.Config(ctx, rx, &lb)
	if err != nil {
		return err
	}
	if lb.Stopped {
		config.Listeners = nil
	}
	inputs, err := inputsOf(ctx, rx, &lb, &config)
	if err != nil {
		return err
	}
	nodes, err := elb.NodesOf(ctx, rx, arn)
	if err != nil {
		return err
	}
	p.index.set(arn, inputs)
	p.set(arn, translate(&lb, &config, nodes))
	p.c.configure(arn, &config)
	return nil
}

// translate returns the plans of nodes. A revision is a hash, so it is the same on the next front end.
func translate(lb *elb.LoadBalancer, config *balancer.Config, nodes []elb.Node) planned {
	encoded, _ := json.Marshal(config) // of texts and numbers
	shared, out := sha256.Sum256(encoded), planned{}
	for _, n := range nodes {
		for _, host := range n.Former {
			out[placement{host, n.ID}] = nil
		}
		if n.Host == "" {
			continue
		}
		addrs := []netip.Addr{n.PrivateIP}
		if n.IPv6.IsValid() {
			addrs = append(addrs, n.IPv6)
		}
		sum := sha256.Sum256(fmt.Append(nil, shared, addrs))
		out[placement{n.Host, n.ID}] = &balancer.Node{ID: n.ID, VpcID: lb.VpcID, Zone: n.Zone, Addrs: addrs,
			Rev: binary.BigEndian.Uint64(sum[:]) | 1, Config: *config}
	}
	return out
}

// keep has hosts leave the nodes of an unreadable load balancer as they are, and tries again when its account changes.
func (p *Plans) keep(ctx context.Context, rx store.Rx, arn string) error {
	p.index.set(arn, []input{{account: accountOf(arn)}})
	p.c.schedule(arn, 0)
	hosts, err := elb.NodeHosts(ctx, rx, arn)
	if err != nil {
		return err
	}
	next := planned{}
	for id, host := range hosts {
		at := placement{host, id}
		if next[at] = p.balancers[arn][at]; next[at] == nil {
			next[at] = &balancer.Node{ID: id}
		}
	}
	p.set(arn, next)
	return nil
}

// set replaces the nodes of a load balancer, and queues the differences for their hosts.
func (p *Plans) set(arn string, next planned) {
	queue := func(at placement, n *balancer.Node) {
		if p.unsent[at.host] == nil {
			p.unsent[at.host] = map[string]*balancer.Node{}
		}
		p.unsent[at.host][at.id] = n
	}
	last := p.balancers[arn]
	for at, n := range last {
		if _, ok := next[at]; !ok && n != nil {
			queue(at, nil)
		}
	}
	for at, n := range next {
		was, known := last[at]
		moved := !known || (was == nil) != (n == nil)
		if moved {
			p.moved = append(p.moved, at.id)
		}
		if moved || n != nil && n.Rev != was.Rev {
			queue(at, n)
		}
	}
	if p.balancers[arn] = next; len(next) == 0 {
		delete(p.balancers, arn)
	}
}

// Add puts what has changed into the batches of hosts, and everything into those of the hosts in whole.
func (p *Plans) Add(whole []string, to func(host string) *plan.Batch) {
	for _, host := range whole {
		p.unsent[host] = map[string]*balancer.Node{}
		for _, nodes := range p.balancers {
			for at, n := range nodes {
				if at.host == host {
					p.unsent[host][at.id] = n
				}
			}
		}
	}
	for host, nodes := range p.unsent {
		for _, id := range slices.Sorted(maps.Keys(nodes)) {
			switch b, n := to(host), nodes[id]; {
			case n == nil:
				b.BalancersGone = append(b.BalancersGone, id)
			case n.Rev == 0:
				b.BalancersKept = append(b.BalancersKept, id)
			default:
				b.Balancers = append(b.Balancers, *n)
			}
		}
	}
	clear(p.unsent)
	p.moved = nil
}
