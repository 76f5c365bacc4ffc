package store

import (
	"fmt"
	"testing"

	"eucad/store/cloud"
)

// SQLite uses a partial index only for a query that repeats its condition. Otherwise it silently scans the table.
func TestPartialIndexesAreUsed(t *testing.T) {
	sqliteOnly(t, "it reads SQLite's counters")
	const rows = 20
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx Tx) error {
		for n := range rows {
			i := cloud.Instance{ID: fmt.Sprint("i-", n), AccountID: "a", State: cloud.Running, Node: "n1", CPUs: 1}
			if err := Instances.Add(ctx, tx, i); err != nil {
				return err
			}
			if err := Gateways.Add(ctx, tx, cloud.Gateway{ID: fmt.Sprint("igw-", n), AccountID: "a"}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.StatementCounts(ctx); err != nil {
		t.Fatal(err)
	}

	check := func(_ any, err error) {
		if err != nil {
			t.Error(err)
		}
	}
	check(nil, db.Write(ctx, func(tx Tx) error {
		check(tx.Victims(ctx).On("n1"))
		check(tx.InstancesInPlacementGroup(ctx, "pg-1"))
		check(tx.InstancesMoving(ctx))
		check(tx.InstancesFencing(ctx))
		check(tx.InstancesNoticed(ctx))
		check(tx.InstancesUnblocked(ctx))
		_, _, err := tx.GatewayOfVpc(ctx, "vpc-1")
		return err
	}))

	counts, err := db.StatementCounts(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for query, n := range counts {
		if n.Scanned > rows/2 {
			t.Errorf("scanned %d rows: %s", n.Scanned, query)
		}
	}
}
