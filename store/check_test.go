package store

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"eucad/store/cloud"
)

// check returns what is wrong in db.
func check(t *testing.T, db *DB) (out []string) {
	t.Helper()
	all, err := TestCheckAny(t, db.file)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		out = append(out, p.Text)
	}
	return out
}

func TestCheck(t *testing.T) {
	sqliteOnly(t, "the checks run on a copy in SQLite")
	t.Parallel()
	db, ctx := open(t), t.Context()
	write := func(fn func(Tx) error) {
		t.Helper()
		if err := db.Write(ctx, fn); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx Tx) error {
		_, _, err := tx.NewAccessKey(ctx, "a")
		return errors.Join(err, Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
			tx.AddNetwork(ctx, new(cloud.NewDefaultNetwork("a", []string{"z1"}))), Nodes.Put(ctx, tx, cloud.Node{Name: "n"}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n", CPUs: 1,
				UserData: []byte("x")}), tx.PutSetting(ctx, "page-key", "secret"),
			Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", Node: "n", SizeGiB: 8,
				VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1"}}))
	})
	if wrong := check(t, db); len(wrong) > 0 {
		t.Errorf("wrong with a store that is sound: %v", wrong)
	}
	for _, tt := range []struct{ script, want string }{
		{`UPDATE volume SET instance_id = 'i-9'`, "names the instance i-9"},
		{`UPDATE subnet SET vpc_id = 'vpc-9'`, "names the vpc vpc-9"},
		{`INSERT INTO interface_group VALUES ('sg-9', 'eni-9')`, "names the security_group sg-9"},
		{`UPDATE node_use SET cpus = 7`, "the recorded usage of node n"},
		{`UPDATE setting SET value = 'sealed:AAAA' WHERE key = 'page-key'`, "secret of setting page-key"},
		{`UPDATE instance SET body = json_set(body, '$.SealedData', 'AAAA')`, "instance i-1: secret of user data"},
		{`UPDATE access_key SET body = json_set(body, '$.Sealed', 'AAAA')`, "key file does not decrypt it"},
		{`UPDATE account SET body = 'nonsense'`, "row account a of the store cannot be read"},
	} {
		err := db.Write(ctx, func(tx Tx) error { return tx.c.Script(tt.script) })
		if err != nil {
			t.Fatal(err)
		}
		if wrong := check(t, db); !strings.Contains(strings.Join(wrong, "\n"), tt.want) {
			t.Errorf("%s: found is %q, want %q", tt.script, wrong, tt.want)
		}
	}
}

// A store that this eucad has not brought up to date yet is not called damaged.
func TestCheckOlderStore(t *testing.T) {
	t.Parallel()
	name := storeBefore(t, "0012_limits.sql", "")
	if err := os.WriteFile(name+KeySuffix, make([]byte, keySize), 0o600); err != nil {
		t.Fatal(err)
	}
	problems, err := Check(t.Context(), name)
	if err != nil || len(problems) != 1 || problems[0].Fatal || !strings.Contains(problems[0].Text, "another version") {
		t.Errorf("wrong with an older store: %+v, %v", problems, err)
	}
}

// Whatever column names a row of another table is looked at, or there is a reason.
func TestReferencesAreWhole(t *testing.T) {
	sqliteOnly(t, "it reads SQLite's catalog")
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
	excused["cloudformation_stack.parent_id"] = "a retained stack outlives its parent"
	for _, column := range []string{"root_id", "version_id"} {
		excused["cloudformation_change_set."+column] = "CloudFormation's invariants look at it"
	}
	for _, r := range references {
		excused[string(r.kind)+"."+r.value] = "it is looked at"
	}
	for _, n := range Nouns(AllModules...) {
		excused[string(n.Kind)+".account_id"] = "it is looked at"
	}
	db := open(t)
	err := db.Read(t.Context(), func(rx Rx) error {
		columns, err := rx.texts(context.Background(), `SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_info(t.name) c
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
