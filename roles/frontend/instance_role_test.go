package frontend

import (
	"errors"
	"testing"

	"eucad/api/admin"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/iam"
)

// Only an instance's own node gets its credentials, and only when those that it holds are not current.
func TestInstanceRolesOverPeerAPI(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	own, other := s.join(peer.Node, "az1", "own"), s.join(peer.Node, "az1", "other")
	if err := errors.Join(own.node(), other.node()); err != nil {
		t.Fatal(err)
	}
	id := cloud.NewID("i")
	s.write(func(tx store.Tx) error {
		a, _, _, err := admin.AddAccount(ctx, tx, "tenant", nil)
		return errors.Join(err,
			iam.Entities.Add(ctx, tx, iam.Entity{ID: "AROA1", AccountID: a.ID, Type: iam.Role, Name: "app", Path: "/",
				Trust: `{"Statement": {"Effect": "Allow", "Action": "*", "Principal": {"Service": "ec2.amazonaws.com"}}}`}),
			iam.Entities.Add(ctx, tx, iam.Entity{ID: "AIPA1", AccountID: a.ID, Type: iam.InstanceProfile, Name: "app",
				Path: "/", RoleID: "AROA1"}),
			ec2.Instances.Put(ctx, tx, cloud.Instance{ID: id, AccountID: a.ID, State: cloud.Running, Since: tx.Now(),
				Zone: "az1", Node: "own", Profile: &cloud.ProfileAssociation{ID: "iip-assoc-1", ProfileID: "AIPA1"}}))
	})
	fetch := func(h *host, held cloud.RoleVersion) (roles plan.Roles) {
		if err := h.Call(ctx, "POST", plan.RolesPath, plan.HeldRoles{id: held, "i-missing": {}}, &roles); err != nil {
			t.Fatal(err)
		}
		return roles
	}
	role := fetch(own, cloud.RoleVersion{})[id]
	if role == nil || role.V2.Token == "" {
		t.Fatalf("the instance's node gets %+v", role)
	}
	if n := len(fetch(own, role.RoleVersion)); n != 0 {
		t.Errorf("a node with current credentials gets %d more", n)
	}
	if n := len(fetch(other, cloud.RoleVersion{})); n != 0 {
		t.Errorf("another node gets %d credentials", n)
	}
}
