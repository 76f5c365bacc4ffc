package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"eucad/api/admin"
	"eucad/roles/testguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// migration moves the guest to the next node of its zone, so that every node sends one guest and receives one.
func (r *run) migration(ctx context.Context, n *node) result {
	next := r.following(n, 1, func(other *node) bool {
		return other.Zone == n.Zone && other.Kind == n.Kind && other.hasGuest()
	})
	if len(next) == 0 {
		return skipped("the zone has no other working node with the same hypervisor")
	}
	to := next[0]
	refusal, err := r.migrate(ctx, n, to.Name)
	switch {
	case err != nil:
		return failed(err, "check that the two nodes reach each other's %s/tcp, and have compatible CPUs and versions of "+
			"QEMU", peerPort(to))
	case refusal != "":
		return skipped("%s", refusal)
	case n.simulated():
		return passed("simulated, to %s", to.Name)
	}
	if err := r.checkArrival(ctx, n, to); err != nil {
		return failed(fmt.Errorf("after its migration to %s: %w", to.Name, err), "on both nodes, "+seeLog)
	}
	return passed("to %s", to.Name)
}

// migrate waits for the outcome.
func (r *run) migrate(ctx context.Context, n *node, to string) (refusal string, err error) {
	err = r.db.Write(ctx, func(tx store.Tx) error {
		i, err := ec2.Instances.Get(ctx, tx, r.account.ID, n.instance)
		if err == nil {
			refusal, err = ec2.MigrateInstance(ctx, tx, &i, to, r.Admin.Policy)
		}
		return err
	})
	if err != nil || refusal != "" {
		return refusal, err
	}
	err = r.await(ctx, r.Timeout, func(rx store.Rx) (bool, error) {
		i, err := ec2.Instances.Get(ctx, rx, r.account.ID, n.instance)
		if err != nil || i.Next() != "" || i.Node == to {
			return i.Next() == "", err
		}
		if t := i.Relocation; t != nil {
			if at := slices.IndexFunc(t.Not, func(o cloud.Other) bool { return o.Node == to }); at >= 0 {
				return false, errors.New(t.Not[at].Why)
			}
		}
		return false, fmt.Errorf("it was cancelled, and the guest is %s", i.State)
	})
	if err != nil {
		err = fmt.Errorf("the migration to %s failed: %w", to, err)
	}
	return "", err
}

// checkArrival checks the guest's memory, and repeats the checks that both nodes have passed.
func (r *run) checkArrival(ctx context.Context, n, to *node) error {
	both := func(check string) bool { return n.passed(check) && to.passed(check) }
	err := r.expect(ctx, n, testguest.Hello, "the boot ID", n.bootID)
	if err == nil && both(admin.CheckVolume) {
		_, err = r.ask(ctx, n, testguest.Request{Op: testguest.Verify, Disk: 1, Text: n.instance})
	}
	if err == nil && both(admin.CheckMetadata) {
		err = r.readInstanceID(ctx, n)
	}
	return err
}
