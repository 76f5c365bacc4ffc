package store

import (
	"errors"
	"strings"
	"testing"

	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

func TestCheckFindsWrongSlots(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), t.Context()
	r := cloud.CapacityReservation{ID: "cr-1", AccountID: "a", State: cloud.ReservationActive, Zone: "z", Type: "t",
		Count: 3, Size: cloud.Capacity{CPUs: 1, MemoryMiB: 1}}
	err := db.Write(ctx, func(tx Tx) error {
		return errors.Join(Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
			Nodes.Put(ctx, tx, cloud.Node{Name: "n", Zone: "z", CPUs: 3, MemoryMiB: 3}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n", Zone: "z",
				Type: "t", CPUs: 1, MemoryMiB: 1}),
			tx.PutReservation(ctx, &r, place.DefaultPolicy))
	})
	if wrong := check(t, db); err != nil || len(wrong) > 0 {
		t.Fatalf("a sound store: %v, %v", err, wrong)
	}
	for _, tt := range []struct{ script, want string }{
		{`INSERT INTO capacity_slot (reservation_id, node, cpus, memory_mib, disk_gib) VALUES ('cr-1', 'n', 1, 1, 0)`,
			"exceed the capacity of node n"},
		{`SELECT 1`, "the slots of the Capacity Reservation cr-1 do not add up"},
		{`UPDATE node_use SET reserved_disk_gib = 1`, "reserved capacity of node n differs"},
		{`UPDATE capacity_slot SET vacant = 1`, "does not match its instance"},
		{`UPDATE capacity_slot SET instance_id = ''`, "i-1 has no slot"},
	} {
		if err := db.Write(ctx, func(tx Tx) error { return tx.c.Script(tt.script) }); err != nil {
			t.Fatal(err)
		}
		if wrong := check(t, db); !strings.Contains(strings.Join(wrong, "\n"), tt.want) {
			t.Errorf("%s: found %q, want %q", tt.script, wrong, tt.want)
		}
	}
}
