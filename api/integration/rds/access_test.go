package rds

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	secrets "eucad/api/secretsmanager/wire"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/rds"
	sm "eucad/store/module/secretsmanager"
)

const allowRDS = `"Effect": "Allow", "Action": "rds:*", "Resource": "*"`

func TestPolicies(t *testing.T) {
	inSite(t, func(s *site) {
		deny := func(action, condition string) string {
			return `"Effect": "Deny", "Action": "rds:` + action + `", "Resource": "arn:aws:rds:*:*:db:*", ` +
				`"Condition": ` + condition
		}
		user := s.Root.AddUser("user", servicetest.Policy(allowRDS,
			deny("CreateDBInstance", `{"Bool": {"rds:StorageEncrypted": "false"}}`),
			deny("CreateDBInstance", `{"StringNotEquals": {"aws:RequestTag/team": "blue"}}`),
			deny("*", `{"StringLike": {"rds:DatabaseClass": "*.medium"}}`),
			deny("Re*", `{"StringEquals": {"rds:db-tag/stage": "production"}}`),
			`"Effect": "Deny", "Action": "rds:*", "Resource": "arn:aws:rds:*:*:*:secret*"`))
		const good = create + db + tagged + " StorageEncrypted=true"
		key := s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")
		s.ok("CreateDBParameterGroup DBParameterGroupName=secret DBParameterGroupFamily=postgres18 Description=text")
		for _, wrong := range []string{"StorageEncrypted=", "Tags.Tag.1.Value=red", "DBInstanceClass=db.t3.medium",
			"DBInstanceClass=db.t3.MEDIUM", "DBInstanceIdentifier=SECRET", "DBParameterGroupName=secret",
			"MasterUserPassword= ManageMasterUserPassword=true"} {
			call(user, good+" "+wrong).Fails(denied)
		}
		call(user, good+" KmsKeyId="+key).Fails("KMSKeyNotAccessibleFault", "kms:CreateGrant")
		call(s.Root.AddUser("untagging", servicetest.Policy(`"Effect": "Allow", "Action": "rds:Create*", "Resource": "*"`)),
			good).Fails(denied, "rds:AddTagsToResource")
		id := call(user, good).OK().Field("DbiResourceId")
		s.awaitInstance("db", "available")
		call(user, modify+" DBInstanceClass=db.t3.medium").Fails(denied)
		call(user, modify+" NewDBInstanceIdentifier=secret").Fails(denied)
		call(user, "DescribeDBInstances DBInstanceIdentifier=secret").Fails(denied)

		s.ok("AddTagsToResource Tags.Tag.1.Key=stage Tags.Tag.1.Value=production ResourceName=" + s.arn("db:db"))
		const restore = "RestoreDBInstanceToPointInTime TargetDBInstanceIdentifier=copy UseLatestRestorableTime=true "
		s.ok("CreateDBInstanceReadReplica SourceDBInstanceIdentifier=db DBInstanceIdentifier=replica")
		for _, line := range []string{"RebootDBInstance" + db, restore + "SourceDBInstanceIdentifier=db",
			restore + "SourceDbiResourceId=" + id, restore + "SourceDBInstanceIdentifier=replica"} {
			call(user, line).Fails(denied)
		}
		s.ok("RemoveTagsFromResource TagKeys.member.1=stage ResourceName=" + s.arn("db:db"))
		s.list("ListTagsForResource ResourceName="+s.arn("db:db"), "Key", "team")
		call(user, "RebootDBInstance"+db).OK()

		// A snapshot's key is checked again for whoever restores it.
		s.ok(create + " DBInstanceIdentifier=keyed StorageEncrypted=true KmsKeyId=" + key)
		s.awaitInstance("keyed", "available")
		call(user, restore+"SourceDBInstanceIdentifier=keyed").Fails("KMSKeyNotAccessibleFault")
		s.Root.JSON("cloudtrail:LookupEvents", `{"LookupAttributes": [{"AttributeKey": "ResourceType",
			"AttributeValue": "AWS::RDS::DBInstance"}]}`).OK("CreateDBInstance", `"keyed"`)
	})
}

func TestManagedPassword(t *testing.T) {
	inSite(t, func(s *site) {
		key := s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")
		created := s.ok(create+db+" MasterUserPassword= ManageMasterUserPassword=true MasterUserSecretKmsKeyId="+key,
			"SecretStatus=active KmsKeyId="+key)
		secret := func(action, more string) *servicetest.Response {
			return s.Root.JSON("secretsmanager:"+action, `{"SecretId": "`+created.Field("SecretArn")+`"`+more+`}`)
		}
		used := []string{password}
		read := func() string {
			var out secrets.GetSecretValueOutput
			var value map[string]string
			secret("GetSecretValue", "").Decode(&out)
			s.Must(json.Unmarshal([]byte(*out.SecretString), &value))
			return value["password"]
		}
		// expectNew checks that the database is about to get the secret's password, which is a new one.
		expectNew := func() {
			t.Helper()
			got := read()
			s.change("db", func(rx store.Rx, d *rds.Database) bool {
				if pending, err := d.PendingPassword(rx); pending != got || got == used[len(used)-1] || len(got) < 20 {
					t.Errorf("the secret has %q, and the database %q, %v; the last was %q", got, pending, err, used)
				}
				return false
			})
			used = append(used, got)
		}
		expectNew()
		secret("DescribeSecret", "").OK(`"OwningService":"rds"`, `"Name":"rds!db-`, `"AutomaticallyAfterDays":7`)
		const token = `, "ClientRequestToken": "01234567890123456789012345678901"`
		secret("PutSecretValue", token+`, "SecretString": "x"`).Fails("InvalidRequestException", "owned by rds")
		secret("UpdateSecret", token+`, "SecretString": "x"`).Fails("InvalidRequestException")
		secret("DeleteSecret", "").Fails("InvalidRequestException")
		s.call(modify + " MasterUserPassword=" + password).Fails(invalid)
		s.call(modify + " ManageMasterUserPassword=false").Fails(invalid)
		s.call(modify + " RotateMasterUserPassword=true").Fails(conflicting)
		s.awaitInstance("db", "available")
		s.ok(modify+" RotateMasterUserPassword=true ApplyImmediately=true", "DBInstanceStatus=modifying")
		if read() == used[len(used)-1] {
			t.Error("RotateMasterUserPassword has kept the password")
		}
		used = append(used, read())

		// A stopped database keeps each password pending.
		s.awaitInstance("db", "available")
		s.ok("StopDBInstance" + db)
		s.awaitInstance("db", "stopped")
		secret("RotateSecret", token+`, "RotationRules": {"ScheduleExpression": "rate(4 hours)"}`).OK()
		expectNew()
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error { // four idle hours cost too much
			stored, _, err := sm.Find(ctx, tx, created.Field("SecretArn"))
			if wait := stored.Rotation.Next.Sub(tx.Now()); wait <= 0 || wait > 4*time.Hour {
				t.Errorf("the next rotation is in %v", wait)
			}
			stored.Rotation.Next = tx.Now().Add(time.Second)
			return cmp.Or(err, stored.Save(ctx, tx))
		}))
		time.Sleep(2 * time.Second)
		expectNew()
		s.Root.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
		s.awaitInstance("db", "stopped", "SecretStatus=impaired")
		secret("RotateSecret", "").Fails("EncryptionFailure")
		s.Root.JSON("kms:EnableKey", `{"KeyId": "`+key+`"}`).OK()
		s.ok("StartDBInstance" + db)
		s.awaitInstance("db", "available")

		s.ok(modify + " ManageMasterUserPassword=false MasterUserPassword=" + password)
		secret("DescribeSecret", "").Fails("ResourceNotFoundException")
		created = s.ok(modify + " ManageMasterUserPassword=true")
		used = append(used, read())
		s.ok("DeleteDBInstance FinalDBSnapshotIdentifier=last" + db)
		s.await("DescribeDBInstances"+db, noInstance)
		secret("DescribeSecret", "").Fails("ResourceNotFoundException")

		s.Must(s.Stop())
		audited := false
		s.Must(filepath.WalkDir(s.config.Dir, func(name string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(name)
			audited = audited || strings.Contains(name, "audit") && bytes.Contains(content, []byte("ModifyDBInstance"))
			for _, text := range used {
				if bytes.Contains(content, []byte(text)) {
					t.Errorf("%s contains the password %s", name, text)
				}
			}
			return err
		}))
		if !audited {
			t.Error("the search has not covered the audit trail")
		}
	})
}
