package rescue

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	// gatewayTime is how long heads have to answer about a gateway. It is short, because the question is repeated.
	gatewayTime = 2 * time.Second

	// urgentEvery replaces watchEvery while a gateway's lease may be about to end.
	urgentEvery = 200 * time.Millisecond
)

// Confirm records what a head has put into effect, and grants it the leader's lease; see plan.GatewayAfter.
func (r *Rescuer) Confirm(ctx context.Context, zone, name string, c plan.Confirmed) (grant plan.Grant, err error) {
	r.Renew(name) // first: a takeover that this grant does not mention must see that the head was heard
	var k cloud.Cluster
	var h cloud.Head
	news := false
	read := func(rx store.Rx) (err error) {
		k, _, err = ec2.Clusters.Find(ctx, rx, zone)
		was, ok := k.FindHead(name)
		if h = was; c.Term == k.Term {
			h.Term = c.Term
		}
		if c.Growth == k.Growth {
			h.Growth = c.Growth
		}
		news = ok && h != was
		return err
	}
	if err = r.db.Read(ctx, read); err == nil && news {
		err = r.db.Write(ctx, func(tx store.Tx) error {
			if err := read(tx.Rx); err != nil || !news {
				return err
			}
			k.PutHead(h)
			return ec2.Clusters.Put(ctx, tx, k)
		})
		r.confirmed.Wake()
	}
	return plan.Grant{Term: k.Term}, err
}

// watchGateways replaces gateways that are lost or drained, until ctx ends. It is apart from the pass that rescues
// instances, which may wait long for volume servers.
func (r *Rescuer) watchGateways(ctx context.Context) {
	timer := r.clock.NewTimer(urgentEvery)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C():
		case <-r.confirmed:
		}
		timer.Reset(watchEvery)
		zones, drained, err := r.readGateways(ctx)
		if err != nil && ctx.Err() == nil {
			slog.Error("cannot list the heads of zones", "err", err)
		}
		for _, k := range zones {
			var err error
			if len(k.Heads) > 1 {
				err = r.replaceGateway(ctx, k, drained)
				if !r.isUp(k.Head) && r.Silence(k.Head) < plan.GatewayAfter {
					timer.Reset(urgentEvery)
				}
			}
			if ctx.Err() == nil {
				r.db.Troubles().Note("the takeover of the gateway of zone "+k.Zone, err,
					"bring the zone's heads back, or remove those that are powered off for good: eucad node remove NAME")
			}
		}
	}
}

// readGateways returns all zones, and which of their heads are drained.
func (r *Rescuer) readGateways(ctx context.Context) (zones []cloud.Cluster, drained map[string]bool, err error) {
	drained = map[string]bool{}
	err = r.db.Read(ctx, func(rx store.Rx) error {
		if zones, err = ec2.Clusters.All(ctx, rx); err != nil {
			return err
		}
		for _, k := range zones {
			if len(k.Heads) < 2 {
				continue
			}
			for _, h := range k.Heads {
				n, _, err := ec2.Nodes.Find(ctx, rx, h.Name)
				if err != nil {
					return err
				}
				drained[h.Name] = n.Drain != ""
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	return zones, drained, nil
}

// replaceGateway takes the next step of a zone's takeover, if one is due. A takeover is stored before any head learns
// of it, so the next leader completes it. It ends when the old gateway confirms that it has withdrawn, or when its
// last lease is over.
func (r *Rescuer) replaceGateway(ctx context.Context, k cloud.Cluster, drained map[string]bool) error {
	old, _ := k.FindHead(k.Head)
	next := r.successor(k, drained)
	if !k.Leaving {
		if due, err := r.takeoverDue(ctx, k, next, drained); !due {
			return err
		}
		err := r.changeZone(ctx, &k, func(k *cloud.Cluster) { k.Term, k.Leaving = k.Term+1, true })
		if err != nil || !k.Leaving || k.Head != old.Name {
			return err
		}
	}
	if old.Term != k.Term {
		if over, err := r.leaseOver(ctx, k, k.Term); !over {
			return err
		}
	}
	if next == "" && r.isUp(old.Name) {
		next = old.Name
	}
	if next == "" {
		return errNoSuccessor
	}
	slog.Info("naming a zone's gateway", "zone", k.Zone, "node", next, "from", old.Name)
	return r.changeZone(ctx, &k, func(k *cloud.Cluster) {
		if _, ok := k.FindHead(next); ok {
			k.NameGateway(next)
		}
	})
}

var errNoSuccessor = errors.New("no head of the zone is reachable")

// takeoverDue reports whether the gateway is to be replaced by next. It changes nothing, so a gateway that only the
// leader has not heard stays.
func (r *Rescuer) takeoverDue(ctx context.Context, k cloud.Cluster, next string,
	drained map[string]bool) (bool, error) {
	old, _ := k.FindHead(k.Head)
	switch early := r.Silence(old.Name) < plan.LeaseTime; {
	case early && r.known(old.Name):
		return drained[old.Name] && next != "" && !drained[next] && old.Growth == k.Growth, nil
	case early: // this leader has just started, but the heads know for how long the gateway has been silent
		if next == "" || old.Growth != k.Growth {
			return false, nil
		}
		over, _ := r.leaseOver(ctx, k, 0) // heads that do not answer yet are no trouble
		return over, nil
	case next == "":
		return false, errNoSuccessor
	case old.Growth != k.Growth:
		return false, fmt.Errorf("%s was lost before it learned of the zone's newest head, and may still answer", old.Name)
	}
	return r.leaseOver(ctx, k, 0)
}

// leaseOver reports whether the gateway's last lease from before a term has run out; with 0, its last lease of all.
func (r *Rescuer) leaseOver(ctx context.Context, k cloud.Cluster, term uint64) (bool, error) {
	f := plan.Fence{Node: k.Head, Gateway: true, Term: term}
	wait, err := r.askQuorum(ctx, k, f, gatewayTime, map[headKey]error{})
	if old, _ := k.FindHead(k.Head); len(k.Heads) == 2 || old.FrontEnd { // it takes the front end's leases too
		wait = max(wait, plan.GatewayAfter-r.Silence(k.Head))
	}
	return err == nil && wait <= 0, err
}

// successor returns the next head in turn that is up, a drained one only as a last resort; "" if there is none.
// Taking turns keeps the role from going straight back to a host that has just failed.
func (r *Rescuer) successor(k cloud.Cluster, drained map[string]bool) (name string) {
	at := slices.IndexFunc(k.Heads, func(h cloud.Head) bool { return h.Name == k.Head })
	for _, h := range slices.Concat(k.Heads[at+1:], k.Heads[:max(at, 0)]) {
		if h.Growth == k.Growth && r.isUp(h.Name) && (name == "" || drained[name] && !drained[h.Name]) {
			name = h.Name
		}
	}
	return name
}

// isUp reports whether this front end has just heard the host.
func (r *Rescuer) isUp(name string) bool { return r.known(name) && r.Silence(name) < plan.LeaseTime }

// changeZone changes the row that k was read from, unless its gateway or its heads have changed since.
func (r *Rescuer) changeZone(ctx context.Context, k *cloud.Cluster, change func(*cloud.Cluster)) error {
	was := *k
	return r.db.Write(ctx, func(tx store.Tx) error {
		now, ok, err := ec2.Clusters.Find(ctx, tx, was.Zone)
		if err != nil || !ok || now.Head != was.Head || now.Term != was.Term || now.Growth != was.Growth ||
			len(now.Heads) != len(was.Heads) {
			return err
		}
		change(&now)
		*k = now
		return ec2.Clusters.Put(ctx, tx, now)
	})
}
