package node

import (
	"context"
	"log/slog"
	"slices"
	"strings"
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
		grant := func(context.Context, string, plan.GrantRequest) (plan.Grant, error) { return plan.Grant{}, nil }
		if err := a.HoldLease(ctx, Grantors{Local: true, Head: grant}); err != nil {
			t.Fatal(err)
		}
		if _, keep := a.lease.allows(a.clock.Now()); !keep {
			t.Error("the lease ran out while the network was busy")
		}
	})
}

type idleNetwork struct{ fabric.Network }

func (idleNetwork) Renew(context.Context, time.Duration) error { return nil }

// A host that starts while it reaches one head of three says why it does not answer, if it has public addresses.
func TestTooFewHeadsAreLogged(t *testing.T) {
	for public, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			g := &New(Options{Name: "n1", Network: idleNetwork{}}).net.gate
			g.log = slog.New(slog.NewTextHandler(&log, nil))
			g.follow(t.Context(), standing{heads: []string{"a", "b", "c"}, public: public})
			if log.Len() > 0 {
				t.Errorf("before any head could answer: %s", &log)
			}
			for range 20 {
				time.Sleep(plan.LeaseEvery)
				g.granted("a", time.Now(), plan.Grant{})
				g.renew(t.Context())
			}
			if got := strings.Count(log.String(), "too few"); got != want {
				t.Errorf("with public = %v there are %d warnings, want %d", public, got, want)
			}
		})
	}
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
