package elb

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/module/ec2"
)

var restorePolicies = []store.RestorePolicy{
	store.Merge(LoadBalancers, mergeBalancer),
	store.Merge(Listeners, mergeListener),
	store.Merge(Rules, mergeRule),
	store.RollBack(TargetGroups),
	store.RollBack(Targets), // see keepTargetsDeregistered
	store.Bookkeeping(KindNode),
	store.Bookkeeping(KindHealth),
	store.Bookkeeping(KindLogSource),
}

var restoreRules = []store.RestoreRule{keepBalancersRestricted, keepRoutesClosed, keepTargetsDeregistered}

const deletionProtection = "deletion_protection.enabled"

func mergeBalancer(lb, newest *LoadBalancer) {
	if Attributes(newest.Attributes).on(deletionProtection) {
		if lb.Attributes == nil {
			lb.Attributes = map[string]string{}
		}
		lb.Attributes[deletionProtection] = "true"
	}
	if lb.Classic != nil && newest.Classic != nil && lb.ID == newest.ID {
		lb.Classic.Listeners = slices.DeleteFunc(lb.Classic.Listeners, func(l ClassicListener) bool {
			return !slices.ContainsFunc(newest.Classic.Listeners, func(n ClassicListener) bool { return n.Port == l.Port })
		})
	}
}

// blocks reports whether the balancer answers by itself. An action that forwards is not kept, because it may need a
// target group that the backup lacks.
func (a *Action) blocks() bool { return a.Fixed != nil || a.Redirect != nil }

func mergeListener(l, newest *Listener) {
	if newest.Default.blocks() {
		l.Default = newest.Default
	}
	if newest.ARN != "" && newest.Protocol == l.Protocol {
		l.SecurityPolicy = newest.SecurityPolicy
	}
}

func mergeRule(r, newest *Rule) {
	if newest.ARN != "" {
		r.Priority, r.Conditions = newest.Priority, newest.Conditions
	}
	if newest.Action.blocks() {
		r.Action = newest.Action
	}
}

// keepBalancersRestricted keeps balancers stopped with their accounts, and out of the security groups that they have
// left. EC2 does the latter for their interfaces.
func keepBalancersRestricted(ctx context.Context, r *store.Restoration) error {
	for c := range store.ChangesOf(r, LoadBalancers) {
		if c.Newest != nil && c.Newest.Stopped {
			if err := setStopped(ctx, r.Tx, c.Account, true); err != nil {
				return err
			}
		}
	}
	return store.EachRestored(ctx, r, LoadBalancers, func(lb, newest *LoadBalancer) (err error) {
		if newest == nil || newest.ID != lb.ID {
			return nil
		}
		if lb.SecurityGroups, err = ec2.MergeGroups(ctx, r, lb.SecurityGroups, newest.SecurityGroups); err != nil {
			return err
		}
		return LoadBalancers.Put(ctx, r.Tx, *lb)
	})
}

// keepRoutesClosed repeats deletions of listeners and rules, and keeps new rules that block requests. A listener
// that has another port or protocol is dropped: the former is closed, and the newer may need what the backup lacks.
func keepRoutesClosed(ctx context.Context, r *store.Restoration) error {
	changed := map[string]bool{} // balancers
	err := store.EachRestored(ctx, r, Listeners, func(l, newest *Listener) error {
		if changed[l.Balancer] = true; newest == nil || newest.Port != l.Port || newest.Protocol != l.Protocol {
			return l.Delete(ctx, r.Tx)
		}
		if newest.Default.Redirect != nil {
			r.Notef("Warning: %s keeps its redirect. If that leads to a newer listener, create it again.", l.ARN)
		}
		return nil
	})
	for c := range store.ChangesOf(r, Rules) {
		rule := cmp.Or(c.Backup, c.Newest)
		_, hasListener, findErr := Listeners.Find(ctx, r, rule.Listener)
		changed[rule.Balancer] = true
		switch err = cmp.Or(err, findErr); {
		case err != nil:
			return err
		case c.Deleted():
			err = Rules.Delete(ctx, r.Tx, *rule)
		case c.Backup == nil && hasListener && rule.Action.blocks():
			err = Rules.Put(ctx, r.Tx, *rule)
		}
	}
	for _, arn := range slices.Sorted(maps.Keys(changed)) {
		err = cmp.Or(err, relink(ctx, r, arn))
	}
	return err
}

// relink releases the target groups that a balancer no longer uses.
func relink(ctx context.Context, r *store.Restoration, arn string) error {
	lb, ok, err := LoadBalancers.Find(ctx, r, arn)
	if ok {
		err = r.Try(ctx, func() error { return lb.Link(ctx, r.Tx) })
	}
	if err != nil && !store.Unusable(err) { // one balancer must not prevent the restore
		r.Notef("Warning: the owner of %s must correct its listeners: %v.", arn, err)
		return nil
	}
	return err
}

// keepTargetsDeregistered repeats deregistrations, except of targets that were registered again under a new ID.
func keepTargetsDeregistered(ctx context.Context, r *store.Restoration) error {
	type registration struct {
		group, name string
		port        uint16
	}
	registered := map[registration]bool{}
	for c := range store.ChangesOf(r, Targets) {
		if t := c.Newest; t != nil && !t.Draining() {
			registered[registration{t.Group, t.Name(), t.Port}] = true
		}
	}
	return store.EachRestored(ctx, r, Targets, func(t, _ *Target) error {
		if registered[registration{t.Group, t.Name(), t.Port}] {
			return nil
		}
		return Targets.Delete(ctx, r.Tx, *t)
	})
}
