// Package trim drops the indexes and triggers of EC2's tables that the replay of a trace does not need. Maintaining
// them would take a large part of its time.
package trim

import (
	"context"
	"fmt"
	"strings"

	"eucad/store"
	"eucad/store/module/ec2"
)

// Needs describes what a replay does besides launching, preempting and terminating instances.
type Needs struct {
	AccountUse bool // its policy reads what accounts use
	Nodes      bool // it lists the instances of a node, or moves them to another
}

// Objects that are dropped, by name.
const (
	indexes = `instance_reservation instance_gone instance_placement_group spot_request_due volume_hash volume_ending
		volume_at_work volume_snapshot volume_impaired volume_bin_due volume_bin_account volume_move_rank instance_impaired`
	triggers = `slot_instance_new slot_instance_old slot_instance_change instance_use_next_new volume_use_new
		volume_use_old volume_use_move interface_old interface_old_prefixes`

	// Dropped unless Needs.Nodes is set.
	nodeIndexes  = `instance_node instance_moving instance_restarting volume_alone`
	nodeTriggers = `instance_use_next instance_use_next_old`
)

// releaseAddress replaces the trigger of the same name, which builds temporary tables for the lists in the row.
const releaseAddress = `CREATE TRIGGER interface_old AFTER DELETE ON interface BEGIN
	DELETE FROM private_address
		WHERE vpc_id = OLD.vpc_id AND subnet_id = OLD.subnet_id AND ip = OLD.body ->> '$.PrivateIP';
	DELETE FROM interface_group WHERE group_id = OLD.body ->> '$.Groups[0]' AND interface_id = OLD.id;
	END`

// byAccount are the tables with a row for each instance. A replay reads them by account only to delete one.
var byAccount = []store.Kind{ec2.KindInstance, ec2.KindInterface, ec2.KindVolume, ec2.KindSpotRequest}

// Schema trims an empty scratch store. Its accounts must have no quotas or reservations, and each instance one network
// volume, one address and one security group. Call IndexAccounts before an account is deleted.
func Schema(ctx context.Context, tx store.Tx, needs Needs) error {
	quotas, err := tx.Column(ctx, `SELECT name FROM sqlite_schema
		WHERE type = 'trigger' AND name GLOB 'use_*' AND (NOT ? OR tbl_name IN ('volume', 'interface'))`, needs.AccountUse)
	run := func(statement string) {
		if err == nil {
			err = tx.Exec(ctx, statement)
		}
	}
	drop := func(what string, names []string) {
		for _, name := range names {
			run("DROP " + what + " " + name)
		}
	}
	drop("TRIGGER", append(quotas, strings.Fields(triggers)...))
	drop("INDEX", strings.Fields(indexes))
	if !needs.Nodes {
		drop("TRIGGER", strings.Fields(nodeTriggers))
		drop("INDEX", strings.Fields(nodeIndexes))
	}
	for _, table := range byAccount {
		run(fmt.Sprintf("DROP INDEX %s_account", table))
	}
	run(releaseAddress)
	return err
}

// IndexAccounts restores the indexes by account, if Schema has dropped them.
func IndexAccounts(ctx context.Context, tx store.Tx) error {
	for _, table := range byAccount {
		err := tx.Exec(ctx, fmt.Sprintf(`CREATE INDEX IF NOT EXISTS %s_account ON %[1]s (account_id, id)`, table))
		if err != nil {
			return err
		}
	}
	return nil
}
