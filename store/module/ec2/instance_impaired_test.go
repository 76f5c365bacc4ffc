package ec2

import (
	"slices"
	"testing"

	"eucad/store"
)

func TestUpgradeFindsImpairedInstances(t *testing.T) {
	t.Parallel()
	db, err := store.Open(storeBefore(t, "0108_instance_impaired.sql", `
		INSERT INTO instance (id, account_id, reservation_id, state, since, node, cpus, memory_mib, body)
		SELECT column1, column2, 'r', column3, 0, '', 0, 0,
			json_set(column4, '$.ID', column1, '$.AccountID', column2, '$.State', column3) FROM (VALUES
			('i-lost', 'a', 'running', '{"Boot":1,"Impaired":true}'),
			('i-unstartable', 'a', 'running', '{"Boot":1,"Unstartable":true}'),
			('i-hung', 'a', 'running', '{"Boot":2,"FailedBoot":2}'),
			('i-rebooted', 'a', 'running', '{"Boot":3,"FailedBoot":2}'),
			('i-healthy', 'a', 'running', '{"Boot":1}'),
			('i-stopped', 'a', 'stopped', '{"Boot":1,"Impaired":true}'),
			('i-foreign', 'b', 'running', '{"Boot":1,"Impaired":true}'))`), store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var got []string
	err = db.Read(t.Context(), func(rx store.Rx) error {
		all, err := InstancesImpaired(t.Context(), rx, "a", 10)
		for _, i := range all {
			got = append(got, i.ID)
		}
		return err
	})
	if want := []string{"i-hung", "i-lost", "i-unstartable"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("impaired: %v, %v; want %v", got, err, want)
	}
}
