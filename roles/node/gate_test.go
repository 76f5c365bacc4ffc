package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"eucad/net/fabric"
	"eucad/roles/plan"
)

// busyNetwork is in the middle of a long Apply.
type busyNetwork struct{ fabric.Network }

func (busyNetwork) Renew(ctx context.Context, _ time.Duration) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestLeaseWithBusyNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Options{Name: "n1", Network: busyNetwork{}})
		a.net.gate.applied = &standing{}
		ctx, cancel := context.WithTimeout(t.Context(), 3*plan.StopAfter)
		defer cancel()
		grant := func(context.Context, string) (plan.Grant, error) { return plan.Grant{}, nil }
		if err := a.HoldLease(ctx, Grantors{Local: true, Head: grant}); err != nil {
			t.Fatal(err)
		}
		if _, keep := a.lease.allows(a.clock.Now()); !keep {
			t.Error("the lease ran out while the network was busy")
		}
	})
}

// The heads that keep a host answering and those that let the leader replace it must have one in common.
func TestGatewayQuorum(t *testing.T) {
	now, names := time.Now(), []string{"a", "b", "c", "d", "e", "f"}
	for heads := 3; heads <= len(names); heads++ {
		for me, s := range map[string]standing{"a": {head: true, gateway: true}, "b": {head: true}, "node": {}} {
			s.heads = names[:heads]
			others := slices.DeleteFunc(slices.Clone(s.heads), func(name string) bool { return name == me })
			grants := map[string]grant{}
			for _, name := range others {
				grants[name] = grant{sent: now}
				replaced := 2*(len(others)-len(grants)) >= heads
				if until, _ := s.answers(me, grants, now); until.After(now) == replaced {
					t.Errorf("%s with %d of %d heads: answers = %v, and replaced = %[4]v", me, len(grants), heads, replaced)
				}
			}
		}
	}
}
