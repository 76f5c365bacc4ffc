package schema

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/autoscaling"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
	"eucad/store/module/events"
	"eucad/store/storetest/moduletest"
)

const oldData = `{"UserData":"hunter2"}`

// asOldRelease stores a launch template and a client token as earlier releases did, and undoes the record of the data
// migrations.
func asOldRelease(ctx context.Context, tx store.Tx) error {
	v := cloud.TemplateVersion{TemplateID: "lt-1", AccountID: "a", Number: 1}
	err := errors.Join(ec2.Templates.Put(ctx, tx, cloud.Template{ID: "lt-1", AccountID: "a", Default: 1, Latest: 1}),
		ec2.TemplateVersions.Put(ctx, tx, v))
	v.Data = []byte(oldData)
	body, _ := json.Marshal(v)
	const addToken = `INSERT INTO client_token (account_id, action, token, hash, result, created)
		VALUES ('a', 'CreateLaunchTemplateVersion', ?, 'hash', ?, 0)`
	return errors.Join(err, tx.Exec(ctx, `UPDATE launch_template_version SET body = ?`, string(body)),
		tx.Exec(ctx, addToken, "kept", oldData), tx.Exec(ctx, addToken, "expired", strings.Repeat(oldData, 1000)),
		tx.Exec(ctx, `DELETE FROM client_token WHERE token = 'expired'`),
		tx.Exec(ctx, `DELETE FROM setting WHERE key LIKE 'migrated/%'`))
}

// upgradedSite returns a store on the selected engine, after fill has written it as an old release.
func upgradedSite(t *testing.T, fill func(*site)) *site {
	t.Parallel()
	s, stores := &site{T: t, file: filepath.Join(t.TempDir(), "eucad.db")}, moduletest.New(Modules()...)
	open := func() {
		var err error
		s.db, err = stores.Open(t, s.file)
		s.must(err)
	}
	open()
	put(s, store.Accounts, cloud.Account{ID: "a", Name: "alice", SessionEpoch: "now"})
	fill(s)
	s.write(asOldRelease)
	s.must(s.db.Close())
	open()
	t.Cleanup(func() { s.must(s.db.Close()) })
	if troubles := s.db.Troubles().All(); len(troubles) > 0 {
		t.Errorf("troubles: %v", troubles)
	}
	return s
}

func get[T any](s *site, table *store.Table[T], id string) (row T) {
	s.Helper()
	s.must(s.db.Read(s.Context(), func(rx store.Rx) (err error) {
		row, _, err = table.Find(s.Context(), rx, id)
		return err
	}))
	return row
}

func TestMigrationEncryptsUserData(t *testing.T) {
	s := upgradedSite(t, func(*site) {})
	v := get(s, ec2.TemplateVersions, "lt-1/1")
	s.must(s.db.Read(t.Context(), func(rx store.Rx) error {
		result, _, err := rx.Idempotent(t.Context(), "a", "CreateLaunchTemplateVersion", "kept", "hash")
		if err = errors.Join(err, ec2.OpenTemplateVersion(rx, &v)); result != oldData || string(v.Data) != oldData {
			t.Errorf("the token has %q and the version %q", result, v.Data)
		}
		return err
	}))
	v.Number++
	put(s, ec2.TemplateVersions, v)
	s.want(`SELECT id FROM launch_template_version WHERE instr(body, 'hunter2') > 0`)
	names, _ := filepath.Glob(s.file + "*")
	for _, name := range names {
		if b, err := os.ReadFile(name); err != nil || bytes.Contains(b, []byte("hunter2")) {
			t.Errorf("%s has the plaintext (%v)", name, err)
		}
	}
}

func TestMigrationOfAccountsAndImages(t *testing.T) {
	limits := func(kind string, n int64) cloud.Limits { return cloud.Limits{Set: map[string]int64{kind: n}} }
	s := upgradedSite(t, func(s *site) {
		put(s, store.Accounts, cloud.Account{ID: "lowered", Name: "lowered", Limits: limits("object-gib", 1)},
			cloud.Account{ID: "volumes", Name: "volumes", Limits: limits("gp3-gib", 1<<20)},
			cloud.Account{ID: "logs", Name: "logs", Limits: limits("log-bytes", cloud.NoLimit)})
		put(s, ec2.Images, cloud.Image{ID: "ami-1", AccountID: "a", Name: "own", Public: true},
			cloud.Image{ID: "ami-2", Name: "al2023", Origin: "amazon-linux-2023 sha256:00"},
			cloud.Image{ID: "ami-3", Name: "amzn2", Origin: "amazon-linux-2 sha256:00"})
	})
	for id, want := range map[string][2]int64{"lowered": {50, 50}, "volumes": {100, 50}, "logs": {50, 100}} {
		a := get(s, store.Accounts, id)
		got := [2]int64{a.Limits.Of(cloud.QuotaDiskShare), a.Limits.Of(cloud.QuotaDatabaseShare)}
		if got != want || !a.BlockPublicImages {
			t.Errorf("%s has the shares %v, want %v; it blocks public images: %t", id, got, want, a.BlockPublicImages)
		}
	}
	if get(s, store.Accounts, "a").BlockPublicImages {
		t.Error("an account with a public image blocks them")
	}
	s.want(`SELECT id FROM image WHERE body ->> 'ImdsSupport' = 'v2.0'`, "ami-2")
}

func TestMigrationOfZonesAndApprovals(t *testing.T) {
	const pinned = `{"Approval":{"Templates":[null]}}`
	s := upgradedSite(t, func(s *site) {
		put(s, ec2.Clusters, cloud.Cluster{Zone: "z", Head: "h", Version: "0.9.0"})
		put(s, autoscaling.Groups,
			autoscaling.Group{ID: "root's", AccountID: "a", Name: "1", Launch: []byte(`{"Approval":{},"Template":1}`)},
			autoscaling.Group{ID: "pinned", AccountID: "a", Name: "2", Launch: []byte(pinned)})
	})
	if z := get(s, ec2.Clusters, "z"); len(z.Heads) != 1 || z.Heads[0].Version != "0.9.0" || z.Pool().First() != "h" {
		t.Errorf("the zone is %+v", z)
	}
	for id, want := range map[string]string{"root's": `{"Approval":{"Renewable":true},"Template":1}`, "pinned": pinned} {
		if got := get(s, autoscaling.Groups, id).Launch; string(got) != want {
			t.Errorf("%s: %s, want %s", id, got, want)
		}
	}
}

func TestMigrationGivesOldWorkAnOrigin(t *testing.T) {
	known := &cloud.Origin{AccessKey: "key", Epochs: map[string]string{"a": "then"}}
	s := upgradedSite(t, func(s *site) {
		put(s, dlm.Policies, dlm.Policy{ID: "policy-1", AccountID: "a"},
			dlm.Policy{ID: "policy-2", AccountID: "a", Origin: known})
		put(s, events.Rules, events.Rule{ARN: "rule", AccountID: "a", RoleARN: "role", Targets: []events.Target{
			{RoleARN: "role"}, {ARN: "arn:aws:events:r:a:event-bus/b"}, {ARN: "arn:aws:sqs:r:a:q"}}})
		put(s, autoscaling.Groups, autoscaling.Group{ID: "group", AccountID: "a", Launch: []byte("{}"),
			Hooks: []autoscaling.Hook{{RoleARN: "role"}, {}}})
		put(s, ec2.Vpcs, cloud.Vpc{ID: "vpc-1", AccountID: "a"})
		put(s, ec2.FlowLogs, cloud.FlowLog{ID: "fl-1", AccountID: "a", VpcID: "vpc-1", Role: "role"},
			cloud.FlowLog{ID: "fl-2", AccountID: "a", VpcID: "vpc-1"})
		put(s, ec2.SpotRequests, cloud.SpotRequest{ID: "sir-1", AccountID: "a", State: cloud.SpotOpen})
		put(s, ec2.Fleets, cloud.Fleet{ID: "fleet-1", AccountID: "a", Type: cloud.FleetMaintain, Config: []byte(`{"A":1}`)})
	})
	var fleet struct {
		A        int
		Approval struct{ Origin *cloud.Origin }
	}
	s.must(json.Unmarshal(get(s, ec2.Fleets, "fleet-1").Config, &fleet))
	targets, hooks := get(s, events.Rules, "rule").Targets, get(s, autoscaling.Groups, "group").Hooks
	assumed := &cloud.Origin{Epochs: map[string]string{"a": "now"}}
	for name, origins := range map[string][2]*cloud.Origin{
		"policy":                {get(s, dlm.Policies, "policy-1").Origin, assumed},
		"newer policy":          {get(s, dlm.Policies, "policy-2").Origin, known},
		"target":                {targets[0].Origin, assumed},
		"bus":                   {targets[1].Origin, assumed},
		"target without a role": {targets[2].Origin, nil},
		"hook":                  {hooks[0].Origin, assumed},
		"hook without a role":   {hooks[1].Origin, nil},
		"flow log":              {get(s, ec2.FlowLogs, "fl-1").Origin, assumed},
		"flow log to a bucket":  {get(s, ec2.FlowLogs, "fl-2").Origin, nil},
		"Spot request":          {get(s, ec2.SpotRequests, "sir-1").Origin, assumed},
		"fleet":                 {fleet.Approval.Origin, assumed},
	} {
		if !reflect.DeepEqual(origins[0], origins[1]) || fleet.A != 1 {
			t.Errorf("%s: the origin is %+v, want %+v", name, origins[0], origins[1])
		}
	}
}

// The backup is migrated when it is opened. The store that it replaces may be, or not.
func TestRestoreOfAnOldBackupMigratesIt(t *testing.T) {
	for name, started := range map[string]bool{"after a start": true, "before the first start": false} {
		t.Run(name, func(t *testing.T) {
			s := siteOfAlice(t)
			put(s, dlm.Policies, dlm.Policy{ID: "policy-1", AccountID: "a"})
			s.write(asOldRelease)
			backup := s.backUp()
			if started {
				s.must(s.db.Close())
				s.open(s.file)
			}
			s.rewind(backup)
			if get(s, dlm.Policies, "policy-1").Origin == nil || get(s, ec2.TemplateVersions, "lt-1/1").Data != nil {
				t.Error("the restored rows are not migrated")
			}
		})
	}
}
