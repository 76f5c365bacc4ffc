package ec2

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// addVpc adds a VPC with a range of IPv6 addresses, if there is one left.
func addVpc(ctx context.Context, tx store.Tx, of netip.Prefix) (cloud.Vpc, error) {
	n := cloud.NewNetwork("a", netip.MustParsePrefix("10.0.0.0/16"))
	if err := AddNetwork(ctx, tx, &n); err != nil {
		return n.Vpc, err
	}
	v, err := Vpcs.Get(ctx, tx, "a", n.Vpc.ID)
	if err == nil {
		_, err = AddIPv6Range(ctx, tx, &v, of)
	}
	return v, err
}

// Each range is one VPC's, until none is left, and comes back with the VPC or before.
func TestIPv6Ranges(t *testing.T) {
	inTx(t, func(ctx context.Context, tx store.Tx) error {
		of := netip.MustParsePrefix("2001:2:0:c00::/54")
		seen := map[netip.Prefix]bool{}
		var vpcs []cloud.Vpc
		for range 4 {
			v, err := addVpc(ctx, tx, of)
			if err != nil {
				return err
			}
			got := v.More[0].CIDR
			if seen[got] || got.Bits() != 56 || !of.Overlaps(got) {
				t.Errorf("%s is given, after %v", got, seen)
			}
			seen[got], vpcs = true, append(vpcs, v)
		}
		if _, err := AddIPv6Range(ctx, tx, &vpcs[0], of); cloud.FaultCode(err) != cloud.NoAddressLeft {
			t.Errorf("a fifth one of four: %v", err)
		}
		for p, want := range map[netip.Prefix]int{of: 0, netip.MustParsePrefix("2001:2:0:d00::/56"): 3, {}: 4} {
			if n, one, err := IPv6Beside(ctx, tx.Rx, p); n != want || err != nil || n > 0 && !seen[one] {
				t.Errorf("%d ranges are not in %s, such as %s, %v; want %d", n, p, one, err, want)
			}
		}
		last := vpcs[1].More[0].CIDR
		if err := EndVpc(ctx, tx, vpcs[1]); err != nil {
			return err
		}
		r, err := AddIPv6Range(ctx, tx, &vpcs[0], of)
		if err != nil || r.CIDR != last {
			t.Errorf("after the end of the VPC that had %s another gets %s, %v", last, r.CIDR, err)
		}
		if err := EndVpcRange(ctx, tx, &vpcs[0], r); err != nil {
			return err
		}
		if r, err = AddIPv6Range(ctx, tx, &vpcs[2], of); err != nil || r.CIDR != last {
			t.Errorf("after another gave %s back the third gets %s, %v", last, r.CIDR, err)
		}
		return nil
	})
}

// What lets all IPv4 pass lets all IPv6 pass, unless somebody has changed it.
func TestIPv6RangeOpens(t *testing.T) {
	for _, changed := range []bool{false, true} {
		inTx(t, func(ctx context.Context, tx store.Tx) error {
			n := cloud.NewNetwork("a", netip.MustParsePrefix("10.0.0.0/16"))
			if changed {
				n.Acl.Entries[0].Allow = false
				n.Group.Rules[1].Protocol = 6
			}
			if err := AddNetwork(ctx, tx, &n); err != nil {
				return err
			}
			if _, err := AddIPv6Range(ctx, tx, &n.Vpc, netip.MustParsePrefix("2001:2::/48")); err != nil {
				return err
			}
			a, err := defaultAcl(ctx, tx.Rx, n.Vpc.ID)
			g, err2 := GroupByName(ctx, tx.Rx, "a", n.Vpc.ID, "default")
			_, out := a.Entry(true, 101)
			_, in := a.Entry(false, 101)
			_, last := a.Entry(false, cloud.LastAclEntry+1)
			if out == changed || !in || !last || (len(g.Rules) == 2) != changed {
				t.Errorf("changed: %v; entries %+v, rules %+v", changed, a.Entries, g.Rules)
			}
			return errors.Join(err, err2)
		})
	}
}

func TestIPv6OfInterfaces(t *testing.T) {
	inTx(t, func(ctx context.Context, tx store.Tx) error {
		v, err := addVpc(ctx, tx, netip.MustParsePrefix("2001:2::/48"))
		if err != nil {
			return err
		}
		base := v.More[0].CIDR.Addr()
		s := cloud.Subnet{ID: "subnet-1", AccountID: "a", VpcID: v.ID, CIDR: v.CIDR}
		if err := AddSubnet(ctx, tx, v, &s); err != nil {
			return err
		}
		n := cloud.Interface{AccountID: "a"}
		if err := NewInterface(ctx, tx, s, &n, 0, 1); cloud.FaultCode(err) != "InvalidParameterValue" {
			t.Errorf("an IPv6 address in a subnet without: %v", err)
		}
		if err := AddSubnetIPv6(ctx, tx, v, &s, netip.PrefixFrom(base, 64)); err != nil {
			return err
		}
		free, err := FreePrivateIPs(ctx, tx, s)
		if err != nil {
			return err
		}
		n = cloud.Interface{AccountID: "a", IPv6: []netip.Addr{base.Next().Next().Next().Next()}}
		if err := NewInterface(ctx, tx, s, &n, 0, 2); err != nil || len(n.IPv6) != 3 {
			t.Errorf("one named and two more: %v, %v", n.IPv6, err)
		}
		if left, err := CountFreePrivateIPs(ctx, tx.Rx, s); left != free-1 {
			t.Errorf("%d private addresses are left of %d, %v", left, free, err)
		}
		other := cloud.Interface{AccountID: "a"}
		if err := NewInterface(ctx, tx, s, &other, 0, 0); err != nil {
			return err
		}
		for _, tt := range []struct {
			ip   netip.Addr
			want string
		}{
			{n.IPv6[2], "InvalidIPAddress.InUse"},
			{base.Next(), "InvalidParameterValue"},
			{netip.MustParseAddr("2001:3::5"), "InvalidParameterValue"},
		} {
			if _, err := AddIPv6(ctx, tx, &other, []netip.Addr{tt.ip}, 0); cloud.FaultCode(err) != tt.want {
				t.Errorf("another gets %s: %v, want %s", tt.ip, err, tt.want)
			}
		}
		if err := EndSubnetIPv6(ctx, tx, s); cloud.FaultCode(err) != "InvalidCidrBlock.InUse" {
			t.Errorf("addresses in use are taken back: %v", err)
		}
		gone := n.IPv6[2]
		if err := RemoveIPv6(ctx, tx, &n, gone); err != nil {
			return err
		}
		if _, err := AddIPv6(ctx, tx, &other, []netip.Addr{gone}, 0); err != nil {
			t.Errorf("another gets what was given back: %v", err)
		}
		return errors.Join(EndInterface(ctx, tx, n), EndInterface(ctx, tx, other), EndSubnetIPv6(ctx, tx, s))
	})
}
