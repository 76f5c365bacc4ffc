package ec2

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestLoseAddress(t *testing.T) {
	first, second := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2") // all that tiny has
	for _, tt := range []struct {
		name     string
		elastic  bool
		full     bool // the other address is somebody else's
		instance string
		lost     bool
		want     netip.Addr // that leads to the instance then
	}{
		{name: "its own", instance: "i-1", lost: true, want: second},
		{name: "its own, and there is no other", full: true, instance: "i-1", lost: true},
		{name: "an Elastic IP", elastic: true, instance: "i-1", lost: true, want: second},
		{name: "another instance's", instance: "i-2", want: first},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inTx(t, func(ctx context.Context, tx store.Tx) error {
				n := cloud.Interface{ID: "eni-1", AccountID: "a", InstanceID: "i-1", WantsPublic: true,
					PrivateIP: netip.MustParseAddr("172.31.0.4")}
				a := cloud.NewAutoAddress(&n, cloud.PublicRange{Prefix: tiny}, first)
				a.Auto = !tt.elastic
				err := errors.Join(Interfaces.Add(ctx, tx, n), Addresses.Add(ctx, tx, a),
					Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running}))
				if tt.full {
					err = errors.Join(err, Addresses.Add(ctx, tx, cloud.Address{ID: "eipalloc-2", AccountID: "b", IP: second}))
				}
				if err != nil {
					return err
				}
				lost, err := LoseAddress(ctx, tx, tt.instance, first, tiny)
				if err != nil || lost != tt.lost {
					t.Errorf("LoseAddress = %t, %v; want %t", lost, err, tt.lost)
				}
				var got netip.Addr
				as, err := AddressesOfInterface(ctx, tx.Rx, n.ID)
				if len(as) == 1 {
					got = as[0].IP
				}
				if got != tt.want || len(as) > 1 {
					t.Errorf("it has %+v, want %v", as, tt.want)
				}
				return err
			})
		})
	}
}
