package ec2

import (
	"fmt"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/storetest/moduletest"
)

// SQLite uses a partial index only for a query that repeats its condition. Otherwise it silently scans the table.
func TestPartialIndexesAreUsed(t *testing.T) {
	moduletest.SQLiteOnly(t, "it reads SQLite's counters")
	const rows = 20
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx store.Tx) error {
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
	check(nil, db.Write(ctx, func(tx store.Tx) error {
		check(Victims(ctx, tx).On("n1"))
		check(InstancesInPlacementGroup(ctx, tx.Rx, "pg-1"))
		check(InstancesMoving(ctx, tx.Rx))
		check(InstancesFencing(ctx, tx.Rx))
		check(InstancesNoticed(ctx, tx.Rx))
		check(InstancesUnblocked(ctx, tx.Rx))
		_, _, err := GatewayOfVpc(ctx, tx.Rx, "vpc-1")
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
