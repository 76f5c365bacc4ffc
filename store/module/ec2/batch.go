package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// batchSize is how many decoded rows the functions in this file hold at once. They serve passes over a whole cloud,
// whose rows take hundreds of MiB together.
const batchSize = 512

var (
	runningAmong          = Instances.Where("state = 'running' AND id " + store.InList)
	volumesServedBetween  = Volumes.Where(servedIn + " AND id >= ? AND id <= ?")
	interfacesOfInstances = Interfaces.Where("instance_id <> '' AND instance_id " + store.InList)
)

// RunningIDs returns the IDs of all running instances, in order.
func RunningIDs(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM instance WHERE state = 'running' ORDER BY id`)
}

// EachRunning calls visit with those of the instances that are running.
func EachRunning(ctx context.Context, rx store.Rx, ids []string, visit func(*cloud.Instance) error) error {
	for batch := range slices.Chunk(ids, batchSize) {
		rows, err := Instances.Query(ctx, rx, runningAmong, store.List(batch))
		for n := 0; n < len(rows) && err == nil; n++ {
			err = visit(&rows[n])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// EachVolumeServedIn calls visit with each volume that VolumesServedIn would return.
func EachVolumeServedIn(ctx context.Context, rx store.Rx, zone string, visit func(*cloud.Volume)) error {
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return err
	}
	ids, err := rx.Column(ctx, `SELECT id FROM volume ORDER BY id`)
	if err != nil {
		return err
	}
	zones := store.List(aliases.Sharing(zone))
	for batch := range slices.Chunk(ids, batchSize) {
		rows, err := Volumes.Query(ctx, rx, volumesServedBetween, zones, batch[0], batch[len(batch)-1])
		if err != nil {
			return err
		}
		for n := range rows {
			visit(&rows[n])
		}
	}
	return nil
}

// InterfacesOfInstances returns the interfaces that are attached to any of the instances.
func InterfacesOfInstances(ctx context.Context, rx store.Rx, ids []string) ([]cloud.Interface, error) {
	return Interfaces.Query(ctx, rx, interfacesOfInstances, store.List(ids))
}

// EachInstanceOwner calls visit with the account and zone of those of the instances that exist. It decodes no row.
// A service guest counts as its tenant's.
func EachInstanceOwner(ctx context.Context, rx store.Rx, ids []string, visit func(id, account, zone string)) error {
	rows, err := rx.Query(ctx, `SELECT id, COALESCE(body ->> '$.Service.Tenant', account_id), body ->> 'Zone'
		FROM instance WHERE id `+store.InList, store.List(ids))
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var id, account, zone string
		if err := rows.Scan(&id, &account, &zone); err != nil {
			return err
		}
		visit(id, account, zone)
	}
	return rows.Err()
}

// CountInstances returns how many an account has, in any state.
func CountInstances(ctx context.Context, rx store.Rx, account string) (n int, err error) {
	err = rx.Row(ctx, `SELECT COUNT(*) FROM instance WHERE account_id = ?`, account).Scan(&n)
	return n, err
}
