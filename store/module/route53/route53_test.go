package route53_test

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
	"eucad/store/storetest"
)

const account = "111111111111"

var site = cloud.Site{Region: "r-1", Domain: "cloud.example", Endpoint: "https://api.example.org"}

// withZone runs f in a transaction that has created a zone.
func withZone(t *testing.T, f func(context.Context, store.Tx, *route53.Zone) error) {
	t.Parallel()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Write(t.Context(), func(tx store.Tx) error {
		z := &route53.Zone{AccountID: account, Name: "z.io."}
		return cmp.Or(z.Create(t.Context(), tx, site), f(t.Context(), tx, z))
	}); err != nil {
		t.Fatal(err)
	}
}

func TestOwnership(t *testing.T) {
	withZone(t, func(ctx context.Context, tx store.Tx, _ *route53.Zone) error {
		err := cmp.Or(route53.Domain{Name: "mine.edu.", AccountID: account}.Assign(ctx, tx, site),
			route53.Domain{Name: "lab.uni.edu.", AccountID: "222222222222"}.Assign(ctx, tx, site))
		for want, names := range map[route53.Claim]string{
			route53.Assigned:   "Mine.edu *.mine.edu. a.b.mine.edu *.111111111111.cloud.example",
			route53.Unassigned: "uni.edu notmine.edu *.other.uni.edu example.org",
			route53.Foreign: `lab.uni.edu \154ab.uni.edu *.uni.edu *.lab.uni.edu cloud.example *.cloud.example a..b
				222222222222.cloud.example a.r-1.elb.cloud.example API.example.org b.api.example.org *.example.org
				ip-1.r-1.compute.internal sts.r-1.amazonaws.com localhost`,
		} {
			for name := range strings.FieldsSeq(names) {
				if got, err := route53.Ownership(ctx, tx, site, account, name); got != want || err != nil {
					t.Errorf("Ownership(%s) = %d, %v; want %d", name, got, err, want)
				}
			}
		}
		return err
	})
}

func TestOldChangesAreDeleted(t *testing.T) {
	withZone(t, func(ctx context.Context, tx store.Tx, z *route53.Zone) error {
		for _, serial := range []int64{1, 2, 5000} {
			c := route53.Change{ID: fmt.Sprint(serial), AccountID: account, Serial: serial}
			if err := route53.Changes.Add(ctx, tx, c); err != nil {
				return err
			}
		}
		_, err1 := z.AddChange(ctx, tx, "")
		all, err2 := route53.Changes.All(ctx, tx)
		if len(all) != 3 || all[0].Serial != 2 || all[2].Serial != 5001 {
			t.Errorf("changes = %+v, want 2, 5000 and 5001", all)
		}
		return cmp.Or(err1, err2)
	})
}

func TestCheckFindsDamage(t *testing.T) {
	withZone(t, func(ctx context.Context, tx store.Tx, z *route53.Zone) error {
		check := route53.Module.Invariants[0]
		before, err1 := check(ctx, tx.Rx)
		bad := record.Set{Name: z.Name, Type: "A", Values: []string{"x"}}
		err2 := cmp.Or(route53.Records.Add(ctx, tx, route53.Record{ZoneID: z.ID, Set: bad}),
			route53.Records.Add(ctx, tx, route53.Record{ZoneID: "ZGONE", Set: bad}))
		after, err3 := check(ctx, tx.Rx)
		if len(before) != 0 || len(after) != 3 {
			t.Errorf("problems before the damage: %q, and after it: %q", before, after)
		}
		return cmp.Or(err1, err2, err3)
	})
}
