package ec2

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// An Elastic IP that was released is its last owner's to have again, and nobody else's.
func TestRecover(t *testing.T) {
	inTx(t, func(ctx context.Context, tx store.Tx) error {
		ip := netip.MustParseAddr("198.51.100.7")
		may := func() (who []string) {
			for _, account := range []string{"alice", "bob"} {
				if _, err := Recover(ctx, tx, account, ip); err == nil {
					who = append(who, account)
				} else if cloud.FaultCode(err) != cloud.NoAddress {
					t.Errorf("%s: %v", account, err)
				}
			}
			return who
		}
		if who := may(); who != nil {
			t.Errorf("%v may have an address that was nobody's", who)
		}
		for n, tt := range []struct {
			owner string
			auto  bool
			want  []string // who may have it again
		}{
			{"alice", false, []string{"alice"}}, {"bob", true, []string{"alice"}}, {"bob", false, []string{"bob"}},
		} {
			a := cloud.Address{ID: fmt.Sprint("eipalloc-", n), AccountID: tt.owner, IP: ip, Auto: tt.auto}
			if err := Addresses.Add(ctx, tx, a); err != nil {
				return err
			}
			if who := may(); who != nil {
				t.Errorf("%v may have an address that %s has", who, tt.owner)
			}
			if err := Addresses.Delete(ctx, tx, a); err != nil {
				return err
			}
			if who := may(); !slices.Equal(who, tt.want) {
				t.Errorf("%v may have what %s had (by itself: %t), want %v", who, tt.owner, tt.auto, tt.want)
			}
		}
		return nil
	})
}
