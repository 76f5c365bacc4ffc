package ec2

import (
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// Deleting an account tells of each row that goes: hosts drop what they hold of it.
func TestDeleteAccountTellsOfRows(t *testing.T) {
	db, ctx := open(t), t.Context()
	rev := db.Rev()
	err := db.Write(ctx, func(tx store.Tx) error {
		return Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a"})
	})
	if err == nil {
		rev = db.Rev()
		err = db.Write(ctx, func(tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: "a"}) })
	}
	if err != nil {
		t.Fatal(err)
	}
	db.Read(ctx, func(rx store.Rx) error {
		c, err := rx.Changes(ctx, rev, 10)
		if err != nil || len(c) != 1 || c[0].Kind != KindVolume || c[0].ID != "vol-1" {
			t.Errorf("changes = %+v, %v; want that of the volume", c, err)
		}
		return nil
	})
}

func TestOwned(t *testing.T) {
	db, ctx := open(t), t.Context()
	net := cloud.NewDefaultNetwork("a", []string{"z1"})
	image := cloud.Image{ID: cloud.NewID("ami"), AccountID: "a", Public: true}
	elastic := cloud.Address{ID: cloud.NewID("eipalloc"), AccountID: "a"}
	own := cloud.Address{ID: cloud.NewID("eipalloc"), AccountID: "a", Auto: true, AssociationID: "x"}
	err := db.Write(ctx, func(tx store.Tx) error {
		if err := AddNetwork(ctx, tx, &net); err != nil {
			return err
		}
		elastic.IP = net.Subnets[0].CIDR.Addr()
		own.IP = elastic.IP.Next()
		for _, a := range []cloud.Address{elastic, own} {
			if err := Addresses.Add(ctx, tx, a); err != nil {
				return err
			}
		}
		return Images.Put(ctx, tx, image)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, account, id, want string
	}{
		{"a VPC", "a", net.Vpc.ID, ""},
		{"another's VPC", "b", net.Vpc.ID, "InvalidVpcID.NotFound"},
		{"a rule of a group", "a", net.Group.Rules[0].ID, ""},
		{"another's rule", "b", net.Group.Rules[0].ID, "InvalidSecurityGroupRuleId.NotFound"},
		{"DHCP options", "a", net.Vpc.DhcpOptionsID, ""},
		{"an image", "a", image.ID, ""},
		{"an image that may be launched", "b", image.ID, "InvalidAMIID.NotFound"},
		{"an Elastic IP", "a", elastic.ID, ""},
		{"an address that an instance got by itself", "a", own.ID, "InvalidAllocationID.NotFound"},
		{"no resource", "a", "foo-12345678", "InvalidID"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			db.Read(ctx, func(rx store.Rx) error {
				if err := rx.Owned(ctx, tt.account, tt.id); cloud.FaultCode(err) != tt.want || (err == nil) != (tt.want == "") {
					t.Errorf("Owned(%s, %s) = %v, want %q", tt.account, tt.id, err, tt.want)
				}
				return nil
			})
		})
	}
}
