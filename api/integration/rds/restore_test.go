package rds

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
	"eucad/store/storetest"
)

const deleteShop = "DeleteDBInstance DBInstanceIdentifier=shop SkipFinalSnapshot=true"

// wantRestorable restores a snapshot as its owner. The simulator's volumes have no bytes, so it follows their IDs.
func (s *site) wantRestorable(arn, volume string) {
	s.t.Helper()
	name := fmt.Sprint("copy", time.Now().Unix())
	s.apply("RestoreDBInstanceFromDBSnapshot DBInstanceClass=db.t3.micro DBSnapshotIdentifier=" + arn +
		" DBInstanceIdentifier=" + name)
	d := s.available(name)
	disk := find(s, ec2.Snapshots, find(s, ec2.Volumes, d.Server(d.Primary).Volume).SnapshotID)
	if disk.VolumeID != volume || disk.Recycled != nil || ec2.IsBackupSnapshot(&disk) || d.MasterUser != "app" {
		s.t.Errorf("%s has the user %s and the data of %+v, want that of %s", name, d.MasterUser, disk, volume)
	}
}

func (s *site) takeSnapshot(name string) rds.Snapshot {
	s.t.Helper()
	s.apply("CreateDBSnapshot DBInstanceIdentifier=shop DBSnapshotIdentifier=" + name)
	return find(s, rds.Snapshots, rds.ARN("test-1", s.Root.Account, rds.TypeSnapshot, name))
}

func TestRecoverFromTheBin(t *testing.T) {
	inOperatorSite(t, func(s *site) {
		d := s.create("shop", "MultiAZ=true StorageEncrypted=true")
		volume, replica, snapshot := d.Server(d.Primary).Volume, d.Server(d.Standby).Volume, s.takeSnapshot("friday")
		s.eucad("rds recover "+volume, "error: .*in use by "+d.ARN())
		s.call("DeleteDBSnapshot DBSnapshotIdentifier=friday").OK()
		s.apply(deleteShop)
		s.eucad("recycle-bin list", "^"+volume+" +first .* rds/shop$", "^"+snapshot.Disk+" +first .* rds/friday$",
			"^"+replica+` .* rds/shop \(replica\)$`)
		s.eucad("rds recover "+replica, "error: .*not a volume or a snapshot of a database's primary")
		s.eucad("rds recover vol-1", "error: There is no volume")
		for _, id := range []string{volume, snapshot.Disk} {
			arn := lastLine(s.eucad("rds recover "+id, "^Account first ", ":snapshot:shop-recovered-"))
			s.eucad("rds recover "+id, arn)
			s.wantRestorable(arn, volume)
		}
		s.match("another account's snapshots", s.Other.Query("rds:DescribeDBSnapshots").OK().Body, "!recovered")
		s.eucad("recycle-bin list", "^"+volume, "!"+snapshot.Disk)
	})
}

func inRestoreSite(t *testing.T, test func(*site)) {
	storetest.SQLiteOnly(t, "it restores the store's file")
	inOperatorSite(t, test)
}

func (s *site) backUp() string {
	defer time.Sleep(time.Second)
	return lastLine(s.eucad("backup --all --to " + s.t.TempDir()))
}

var recovered = regexp.MustCompile(`arn:[\w:-]*-recovered-[0-9a-f]+`)

func TestRestoreDeleted(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inRestoreSite(t, func(s *site) {
		d := s.create("shop", "StorageEncrypted=true")
		volume, snapshot, saved := d.Server(d.Primary).Volume, s.takeSnapshot("friday"), s.backUp()
		s.eucad("backup show "+saved, "first .*db instance .*shop", "first .*db snapshot .*friday", volume+" .*rds/shop",
			"!rds:shop")
		s.eucad("restore --db-snapshot friday "+saved, "error: .*exists")
		s.eucad("restore --deleted first "+saved, "has lost nothing")
		forget := func(names ...string) {
			for _, name := range names {
				s.call("DeleteDBSnapshot DBSnapshotIdentifier=" + name[strings.LastIndex(name, ":")+1:]).OK()
			}
			s.eucad("recycle-bin purge --yes --all")
			time.Sleep(time.Minute)
		}
		s.apply(deleteShop)
		forget("friday")

		s.eucad("restore --db-snapshot friday "+saved, "Restored the db snapshot "+snapshot.ARN)
		arn := recovered.FindString(s.eucad("restore --db-instance shop "+saved, "Restored the db snapshot .*-recovered-"))
		s.eucad("restore --db-instance shop "+saved, "error: .*exists")
		s.backUp() // which must not take the recovered disk for its own
		s.wantRestorable(arn, volume)
		forget(arn, "friday")
		s.eucad("restore --deleted first "+saved, snapshot.ARN, arn, "!rds:shop-")
		s.eucad("restore --deleted first "+saved, "has lost nothing")

		s.eucad("account delete --now --yes first", "is gone")
		time.Sleep(time.Minute)
		s.eucad("restore --account first "+saved, `(?s)are back.*rds snapshot: 2.*stay deleted.*rds instance: 1`,
			"returns as the manual snapshot", "!MISSING", "!^ +snapshot:")
		s.eucad("account resume first")
		s.Root = s.Root.AddUser("admin", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`))
		s.wantRestorable(arn, volume)
		s.wantRestorable(snapshot.ARN, volume)
	})
}

// rewind returns what the operator is told.
func (s *site) rewind(saved string) string {
	s.Must(s.Stop())
	time.Sleep(time.Second)
	said := s.eucad("restore --yes --rewind " + saved)
	s.Must(s.Start(s.t.Context()))
	time.Sleep(2 * time.Minute)
	s.eucad("restore --confirm --yes")
	time.Sleep(3 * time.Minute)
	return said
}

func TestRewindKeepsTheNewerPrimary(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inRestoreSite(t, func(s *site) {
		before, saved := s.create("shop", "MultiAZ=true"), s.backUp()
		for range 2 {
			s.apply("RebootDBInstance DBInstanceIdentifier=shop ForceFailover=true")
			time.Sleep(2 * time.Minute)
		}
		later := s.available("shop")
		primary := later.Server(later.Primary)
		node := s.guest(later, later.Primary).Node
		if before.Server(primary.ID) != nil {
			s.t.Fatal("the backup knows the primary, so this shows nothing")
		}
		s.match("the rewind", s.rewind(saved), "has failed over since.*"+primary.Volume,
			"eucad orphan remove "+primary.Guest)
		s.Must(s.Host(node).Agent().RemoveOrphan(s.t.Context(), primary.Guest))
		time.Sleep(3 * time.Minute)
		if d := s.available("shop"); d.Server(d.Primary).Volume != primary.Volume || d.Sync != rds.InSync {
			s.t.Errorf("the servers are %+v, want %s as the primary, with a standby", d.Replication, primary.Volume)
		}
	})
}

func TestRewindKeepsAPromotion(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inRestoreSite(t, func(s *site) {
		s.create("shop", "")
		s.apply("CreateDBInstanceReadReplica SourceDBInstanceIdentifier=shop DBInstanceIdentifier=copy")
		saved := s.backUp()
		s.apply("PromoteReadReplica DBInstanceIdentifier=copy")
		later := s.available("copy")
		s.rewind(saved)
		if d := s.available("copy"); d.ID != later.ID || d.Primary != later.Primary || d.Epoch < later.Epoch {
			s.t.Errorf("the replica is in %s, with %+v; want %s, with %+v", d.ID, d.Replication, later.ID, later.Replication)
		}
	})
}

func TestAdoptANewerDatabase(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inRestoreSite(t, func(s *site) {
		saved := s.backUp() // it has no companion either
		d := s.create("shop", "")
		primary, snapshot := d.Server(d.Primary), s.takeSnapshot("friday")
		s.match("the rewind", s.rewind(saved), "are newer than the restored records.*"+d.ARN()+` \(`+primary.Volume)
		s.eucad("orphan list --long", snapshot.Disk+".* for rds/friday of first")
		arn := recovered.FindString(s.eucad("orphan adopt "+snapshot.Disk, "its owner has it as", "!recreated the account"))
		s.wantRestorable(arn, primary.Volume)
	})
}

func TestCheckNamesDatabases(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inRestoreSite(t, func(s *site) {
		d, snapshot := s.create("shop", ""), s.takeSnapshot("friday")
		s.eucad("check", "!archived log")
		objects := s.FrontEnd().Disks.S3.Store
		s.Must(objects.Disks().Delete(s.t.Context(), snapshot.Disk))
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error { // a simulated log has one piece
			d, _, err := rds.Databases.Find(ctx, tx, d.ID)
			d.Log.Pieces += 2
			if err != nil {
				return err
			}
			return d.Put(ctx, tx)
		}))
		s.eucad("check", "error:", "snapshot "+snapshot.Disk+" of "+snapshot.ARN+" has missing",
			"the archived log of "+d.ARN()+" lacks 2 files")
	})
}
