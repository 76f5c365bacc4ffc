package rds

import (
	"cmp"
	"context"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/rds"
)

func TestSnapshotsAndRestores(t *testing.T) {
	inSite(t, func(s *site) {
		const snapshotState, restore = "InvalidDBSnapshotState", "RestoreDBInstanceFromDBSnapshot DBSnapshotIdentifier="
		key := s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")
		created := s.ok(create + db + " DBInstanceClass=db.t3.small StorageEncrypted=true CopyTagsToSnapshot=true" + tagged)
		s.Root.JSON("kms:DescribeKey", `{"KeyId": "alias/aws/rds"}`).OK(created.Field("KmsKeyId"))
		s.awaitInstance("db", "available")
		s.ok("CreateDBSnapshot DBSnapshotIdentifier=one"+db, "Status=creating Key=team")
		s.await("DescribeDBSnapshots DBSnapshotIdentifier=one", "<Status>available")
		s.list("DescribeDBSnapshots"+db, "SnapshotType", "manual", "automated")
		automated := s.ok("DescribeDBSnapshots SnapshotType=automated").Field("DBSnapshotIdentifier")
		s.call("DeleteDBSnapshot DBSnapshotIdentifier=" + automated).Fails(snapshotState)
		call(s.Other, restore+s.arn("snapshot:one")+db).Fails("DBSnapshotNotFound", "between accounts")
		s.call("ModifyDBSnapshotAttribute DBSnapshotIdentifier=one AttributeName=restore ValuesToAdd.AttributeValue.1=all").
			Fails(conflicting, "does not share")
		s.ok("DescribeDBSnapshotAttributes DBSnapshotIdentifier=one", "AttributeName=restore")

		const duplicate = "CopyDBSnapshot SourceDBSnapshotIdentifier=one TargetDBSnapshotIdentifier=two"
		s.call(duplicate+" KmsKeyId="+key).Fails(conflicting, "KMS key")
		s.ok(duplicate+" CopyTags=true KmsKeyId=alias/aws/rds", "Status=available Key=team",
			"SourceDBSnapshotIdentifier="+s.arn("snapshot:one"))
		s.ok("DeleteDBSnapshot DBSnapshotIdentifier=one", "Status=deleted")
		s.call(restore + "two DBInstanceIdentifier=copy AllocatedStorage=10").Fails(conflicting)
		s.call(restore + "two DBInstanceIdentifier=copy Engine=mysql").Fails(conflicting)
		s.ok(restore+"two DBInstanceIdentifier=copy", "DBInstanceClass=db.t3.small MasterUsername=app",
			"StorageEncrypted=true")
		s.call("DeleteDBSnapshot DBSnapshotIdentifier=two").Fails(snapshotState, "being restored")
		s.awaitInstance("copy", "available", "AllocatedStorage=20") // so the copy has kept the disk
		s.ok("DeleteDBSnapshot DBSnapshotIdentifier=two")

		then := time.Now().UTC()
		time.Sleep(time.Minute)
		const toTime = "RestoreDBInstanceToPointInTime TargetDBInstanceIdentifier=then"
		at := func(t time.Time) string { return " RestoreTime=" + t.Format(time.RFC3339Nano) }
		s.call(toTime + " SourceDBInstanceIdentifier=db").Fails(conflicting)
		s.call(toTime + " SourceDBInstanceIdentifier=db" + at(then.Add(time.Hour))).Fails("InvalidRestoreFault")
		id := " DbiResourceId=" + created.Field("DbiResourceId")
		s.call("DeleteDBInstanceAutomatedBackup" + id).Fails("InvalidDBInstanceAutomatedBackupState")
		s.ok("DeleteDBInstance SkipFinalSnapshot=true DeleteAutomatedBackups=false" + db)
		s.await("DescribeDBInstances"+db, noInstance)

		backups := s.ok("DescribeDBInstanceAutomatedBackups"+db, "Status=retained AllocatedStorage=20"+id).
			Field("DBInstanceAutomatedBackupsArn")
		call(s.Other, toTime+" SourceDbiResourceId="+created.Field("DbiResourceId")+at(then)).
			Fails("DBInstanceAutomatedBackupNotFound")
		s.ok(toTime + " SourceDBInstanceAutomatedBackupsArn=" + backups + at(then))
		if got := s.database("then").Source.Until; !got.Equal(then) {
			t.Errorf("it is restored to %v, want %v", got, then)
		}
		s.awaitInstance("then", "available")
		s.ok("DeleteDBInstanceAutomatedBackup DBInstanceAutomatedBackupsArn=" + backups)
		s.call("DescribeDBInstanceAutomatedBackups" + id).Fails("DBInstanceAutomatedBackupNotFound")
		s.await("DescribeDBSnapshots DBSnapshotIdentifier="+automated, "DBSnapshotNotFound")
	})
}

// The row counts too few pieces if the archive could not be read at a failover.
func TestEndedLogIsFoundAgain(t *testing.T) {
	inOperatorSite(t, func(s *site) {
		d := s.create("shop", "MultiAZ=true")
		// A simulated log has only its first piece, which must not expire.
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			all, err := rds.SnapshotsOf(d.AccountID, d.ID).All(ctx, tx)
			all[0].Piece = 0
			return cmp.Or(err, rds.Snapshots.Put(ctx, tx, all[0]))
		}))
		s.apply("RebootDBInstance DBInstanceIdentifier=shop ForceFailover=true")
		s.change("shop", func(_ store.Rx, d *rds.Database) bool {
			d.Log.Ended[0].Pieces, d.Log.Ended[0].Until = 0, time.Time{}
			return true
		})
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		time.Sleep(time.Minute)
		if chain := s.database("shop").Log.Ended[0]; chain.Pieces == 0 || chain.Until.IsZero() {
			t.Errorf("the ended chain is %+v", chain)
		}
	})
}

func TestRestoreGetsTheGrownSize(t *testing.T) {
	inOperatorSite(t, func(s *site) {
		s.create("shop", "")
		s.apply("ModifyDBInstance DBInstanceIdentifier=shop AllocatedStorage=40 ApplyImmediately=true")
		s.change("shop", func(_ store.Rx, d *rds.Database) bool { // as after automatic growth
			d.Members[0].StorageGiB = 20
			return true
		})
		const restore = "RestoreDBInstanceToPointInTime SourceDBInstanceIdentifier=shop TargetDBInstanceIdentifier=copy " +
			"UseLatestRestorableTime=true"
		s.limit(map[string]int64{rds.QuotaStorage: 70})
		s.call(restore).Fails("StorageQuotaExceeded")
		s.limit(map[string]int64{rds.QuotaStorage: 80})
		s.apply(restore)
		if d := s.available("copy"); d.Server(d.Primary).SizeGiB != 40 {
			t.Errorf("the copy has %d GiB, want 40", d.Server(d.Primary).SizeGiB)
		}
	})
}
