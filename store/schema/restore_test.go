package schema

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
	"eucad/store/module/iam"
	"eucad/store/module/kms"
	"eucad/store/module/sqs"
)

func siteOfAlice(t *testing.T) *site {
	t.Parallel()
	s := newSite(t, Modules())
	put(s, store.Accounts, cloud.Account{ID: "a", Name: "alice"})
	return s
}

func put[T any](s *site, table *store.Table[T], rows ...T) {
	s.Helper()
	s.write(func(ctx context.Context, tx store.Tx) (err error) {
		for _, row := range rows {
			err = errors.Join(err, table.Put(ctx, tx, row))
		}
		return err
	})
}

func remove[T any](s *site, table *store.Table[T], row T) {
	s.Helper()
	s.write(func(ctx context.Context, tx store.Tx) error { return table.Delete(ctx, tx, row) })
}

func key(id string) cloud.AccessKey { return cloud.AccessKey{ID: id, AccountID: "a"} }

func user(id, name string) iam.Entity {
	return iam.Entity{ID: id, AccountID: "a", Type: iam.User, Path: "/", Name: name}
}

const activeKeys = `SELECT id FROM access_key WHERE NOT body ->> 'Inactive' ORDER BY id`

func TestRestoreKeepsAccountDeleted(t *testing.T) {
	s := siteOfAlice(t)
	put(s, store.AccessKeys, key("k"))
	backup := s.backUp()
	s.write(func(ctx context.Context, tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: "a"}) })
	for range 2 {
		rows := s.restore(backup).Rows
		if fmt.Sprint(rows) != "[account a (alice)]" || rows[0].Outcome != store.DeletionKept {
			t.Errorf("the report has %v", rows)
		}
		s.want(`SELECT id FROM account UNION ALL SELECT id FROM access_key`)
	}
	s.restore(backup, "alice")
	s.want(`SELECT id FROM account WHERE body ->> 'SessionEpoch' <> ''`, "a")
	s.want(activeKeys, "k")
	s.restore(backup) // the operator's decision is now the newest
	s.want(activeKeys, "k")
}

func TestBringBackNeedsTheParent(t *testing.T) {
	s := siteOfAlice(t)
	k := cloud.AccessKey{ID: "k", AccountID: "a", UserID: "u"}
	put(s, iam.Entities, user("u", "bob"))
	put(s, store.AccessKeys, k, key("other"))
	backup := s.backUp()
	remove(s, store.AccessKeys, k)
	remove(s, store.AccessKeys, key("other"))
	remove(s, iam.Entities, user("u", "bob"))
	put(s, iam.Entities, user("successor", "bob"))
	for name, want := range map[string]string{"k": "stays deleted", "typo": "has no account"} {
		if _, err := s.tryRestore(backup, nil, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("bringing back %s: %v", name, err)
		}
	}
	s.restore(backup, "k", "arn:aws:iam::a:user/bob")
	s.want(activeKeys, "k")
	s.want(`SELECT id FROM iam_entity`, "u")
}

func TestRestoreKeepsSwappedNames(t *testing.T) {
	s := siteOfAlice(t)
	put(s, iam.Entities, user("1", "x"), user("2", "y"))
	backup := s.backUp()
	put(s, iam.Entities, user("1", "z"), user("2", "x"), user("1", "y"))
	s.restore(backup)
	s.want(`SELECT name FROM iam_entity ORDER BY id`, "y", "x")
}

// On a new host, the store from an older backup is newer than the right backup, but knows less.
func TestOlderBackupFirstOnANewHost(t *testing.T) {
	s := siteOfAlice(t)
	put(s, store.AccessKeys, key("deleted"), key("disabled"), key("deleted later"))
	older := s.backUp()
	remove(s, store.AccessKeys, key("deleted"))
	put(s, store.AccessKeys, cloud.AccessKey{ID: "disabled", AccountID: "a", Inactive: true}, key("new"))
	right := s.backUp()

	_, err := s.tryRestore(older, os.Remove)
	s.must(err)
	for _, id := range []string{"deleted", "disabled"} {
		put(s, store.AccessKeys, cloud.AccessKey{ID: id, AccountID: "a", Used: time.Now()})
	}
	remove(s, store.AccessKeys, key("deleted later"))
	for _, backup := range []string{right, older} {
		if !s.restore(backup).Incomplete {
			t.Error("the report hides that a store is lost")
		}
		s.want(activeKeys, "new")
	}
}

// A rollback by hand leaves a replaced store that has a higher revision, but not the latest decisions.
func TestRestoreAfterManualRollback(t *testing.T) {
	s := siteOfAlice(t)
	put(s, store.AccessKeys, key("leaked"))
	backup, copied := s.backUp(), s.backUp()
	put(s, store.AccessKeys, key("1"), key("2"), key("3"))
	s.replaced = []string{s.file}
	s.must(errors.Join(s.db.Close(), os.Link(s.file+store.KeySuffix, copied+store.KeySuffix)))
	s.open(copied)
	remove(s, store.AccessKeys, key("leaked"))
	if !s.restore(backup).Incomplete {
		t.Error("the report hides that a store was left out")
	}
	s.want(activeKeys)
}

func TestRestoreReadsAroundDamage(t *testing.T) {
	s := siteOfAlice(t)
	var keys []cloud.AccessKey
	for n := range 100 {
		keys = append(keys, key(fmt.Sprintf("key-%02d", n)))
	}
	put(s, store.AccessKeys, keys...)
	backup := s.backUp()
	remove(s, store.AccessKeys, keys[98])
	keys[99].Inactive, keys[10].UsedFor = true, "damaged page"
	put(s, store.AccessKeys, keys[99], keys[10])
	report, err := s.tryRestore(backup, func(name string) error {
		data, err := os.ReadFile(name)
		clear(data[bytes.Index(data, []byte("damaged page"))&^4095:][:4096])
		return errors.Join(err, os.WriteFile(name, data, 0o600))
	})
	if active := s.column(activeKeys); err != nil || len(active) != 98 || active[97] != "key-97" ||
		!slices.Equal(report.Damaged, []store.Kind{store.KindAccessKey}) {
		t.Errorf("active keys: %v; damaged: %v; %v", active, report.Damaged, err)
	}
}

func TestRestoreInDoubtSkipsOverdueActions(t *testing.T) {
	s := siteOfAlice(t)
	put(s, autoscaling.ScheduledActions,
		autoscaling.ScheduledAction{ARN: "overdue", AccountID: "a", Next: time.Now().Add(-time.Hour)},
		autoscaling.ScheduledAction{ARN: "future", AccountID: "a", Next: time.Now().Add(time.Hour)})
	backup := s.backUp()
	s.restore(backup)
	s.want(`SELECT id FROM autoscaling_scheduled_action ORDER BY id`, "future", "overdue")
	_, err := s.tryRestore(backup, os.Remove)
	s.must(err)
	s.want(`SELECT id FROM autoscaling_scheduled_action`, "future")
}

func TestRestoreDisablesDeletedKMSKey(t *testing.T) {
	s := siteOfAlice(t)
	s.write(func(ctx context.Context, tx store.Tx) error {
		return new(kms.NewKey(tx.Rx, "us-east-1", "a")).Save(ctx, tx)
	})
	backup := s.backUp()
	s.write(func(ctx context.Context, tx store.Tx) error { return tx.Exec(ctx, `DELETE FROM kms_key`) })
	s.restore(backup)
	s.want(`SELECT body ->> 'State' FROM kms_key`, string(kms.Disabled))
}

func TestDeletedResourcesReturnWithoutGrants(t *testing.T) {
	s := siteOfAlice(t)
	queue := sqs.Queue{ARN: "q", AccountID: "a", Policy: `{"Statement":[{"Effect":"Allow"},{"Effect":"Deny"}]}`}
	snapshot := cloud.Snapshot{ID: "snap-1", AccountID: "a", Public: true, ShareWith: []string{"b"}}
	put(s, sqs.Queues, queue)
	put(s, ec2.Snapshots, snapshot)
	backup := s.backUp()
	remove(s, sqs.Queues, queue)
	remove(s, ec2.Snapshots, snapshot)
	s.restore(backup)
	s.want(`SELECT body ->> 'Policy' FROM sqs_queue`, `{"Statement":[{"Effect":"Deny"}]}`)
	s.want(`SELECT id FROM snapshot UNION ALL SELECT account_id FROM snapshot_share`, "snap-1")
}

func TestRestoreKeepsTagsThatPoliciesTest(t *testing.T) {
	s := siteOfAlice(t)
	u := user("u", "bob")
	u.Inline = map[string]string{"p": `{"Statement": {"Condition": {"StringEquals": {"aws:ResourceTag/Team": "old"}}}}`}
	put(s, iam.Entities, u)
	put(s, ec2.Volumes, cloud.Volume{ID: "vol-1", AccountID: "a"})
	tag := func(value string) {
		put(s, sqs.Queues, sqs.Queue{ARN: "q", AccountID: "a", Tags: map[string]string{"name": value, "team": value}})
		s.write(func(ctx context.Context, tx store.Tx) error {
			return errors.Join(tx.PutTag(ctx, "a", cloud.Tag{ResourceID: "vol-1", Key: "name", Value: value}),
				tx.PutTag(ctx, "a", cloud.Tag{ResourceID: "vol-1", Key: "team", Value: value}))
		})
	}
	tag("old")
	backup := s.backUp()
	tag("new")
	s.restore(backup)
	s.want(`SELECT value FROM tag ORDER BY key`, "old", "new")
	s.want(`SELECT body ->> 'Tags' FROM sqs_queue`, `{"name":"old","team":"new"}`)
}

func TestRestoreKeepsQuarantine(t *testing.T) {
	s := siteOfAlice(t)
	subnet := cloud.Subnet{ID: "subnet-1", AccountID: "a", AclID: "acl-open"}
	put(s, ec2.Subnets, subnet)
	put(s, ec2.Acls, cloud.Acl{ID: "acl-open", AccountID: "a",
		Associations: []cloud.AclAssociation{{ID: "aclassoc-1", SubnetID: subnet.ID}}})
	put(s, ec2.Interfaces, cloud.Interface{ID: "eni-1", AccountID: "a", Groups: []string{"sg-open"}})
	backup := s.backUp()
	put(s, ec2.Groups, cloud.Group{ID: "sg-closed", AccountID: "a"})
	put(s, ec2.Interfaces, cloud.Interface{ID: "eni-1", AccountID: "a", Groups: []string{"sg-closed"}})
	s.write(func(ctx context.Context, tx store.Tx) error {
		_, err := ec2.MoveSubnetAcl(ctx, tx, "aclassoc-1", cloud.Acl{ID: "acl-closed", AccountID: "a"})
		return errors.Join(err, ec2.DenyHosts(ctx, tx, "node/az1/stolen"), tx.PutSetting(ctx, "gossip-lan", "new"))
	})
	s.restore(backup)
	s.want(`SELECT g.id FROM interface_group JOIN security_group g ON g.id = group_id`, "sg-closed")
	s.want(`SELECT a.id FROM subnet s JOIN acl a ON a.id = s.body ->> 'AclID'`, "acl-closed")
	s.want(`SELECT identity FROM host_denied`, "node/az1/stolen")
	s.want(`SELECT key FROM setting WHERE key LIKE 'gossip%'`, "gossip-lan")
}

func TestRestoreKeepsQueueKeyAndRedrive(t *testing.T) {
	s := siteOfAlice(t)
	put(s, sqs.Queues, sqs.Queue{ARN: "q", AccountID: "a", DeadLetterARN: "shared"})
	backup := s.backUp()
	put(s, sqs.Queues, sqs.Queue{ARN: "q", AccountID: "a", DeadLetterARN: "private", KeyID: "key"})
	s.restore(backup)
	s.want(`SELECT concat(body ->> 'DeadLetterARN', ' ', body ->> 'KeyID') FROM sqs_queue`, "private key")
}

func TestRestoreKeepsInstancesStoppedWithTheirAccount(t *testing.T) {
	s := siteOfAlice(t)
	i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Boot: 1}
	put(s, ec2.Instances, i)
	backup := s.backUp()
	s.write(func(ctx context.Context, tx store.Tx) error {
		return ec2.StopInstance(ctx, tx, &i, false, new(ec2.SuspensionReason))
	})
	const query = `SELECT concat(body ->> 'State', body ->> 'Reason') FROM instance`
	stopping := s.column(query)
	s.restore(backup)
	s.want(query, stopping...)
}

// After a wrong restore, the owner's decision makes an instance's version the newest. A node's report does not.
func TestRestoreSeesARepeatedDecision(t *testing.T) {
	for _, tt := range []struct {
		writer    string
		write     func(*cloud.Instance)
		protected []string
	}{
		{"owner", func(i *cloud.Instance) { i.StopProtected = true }, []string{"i-1"}},
		{"node", func(i *cloud.Instance) { i.GuestCPU = "reported" }, nil},
	} {
		t.Run(tt.writer, func(t *testing.T) {
			s := siteOfAlice(t)
			i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, Boot: 1, StopProtected: true}
			put(s, ec2.Instances, i)
			wrong := s.backUp()
			i.StopProtected = false
			put(s, ec2.Instances, i)
			right := s.backUp()
			s.restore(wrong)
			s.write(func(ctx context.Context, tx store.Tx) error {
				i, _, err := ec2.Instances.Find(ctx, tx, i.ID)
				tt.write(&i)
				return errors.Join(err, ec2.Instances.Put(ctx, tx, i))
			})
			s.restore(right)
			s.want(`SELECT id FROM instance WHERE body ->> 'StopProtected'`, tt.protected...)
		})
	}
}
