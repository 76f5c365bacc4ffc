package hosts

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/net/balancer"
	"eucad/roles/plan"
)

// A host reads no message above 32 MiB, and would get no plan at all.
func TestLargeBalancersAreSentApart(t *testing.T) {
	t.Parallel()
	s, whole := newSession(1), plan.Batch{Rev: 7, Full: true}
	large := balancer.Config{Certificates: map[string]balancer.Certificate{"c": {Chain: strings.Repeat("x", 3<<20)}}}
	for i := range 3 {
		whole.Balancers = append(whole.Balancers, balancer.Node{ID: fmt.Sprint(i), Config: large})
	}
	s.Deliver(whole)
	s.Deliver(plan.Batch{Rev: 8})
	next := func() plan.Message {
		_, m, err := s.next(t.Context())
		if text, _ := json.Marshal(m); err != nil || len(text) > 8<<20 {
			t.Fatalf("a message of %d bytes, %v", len(text), err)
		}
		return m.(plan.Message)
	}
	first := next()
	sent := len(first.Balancers)
	for m := next(); m.Rev == whole.Rev; m = next() {
		if sent += len(m.Balancers); m.Full || !slices.Contains(first.BalancersKept, m.Balancers[0].ID) {
			t.Errorf("the host would stop a node before or when it gets %s", m.Balancers[0].ID)
		}
	}
	if !first.Full || sent != len(whole.Balancers) {
		t.Errorf("got %d nodes; the first message is full: %t", sent, first.Full)
	}
}
