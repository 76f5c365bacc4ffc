package balancing

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"eucad/net/balancer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// step takes n one step towards running on a suitable host.
func (r *round) step(ctx context.Context, n *elb.Node) error {
	n.Waits = ""
	for _, name := range n.Former {
		if r.hosts[name] == nil { // it will never confirm
			n.Former = without(n.Former, name)
		}
	}
	switch host := r.hosts[n.Host]; {
	case n.Retired:
		return r.retire(ctx, n)
	case host == nil:
		return r.place(ctx, n)
	case host.Lost:
		return r.failOver(ctx, n, host)
	case mustVacate(host):
		return r.vacate(ctx, n)
	case n.Conflict:
		return r.changeAddress(ctx, n)
	case !n.Running && r.passed(n.Since, startTime):
		next, err := chooseHost(ctx, r.tx.Rx, n)
		if next == "" {
			return err
		}
		n.Failed = append(without(n.Failed, n.Host), n.Host)
		return r.move(ctx, n, "")
	case n.Running:
		n.Failed = nil
	}
	n.Withdrawn = time.Time{} // a drain was cancelled
	return nil
}

// place finds a host for a node that has none, once no other can answer for its addresses.
func (r *round) place(ctx context.Context, n *elb.Node) error {
	next, err := chooseHost(ctx, r.tx.Rx, n)
	switch {
	case err != nil:
		return err
	case n.Host != "": // which was removed
		return n.Place(ctx, r.tx, "")
	case next == "":
		return nil
	}
	for _, name := range n.Former {
		if h := r.hosts[name]; !h.Lost {
			n.Waits = "its last host " + name + " has not confirmed its removal"
			return nil
		} else if !r.fenced(n, h) {
			return nil
		}
	}
	return r.move(ctx, n, next)
}

// move gives n and its addresses to another host, or to none.
func (r *round) move(ctx context.Context, n *elb.Node, host string) error {
	if n.Host != "" {
		n.Former = append(without(n.Former, n.Host), n.Host)
	}
	if host != "" {
		slog.Info("load balancer node placed", "balancer", r.lb.ARN, "interface", n.ID, "node", host)
	}
	return n.Place(ctx, r.tx, host)
}

// failOver takes n from an unreachable host. It waits as long as instances do, so a restart of eucad moves nothing.
func (r *round) failOver(ctx context.Context, n *elb.Node, host *cloud.Node) error {
	next, err := chooseHost(ctx, r.tx.Rx, n)
	if next == "" {
		return err
	}
	if r.lb.Kind != balancer.Network {
		if left := plan.MoveAfter - r.rescuer.Silence(host.Name); left > 0 {
			n.Waits = fmt.Sprintf("it is replaced when %s has been unreachable for %s", host.Name, plan.MoveAfter)
			r.schedule(r.lb.ARN, left)
			return nil
		}
		if done, err := r.replace(ctx, n, next); done || err != nil {
			return err
		}
	}
	if !r.fenced(n, host) {
		return nil
	}
	return r.move(ctx, n, next)
}

// fenced reports whether an unreachable host is fenced. Otherwise n waits for that.
func (r *round) fenced(n *elb.Node, host *cloud.Node) bool {
	done, why := r.rescuer.AwaitFence(host)
	if !done {
		n.Waits = "it is waiting " + cmp.Or(why, "until "+host.Name+" is fenced")
		r.schedule(r.lb.ARN, retryTime)
	}
	return done
}

// vacate takes n from a host that works.
func (r *round) vacate(ctx context.Context, n *elb.Node) error {
	next, err := chooseHost(ctx, r.tx.Rx, n)
	if next == "" {
		n.Withdrawn = time.Time{}
		return err
	}
	if r.lb.Kind != balancer.Network && n.Running && n.Withdrawn.IsZero() {
		if done, err := r.replace(ctx, n, next); done || err != nil {
			return err
		}
	}
	// A move interrupts the node, so its clients go to the others first, if there are any.
	if n.Running && slices.ContainsFunc(r.nodes, func(o *elb.Node) bool { return o != n && !o.Lost }) {
		if n.Withdrawn.IsZero() && slices.ContainsFunc(r.nodes, isLeaving) || !r.withdraw(n) {
			return nil
		}
	}
	return r.move(ctx, n, "")
}

func isLeaving(n *elb.Node) bool { return n.Serves() && !n.Withdrawn.IsZero() }

// withdraw takes n out of DNS, and reports whether its clients have had time to leave.
func (r *round) withdraw(n *elb.Node) bool {
	if n.Withdrawn.IsZero() {
		n.Withdrawn = r.tx.Now()
	}
	return r.passed(n.Withdrawn, withdrawTime)
}

// replace retires n in favour of a new node on host. It reports false if there are no addresses for that.
func (r *round) replace(ctx context.Context, n *elb.Node, host string) (bool, error) {
	var next elb.Node
	err := r.tx.Try(ctx, func() (err error) {
		next, err = elb.AddNode(ctx, r.tx, r.site, &r.lb, elb.SubnetMapping{SubnetID: n.SubnetID})
		return err
	})
	if cloud.FaultCode(err) != "" && !store.Unusable(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	n.Retired, r.nodes = true, append(r.nodes, &next)
	return true, r.move(ctx, &next, host)
}

// changeAddress replaces a node whose public address another device has, unless its owner chose an address.
func (r *round) changeAddress(ctx context.Context, n *elb.Node) (err error) {
	automatic := slices.Contains(r.lb.Subnets, elb.SubnetMapping{SubnetID: n.SubnetID, Zone: n.Zone})
	if automatic && r.passed(n.Since, retryTime) { // the whole pool may be in use
		_, err = r.replace(ctx, n, n.Host)
	}
	return err
}

// retire deletes n when its successor, if it has one, has taken its clients.
func (r *round) retire(ctx context.Context, n *elb.Node) error {
	var next *elb.Node
	for _, o := range r.nodes {
		if o.Zone == n.Zone && !o.Retired {
			next = o
		}
	}
	switch {
	case r.hosts[n.Host] == nil || !n.Running && !n.Lost:
	case next != nil && !(next.Serves() && (next.Checked || !n.Withdrawn.IsZero() || r.passed(next.Since, checkTime))):
		n.Withdrawn = time.Time{}
		if !next.Serves() && (len(next.Failed) > 0 || r.passed(next.Since, startTime)) {
			n.Waits = "its successor " + next.ID + " does not serve"
		}
		return nil
	case !r.withdraw(n):
		return nil
	case n.Lost && next != nil && next.SubnetID == n.SubnetID:
		n.Waits = "it keeps its addresses until " + n.Host + " is back or removed"
		return nil
	}
	r.nodes = slices.DeleteFunc(r.nodes, func(o *elb.Node) bool { return o == n })
	return n.Delete(ctx, r.tx)
}
