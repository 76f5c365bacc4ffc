package ec2

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"eucad/store"
	"eucad/store/cloud"
)

// A pool gives each of its addresses once, and then none.
func TestPool(t *testing.T) {
	for _, tt := range []struct {
		prefix     string
		head, tail uint32
		want       int
	}{
		{"198.51.100.0/24", 1, 1, 254}, {"198.51.100.64/29", 4, 1, 3}, {"198.51.100.0/31", 1, 1, 0},
		{"198.51.100.0/32", 1, 1, 0}, {"10.0.0.0/20", 4, 1, 4091},
	} {
		t.Run(tt.prefix, func(t *testing.T) {
			p := netip.MustParsePrefix(tt.prefix)
			o, seen := newPool(p, tt.head, tt.tail), map[netip.Addr]bool{}
			if first := o.pick(); tt.want > 1 && o.pick() == first {
				t.Errorf("%s does not rest after it was given back", first)
			}
			for ip := o.pick(); ip.IsValid(); ip = o.pick() {
				if seen[ip] || !p.Contains(ip) {
					t.Fatalf("%s is picked, after %d others", ip, len(seen))
				}
				seen[ip] = true
				o.put(ip, true)
			}
			if len(seen) != tt.want || o.free != 0 {
				t.Errorf("it gave %d addresses and has %d free, want %d and 0", len(seen), o.free, tt.want)
			}
			last := p.Addr()
			for ip := range seen {
				last = ip
			}
			if o.put(last, false); tt.want > 0 && o.pick() != last {
				t.Errorf("the only free address, %s, is not found", last)
			}
		})
	}
}

// Whatever is written and rolled back: the pools are what a fresh connection
// would make of the store.
func TestPoolsFollow(t *testing.T) {
	db, ctx := open(t), t.Context()
	public := netip.MustParsePrefix("198.51.100.0/28")
	subnet := cloud.Subnet{ID: "subnet-1", VpcID: "vpc-1", CIDR: netip.MustParsePrefix("10.0.0.0/28")}
	boom := errors.New("boom")
	rapid.Check(t, func(t *rapid.T) {
		type step struct {
			Private, Delete, Look bool
			N                     int
		}
		steps := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
			return step{rapid.Bool().Draw(t, "private"), rapid.Bool().Draw(t, "delete"),
				rapid.IntRange(0, 4).Draw(t, "look") == 0, rapid.IntRange(5, 9).Draw(t, "n")}
		}), 1, 12).Draw(t, "steps")
		fails := rapid.IntRange(0, 2).Draw(t, "fails") == 0
		look := func(tx store.Tx) error {
			_, err := publicPool(ctx, tx, public)
			_, more := privatePool(ctx, tx, subnet)
			return errors.Join(err, more)
		}
		err := db.Write(ctx, func(tx store.Tx) error {
			for _, s := range steps {
				if s.Look {
					if err := look(tx); err != nil {
						return err
					}
				}
				a := cloud.Address{ID: fmt.Sprint("eipalloc-", s.N), AccountID: "a", IP: addrAt(public, s.N)}
				n := cloud.Interface{ID: fmt.Sprint("eni-", s.N), AccountID: "a", VpcID: subnet.VpcID, SubnetID: subnet.ID,
					PrivateIP: addrAt(subnet.CIDR, s.N)}
				if err := flip(ctx, tx, s.Private, s.Delete, a, n); err != nil {
					return err
				}
			}
			if fails {
				return boom
			}
			return nil
		})
		if err != nil && !errors.Is(err, boom) {
			t.Fatal(err)
		}
		err = db.Write(ctx, func(tx store.Tx) error {
			if err := look(tx); err != nil {
				return err
			}
			was := stateOf(tx).pools
			stateOf(tx).pools = pools{}
			if err := look(tx); err != nil {
				return err
			}
			same := cmp.Options{cmp.AllowUnexported(pool{}), cmpopts.IgnoreFields(pool{}, "next")}
			if d := cmp.Diff(stateOf(tx).pools.public[public], was.public[public], same) +
				cmp.Diff(stateOf(tx).pools.private[subnet.ID], was.private[subnet.ID], same); d != "" {
				t.Errorf("the pools differ from what is in the store (-want +got):\n%s", d)
			}
			stateOf(tx).pools = was
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

// flip adds a or n when it is not there, and deletes it when it is and that is asked for.
func flip(ctx context.Context, tx store.Tx, private, del bool, a cloud.Address, n cloud.Interface) error {
	if private {
		_, there, err := Interfaces.Find(ctx, tx, n.ID)
		switch {
		case err != nil || there != del:
			return err
		case there:
			return Interfaces.Delete(ctx, tx, n)
		}
		return Interfaces.Add(ctx, tx, n)
	}
	_, there, err := Addresses.Find(ctx, tx, a.ID)
	switch {
	case err != nil || there != del:
		return err
	case there:
		return Addresses.Delete(ctx, tx, a)
	}
	return Addresses.Add(ctx, tx, a)
}

func addrAt(p netip.Prefix, n int) netip.Addr {
	b := p.Addr().As4()
	b[3] += byte(n)
	return netip.AddrFrom4(b)
}
