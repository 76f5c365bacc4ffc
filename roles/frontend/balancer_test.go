package frontend

import (
	"testing"

	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func TestHostWithBalancersIsRemovedOnlyWhenLost(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	if err := s.join(peer.Node, "az1", "s1").node(); err != nil {
		t.Fatal(err)
	}
	s.write(func(tx store.Tx) error { return elb.Nodes.Add(ctx, tx, elb.Node{ID: "eni-1", Host: "s1"}) })
	if err := s.f.Hosts.Peers.RemoveHost(ctx, "s1"); cloud.FaultCode(err) != "DependencyViolation" {
		t.Fatalf("removing a reachable host: %v", err)
	}
}
