package schema

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest/moduletest"
)

var stores = moduletest.New(Modules()...)

func open(t *testing.T) *store.DB {
	t.Helper()
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// keptRows are tables with an account_id whose rows outlive the account.
var keptRows = map[string]string{"audit": "the trail is the cloud's"}

// TestNouns asks each noun for its parts: a table that is as it must be, and
// ids that package cloud knows. A table that keeps bodies must be some noun's.
func TestNouns(t *testing.T) {
	moduletest.SQLiteOnly(t, "it reads SQLite's catalog")
	db, ctx := open(t), t.Context()
	db.Write(ctx, func(tx store.Tx) error {
		kinds := map[string]bool{}
		for _, n := range store.Nouns(Modules()...) {
			kinds[string(n.Kind)] = true
			strict, err := tx.Column(ctx, `SELECT CAST(strict AS TEXT) FROM pragma_table_list WHERE name = ?`, string(n.Kind))
			if err != nil || len(strict) != 1 || strict[0] != "1" {
				t.Errorf("%s: no migration makes a STRICT table of that name (%v, %v)", n.Kind, strict, err)
			}
			cols := columnsOf(t, tx, string(n.Kind))
			for _, c := range []string{"id", "account_id", "body"} {
				if _, ok := cols[c]; !ok {
					t.Errorf("%s: its table has no column %s", n.Kind, c)
				}
			}
			for _, p := range n.Prefixes {
				if cloud.ResourceType(p+"-0") == "" {
					t.Errorf("%s: store/cloud/id.go does not know ids that begin with %s-", n.Kind, p)
				}
			}
			if len(n.Prefixes) > 0 && (len(n.Uses) > 0) == (n.NotLimited != "") {
				t.Errorf("%s: say what an account may have of it (Uses), or else why it needs no limit (NotLimited)", n.Kind)
			}
			if (len(n.Prefixes) > 0) != (n.Describe != "") && n.Kind != ec2.KindCluster {
				t.Errorf("%s: ids %v, but listed by action %q", n.Kind, n.Prefixes, n.Describe)
			}
		}
		for _, name := range tables(t, tx) {
			if _, ok := columnsOf(t, tx, name)["body"]; ok && !kinds[name] {
				t.Errorf("%s: a table of nouns that is in no module", name)
			}
		}
		return nil
	})
}

// An account that is deleted leaves no row in any table, be it of a noun or not.
func TestDeleteAccountLeavesNothing(t *testing.T) {
	moduletest.SQLiteOnly(t, "it reads SQLite's catalog")
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx store.Tx) error {
		if err := tx.Exec(ctx, `PRAGMA defer_foreign_keys = 1`); err != nil {
			return err
		}
		var filled []string
		for _, name := range tables(t, tx) {
			cols := columnsOf(t, tx, name)
			if _, ok := cols["account_id"]; !ok || keptRows[name] != "" {
				continue
			}
			filled = append(filled, name)
			var names, values []string
			for c, typ := range cols {
				v := "'x'"
				switch {
				case c == "account_id":
					v = "'a'"
				case c == "body": // triggers read it
					v = "'{}'"
				case typ == "BLOB":
					v = "x''"
				case typ == "INTEGER":
					v = "0"
				}
				names, values = append(names, c), append(values, v)
			}
			if err := tx.Exec(ctx, fmt.Sprintf(`INSERT INTO %s (%s) VALUES (%s)`, name, strings.Join(names, ", "),
				strings.Join(values, ", "))); err != nil {
				return fmt.Errorf("fill %s: %w", name, err)
			}
		}
		if err := tx.DeleteAccount(ctx, cloud.Account{ID: "a"}); err != nil {
			return err
		}
		for _, name := range filled {
			left, err := tx.Column(ctx, `SELECT account_id FROM `+name+` WHERE account_id = 'a'`)
			if err != nil || len(left) > 0 {
				t.Errorf("%s: the deletion of an account leaves %d rows, %v", name, len(left), err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func tables(t *testing.T, tx store.Tx) []string {
	all, err := tx.Column(context.Background(), `SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name`)
	if err != nil {
		t.Error(err)
	}
	return slices.DeleteFunc(all, func(name string) bool { return strings.HasPrefix(name, "sqlite_") })
}

// columnsOf returns the columns of a table with their types.
func columnsOf(t *testing.T, tx store.Tx, table string) map[string]string {
	t.Helper()
	all, err := tx.Column(context.Background(), `SELECT name || ' ' || type FROM pragma_table_info(?)`, table)
	if err != nil {
		t.Error(err)
	}
	out := map[string]string{}
	for _, c := range all {
		name, typ, _ := strings.Cut(c, " ")
		out[name] = typ
	}
	return out
}

// Whatever column names a row of another table is looked at, or there is a reason.
func TestReferencesAreWhole(t *testing.T) {
	moduletest.SQLiteOnly(t, "it reads SQLite's catalog")
	t.Parallel()
	excused := map[string]string{
		"instance.reservation_id": "no table has reservations",
		"stray.instance_id":       "the instance may be gone before what is left of it",
		"address.association_id":  "it is no row",
		"console.account_id":      "it outlives its account by an hour at most", "image_launch.account_id": "any account",
		"image_launch.image_id": "SQLite holds it", "client_token.account_id": "as console", "tag.account_id": "as console",
		"tag.resource_id": "of any kind", "audit.account_id": "it outlives the account",
		"audit.request_id":           "it is no row",
		"dlm_backup.policy_id":       "SQLite holds it",
		"snapshot_block.snapshot_id": "SQLite holds it",
		"snapshot_share.snapshot_id": "SQLite holds it", "snapshot_share.account_id": "any account",

		"access_key.user_id": "IAM's invariants look at it", "iam_mfa_device.user_id": "IAM's invariants look at it",
		"elb_health.node": "ELB's invariants look at it", "elb_load_balancer.vpc_id": "ELB's invariants look at it",
		"kms_alias.key_id": "KMS's invariants look at it", "kms_grant.key_id": "KMS's invariants look at it",
	}
	for _, table := range []string{"member", "refresh", "policy", "scheduled_action"} {
		excused["autoscaling_"+table+".group_id"] = "Auto Scaling's invariants look at it"
	}
	for _, table := range []string{"version", "resource", "events", "change_set", "export", "import", "signal"} {
		excused["cloudformation_"+table+".stack_id"] = "SQLite holds it"
	}
	excused["cloudformation_drift.stack_id"] = "SQLite holds its resource"
	excused["cloudformation_resource.logical_id"] = "it is no row"
	excused["cloudformation_resource.physical_id"] = "of any kind, and it may have been deleted outside its stack"
	excused["cloudformation_stack.parent_id"] = "a retained stack outlives its parent"
	for _, column := range []string{"root_id", "version_id"} {
		excused["cloudformation_change_set."+column] = "CloudFormation's invariants look at it"
	}
	for _, column := range []string{"command.association_id", "invocation.instance_id",
		"association_target.association_id", "association_target.instance_id"} {
		excused["ssm_"+column] = "the record of a run may outlive it"
	}
	for _, column := range []string{"instance.database_id", "cluster.database_id"} {
		excused["rds_"+column] = "RDS's invariants look at it"
	}
	excused["rds_instance.resource_id"] = "it is the instance's own"
	excused["rds_snapshot.database_id"] = "a manual snapshot outlives its database"
	excused["account_use.account_id"] = "it is looked at"
	for _, m := range Modules() {
		for _, r := range m.References {
			excused[string(r.Kind)+"."+r.Value] = "it is looked at"
		}
	}
	for _, n := range store.Nouns(Modules()...) {
		excused[string(n.Kind)+".account_id"] = "it is looked at"
	}
	db := open(t)
	err := db.Read(t.Context(), func(rx store.Rx) error {
		columns, err := rx.Column(context.Background(), `SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_info(t.name) c
			WHERE t.type = 'table' AND (c.name LIKE '%\_id' ESCAPE '\' OR c.name = 'node' AND t.name <> 'node_use')`)
		for _, c := range columns {
			if excused[c] == "" {
				t.Errorf("nothing looks whether what %s names is there", c)
			}
		}
		if len(columns) < 20 {
			t.Errorf("only the columns %v were found", columns)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
