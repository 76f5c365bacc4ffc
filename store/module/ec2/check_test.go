package ec2

import (
	"errors"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/storetest/moduletest"
)

// check returns what is wrong in a store.
func check(t *testing.T, file string) (out []string) {
	t.Helper()
	all, err := stores.Check(t, file)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		out = append(out, p.Text)
	}
	return out
}

func TestCheck(t *testing.T) {
	moduletest.SQLiteOnly(t, "the checks run on a copy in SQLite")
	t.Parallel()
	file := tempFile(t)
	db, ctx := openFile(t, file), t.Context()
	write := func(fn func(store.Tx) error) {
		t.Helper()
		if err := db.Write(ctx, fn); err != nil {
			t.Fatal(err)
		}
	}
	write(func(tx store.Tx) error {
		_, _, err := tx.NewAccessKey(ctx, "a")
		return errors.Join(err, store.Accounts.Put(ctx, tx, cloud.Account{ID: "a", Name: "alice"}),
			AddNetwork(ctx, tx, new(cloud.NewDefaultNetwork("a", []string{"z1"}))), Nodes.Put(ctx, tx, cloud.Node{Name: "n"}),
			Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Node: "n", CPUs: 1,
				UserData: []byte("x")}), tx.PutSetting(ctx, "page-key", "secret"),
			Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", Node: "n", SizeGiB: 8,
				VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1"}}))
	})
	if wrong := check(t, file); len(wrong) > 0 {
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
		err := db.Write(ctx, func(tx store.Tx) error { return runScript(ctx, tx, tt.script) })
		if err != nil {
			t.Fatal(err)
		}
		if wrong := check(t, file); !strings.Contains(strings.Join(wrong, "\n"), tt.want) {
			t.Errorf("%s: found is %q, want %q", tt.script, wrong, tt.want)
		}
	}
}
