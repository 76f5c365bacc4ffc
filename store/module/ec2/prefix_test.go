package ec2

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// TestPrefixClaims checks that prefixes and link-local addresses pass the store's check, and are
// released with their interfaces.
func TestPrefixClaims(t *testing.T) {
	t.Parallel()
	file := tempFile(t)
	db, ctx := openFile(t, file), t.Context()
	network := cloud.NewNetwork("a", netip.MustParsePrefix("10.0.0.0/16"))
	interfaces := []cloud.Interface{{AccountID: "a"}, {AccountID: "a"}}
	err := db.Write(ctx, func(tx store.Tx) error {
		if err := AddNetwork(ctx, tx, &network); err != nil {
			return err
		}
		v, _, err := Vpcs.Find(ctx, tx, network.Vpc.ID)
		if err != nil {
			return err
		}
		if _, err := AddIPv6Range(ctx, tx, &v, netip.MustParsePrefix("2001:db8::/56")); err != nil {
			return err
		}
		for i, s := range []cloud.Subnet{
			{CIDR: netip.MustParsePrefix("10.0.0.0/24"), IPv6: netip.MustParsePrefix("2001:db8::/64")},
			{IPv6: netip.MustParsePrefix("2001:db8:0:1::/64")},
		} {
			s.ID, s.AccountID, s.VpcID = cloud.NewID("subnet"), "a", v.ID
			if err := errors.Join(AddSubnet(ctx, tx, v, &s), NewInterface(ctx, tx, s, &interfaces[i], 0, 0)); err != nil {
				return err
			}
			if _, err := AddPrefixes(ctx, tx, &interfaces[i], nil, 1-i, 1); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range check(t, file) {
		if !strings.Contains(problem, "account") { // the test has made none
			t.Error(problem)
		}
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		const claims = `SELECT ip FROM private_address`
		before, err := tx.Column(ctx, claims)
		err = errors.Join(err, EndInterface(ctx, tx, interfaces[0]), EndInterface(ctx, tx, interfaces[1]))
		after, afterErr := tx.Column(ctx, claims)
		// The first has an address, 16 of IPv4's prefix and one of IPv6's; the second two addresses and a prefix.
		if len(before) != 21 || len(after) > 0 {
			t.Errorf("claimed before deletion: %v; after: %v", before, after)
		}
		return errors.Join(err, afterErr)
	})
	if err != nil {
		t.Fatal(err)
	}
}
