package ec2

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// NewInstanceID returns the ID for a new instance. Those of a scratch store are consecutive, so that a replay is
// repeatable although policies see them. Like real IDs they ascend, and they sort after those of a backup.
func NewInstanceID(tx store.Tx) string {
	if _, ok := tx.Scratch(); !ok {
		return cloud.NewID("i")
	}
	s := stateOf(tx)
	s.scratchIDs++
	return fmt.Sprintf("i-f%016x", s.scratchIDs)
}

// DeleteSpotPrices deletes the price history of a type that a replay no longer offers.
func DeleteSpotPrices(ctx context.Context, tx store.Tx, instanceType string) error {
	return tx.Exec(ctx, `DELETE FROM spot_price WHERE type = ?`, instanceType)
}

// copyFleet is ReadFleet for a scratch store, whose reads use the writer's connection and so can use its cache. A
// replay runs a pass after most VMs, and decoding every node each time would cost far more than the VMs do.
func copyFleet(ctx context.Context, tx store.Tx) (place.Fleet, error) {
	cached, err := Fleet(ctx, tx)
	f := slices.Clone(cached)
	for n := range f {
		f[n].Turn = 0
	}
	return f, err
}

// accountIndexed are the tables with a row for each instance. A replay reads them by account only to delete one.
var accountIndexed = []store.Kind{KindInstance, KindInterface, KindVolume, KindSpotRequest}

// Indexes and triggers that TrimSchema drops.
const (
	unusedIndexes = `instance_reservation instance_gone instance_placement_group spot_request_due
		volume_hash volume_ending volume_at_work volume_snapshot volume_impaired volume_bin_due volume_bin_account
		volume_move_rank`
	unusedTriggers = `slot_instance_new slot_instance_old slot_instance_change instance_use_next_new
		volume_use_new volume_use_old volume_use_move interface_old interface_old_prefixes`

	// releaseAddress replaces interface_old, which builds temporary tables for the lists in the row.
	releaseAddress = `CREATE TRIGGER interface_old AFTER DELETE ON interface BEGIN
		DELETE FROM private_address
			WHERE vpc_id = OLD.vpc_id AND subnet_id = OLD.subnet_id AND ip = OLD.body ->> '$.PrivateIP';
		DELETE FROM interface_group WHERE group_id = OLD.body ->> '$.Groups[0]' AND interface_id = OLD.id;
		END`
)

// TrimSchema drops the indexes and triggers that the VMs of a trace do not need, and that would take a large part of
// their time. It is for an empty scratch store, whose accounts have no quotas and whose instances each get one network
// volume, one address and one security group. The use of quotas is counted only if p reads it.
//
// Call IndexAccounts before an account is deleted.
func TrimSchema(ctx context.Context, tx store.Tx, p place.Policy) error {
	triggers, err := tx.Column(ctx, `SELECT name FROM sqlite_schema
		WHERE type = 'trigger' AND name GLOB 'use_*' AND NOT (? AND tbl_name NOT IN ('volume', 'interface'))`,
		place.Admits(p))
	var statements []string
	for _, name := range append(triggers, strings.Fields(unusedTriggers)...) {
		statements = append(statements, "DROP TRIGGER "+name)
	}
	for name := range strings.FieldsSeq(unusedIndexes) {
		statements = append(statements, "DROP INDEX "+name)
	}
	for _, table := range accountIndexed {
		statements = append(statements, fmt.Sprintf("DROP INDEX %s_account", table))
	}
	for _, s := range append(statements, releaseAddress) {
		if err == nil {
			err = tx.Exec(ctx, s)
		}
	}
	return err
}

// IndexAccounts restores the indexes by account, if TrimSchema has dropped them.
func IndexAccounts(ctx context.Context, tx store.Tx) error {
	for _, table := range accountIndexed {
		err := tx.Exec(ctx, fmt.Sprintf(`CREATE INDEX IF NOT EXISTS %s_account ON %[1]s (account_id, id)`, table))
		if err != nil {
			return err
		}
	}
	return nil
}
