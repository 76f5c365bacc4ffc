package ec2

import (
	"errors"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

func TestCheckFindsWrongSlots(t *testing.T) {
	t.Parallel()
	file := tempFile(t)
	db, ctx := openFile(t, file), t.Context()
	r := cloud.CapacityReservation{ID: "cr-1", AccountID: "a", State: cloud.ReservationActive, Zone: "z", Type: "t",
		Count: 3, Size: cloud.Capacity{CPUs: 1, MemoryMiB: 1}}
	err := db.Write(ctx, func(tx store.Tx) error {
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
			Nodes.Put(ctx, tx, cloud.Node{Name: "n", Zone: "z", CPUs: 3, MemoryMiB: 3}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n", Zone: "z",
				Type: "t", CPUs: 1, MemoryMiB: 1}),
			PutReservation(ctx, tx, &r, place.DefaultPolicy))
	})
	if wrong := check(t, file); err != nil || len(wrong) > 0 {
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
		if err := db.Write(ctx, func(tx store.Tx) error { return runScript(ctx, tx, tt.script) }); err != nil {
			t.Fatal(err)
		}
		if wrong := check(t, file); !strings.Contains(strings.Join(wrong, "\n"), tt.want) {
			t.Errorf("%s: found %q, want %q", tt.script, wrong, tt.want)
		}
	}
}
