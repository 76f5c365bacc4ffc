package control

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An address that somebody at the site has is taken from its instance, once, and
// the instance's history tells of it.
func TestTakenAddress(t *testing.T) {
	c := newControl(t)
	c.opt.PublicRange = netip.MustParsePrefix("192.0.2.0/24")
	ip := netip.MustParseAddr("192.0.2.77")
	err := c.db.Write(t.Context(), func(tx store.Tx) error {
		n := cloud.Interface{ID: "eni-1", AccountID: "a", InstanceID: instance, WantsPublic: true}
		return errors.Join(ec2.Interfaces.Add(t.Context(), tx, n),
			ec2.Addresses.Add(t.Context(), tx, cloud.NewAutoAddress(&n, cloud.PublicRange{Prefix: c.opt.PublicRange}, ip)))
	})
	if err != nil {
		t.Fatal(err)
	}
	report(t, c, plan.Status{State: hyper.Running, Boot: 1})
	for range 2 {
		report(t, c, plan.Status{Taken: map[netip.Addr]string{ip: "02:00:00:00:00:01"}})
	}
	err = c.db.Read(t.Context(), func(rx store.Rx) error {
		as, err := ec2.AddressesOfInterface(t.Context(), rx, "eni-1")
		if len(as) != 1 || as[0].IP == ip {
			t.Errorf("it has %+v, want another address", as)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := history(t, c); strings.Count(got, "02:00:00:00:00:01 already uses it") != 1 {
		t.Errorf("its history: %s", got)
	}
}
