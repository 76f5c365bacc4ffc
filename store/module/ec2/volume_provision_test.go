package ec2

import (
	"testing"

	"eucad/store"
)

// Of the volumes of an earlier version, only those of a launch in progress may still be created.
func TestUpgradeMarksUnprovisionedVolumes(t *testing.T) {
	t.Parallel()
	db, err := store.Open(storeBefore(t, "0033_unprovisioned.sql", `
		INSERT INTO instance (id, account_id, reservation_id, state, since, node, cpus, memory_mib, body) VALUES
			('i-launching', 'a', 'r', 'pending', 0, '', 0, 0, '{"Boot":1}'),
			('i-restarting', 'a', 'r', 'pending', 0, '', 0, 0, '{"Boot":2}'),
			('i-running', 'a', 'r', 'running', 0, '', 0, 0, '{"Boot":1}');
		INSERT INTO volume (id, account_id, instance_id, node, size_gib, hash, body)
			SELECT 'vol-' || id, 'a', id, '', 1, '', json_object('ID', 'vol-' || id, 'AccountID', 'a', 'InstanceID', id,
				'State', 'in-use', 'Pool', 'network', 'Zone', 'az1', 'SizeGiB', 1) FROM instance`), store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Read(t.Context(), func(rx store.Rx) error {
		all, err := VolumesServedIn(t.Context(), rx, "az1")
		if len(all) != 3 {
			t.Errorf("the zone has %d volumes, want 3", len(all))
		}
		for _, v := range all {
			if got, want := v.MayCreate(), v.InstanceID == "i-launching"; got != want {
				t.Errorf("%s may be created: %v, want %v", v.ID, got, want)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
