package integration

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/store/module/series"
)

const settleTime = 20 * time.Second

// settle lets the controller finish, and returns the page again.
func settle(b *consoletest.Browser, p *consoletest.Page) *consoletest.Page {
	time.Sleep(settleTime)
	return b.Get(p.URL)
}

func describeDatabase(s *consoletest.Site, name string, texts ...string) *servicetest.Response {
	return s.Root.Query("rds:DescribeDBInstances", "DBInstanceIdentifier", name).OK(texts...)
}

func unprotect(p *consoletest.Page) *consoletest.Page {
	return p.Click("Delete").Has("Deletion protection is on").Click("Edit").Check("Deletion protection", false).
		Press("Save")
}

func TestCreateConnectAndRestoreADatabase(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		image := s.Equip()
		b := s.Login(s.Root)
		p := b.Get("/databases").Has("No databases yet").Click("Create database").
			Fill("Name", hostile).Press("Create").Refused("Name", "letters, digits and hyphens").
			Fill("Name", "shop").Fill("Storage in GiB", "99999").Press("Create").Refused("Storage in GiB", "")
		b.Get("/security-groups").Lacks("rds-shop")
		s.Root.Query("rds:DescribeDBSubnetGroups", "DBSubnetGroupName", "console-"+
			s.Root.Query("ec2:DescribeVpcs").Field("vpcId")).Fails("DBSubnetGroupNotFoundFault")

		p = p.Fill("Storage in GiB", "20").Fill("Name", "Shop").Press("Create").Has("shop creating")
		p = settle(b, p).Has("shop available", "Nobody yet")
		shop := describeDatabase(s, "shop", "<StorageEncrypted>true", "<BackupRetentionPeriod>7", "<Engine>postgres",
			"<DeletionProtection>true", "<PubliclyAccessible>false", "<SecretArn>")
		home, group := p.URL, shop.Field("VpcSecurityGroupId")
		p.Has("psql 'host=" + shop.Field("Address") + " port=5432 user=postgres dbname=app sslmode=require'")
		p.Press("Show password").Has(`"password"`)
		p.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
		searchFor(b, "team=blue").Has("shop Database")
		searchFor(b, shop.Field("Address")).Click("shop").Has("shop available")
		b.Get("/quotas?service=Databases").Has("rds-instances Databases 1", "vCPUs of databases")
		s.Login(s.ReadOnlyUser()).Get(home).Has("Nobody yet").Disabled("Edit", "Delete", "Connect", "Show password")
		s.Login(s.Other).Get(home).Is(http.StatusNotFound)

		s.FrontEnd().Series.Record(series.Key{Account: s.Root.Account, Namespace: "AWS/RDS", Name: "FreeableMemory",
			Dimensions: []series.Dimension{{Name: "DBInstanceIdentifier", Value: "shop"}}}, "Bytes", time.Now(),
			series.Value(300<<20)) // a simulated database has no load

		instance := s.RunningInstance(image)
		address := s.Root.Query("ec2:DescribeInstances").Field("privateIpAddress")
		service := b.Get("/web-services/create").Fill("Name", "site").Fill("Minimum instances", "1").Press("Create").URL
		time.Sleep(2 * time.Minute)
		b.Get("/instances/" + instance).Click("Connect to a database").Click("Connect").Press("Connect").
			Has(hostile + " At " + address)
		b.Get(service).Click("Connect to a database").Click("Connect").Press("Connect").Has("site Web service").
			Click("Connect").Fill("Client", "Web service site").Press("Connect").Has("could already connect")
		b.Get(service).Has("Clients of the database shop", "Before you delete the service")
		s.Root.Query("ec2:DescribeSecurityGroups", "GroupId.1", group).
			OK("<fromPort>5432", "<toPort>5432", "<cidrIp>"+address+"/32<")

		if load := p.Click("Load").HTML(); !strings.Contains(load, "Free memory in MiB. shop: latest 300.00 MiB") {
			t.Errorf("the charts lack the free memory: %s", load)
		}

		s.Root.Query("rds:ModifyDBInstance", "DBInstanceIdentifier", "shop", "DBInstanceClass", "db.t3.small").OK()
		b.Get(home).Has("Class: db.t3.small").Click("Edit").Fill("Days of backups", "3").Check("Apply now", false).
			Press("Save").Has("Class: db.t3.small").Click("Edit").Check("Multi-AZ", true).Press("Save")
		settle(b, p).Has("Multi-AZ Yes", "Days of backups 3", "Class db.t3.small", "Deletion protection Yes").
			Click("Fail over").Press("Fail over")
		settle(b, p).Click("Events").Has("shop Failover completed")
		b.Get(home).Click("Stop").Press("Stop")
		settle(b, p).Has("shop stopped").Press("Start")
		settle(b, p).Has("shop available").Click("Reboot").Press("Reboot").Has("shop rebooting")

		at := time.Now().Add(-67 * time.Second).Truncate(time.Second)
		form := settle(b, p).Click("Backups").Click("Restore to a time").Has("new database with a new endpoint").
			Fill("Time in UTC", "1999-01-01 00:00:00").Press("Restore").Refused("Time in UTC", "is not from").
			Fill("Time in UTC", at.UTC().Format("2006-01-02 15:04")).Press("Restore").Refused("Time in UTC", "seconds")
		form = form.Fill("Time in UTC", at.In(time.FixedZone("", 2*3600)).Format("2006-01-02 15:04:05 Z07:00")).
			Press("Restore").Has("shop at " + at.UTC().Format(time.DateTime) + " UTC")
		settle(b, form).Has("shop-restored available", "site Web service", "Multi-AZ Yes")
		describeDatabase(s, "shop-restored", group, shop.Field("DBSubnetGroupName"), "db.t3.small")

		s.Root.Query("rds:CreateDBInstanceReadReplica", "SourceDBInstanceIdentifier", "shop-restored",
			"DBInstanceIdentifier", "reader").OK()
		settle(b, b.Get("/databases")).Has("reader available Read replica of shop-restored").Click("reader").
			Click("Edit").Fill("Class", "db.t3.medium").Press("Save").Has("Class db.t3.medium").
			Click("Delete").Press("Delete").Has("Deleting reader")

		unprotect(b.Get(home)).Click("Delete").Press("Delete").Has("final snapshot is shop-final-")
		time.Sleep(settleTime)
		b.Get(home).Is(http.StatusNotFound)
		p = b.Get("/databases/snapshots").Has("Backups of deleted databases").Click("Restore to a time").
			Fill("Name of the new database", "by-time").Press("Restore")
		q := b.Get("/databases/snapshots?type=manual").Click("Restore").Fill("Name of the new database", "shop").
			Press("Restore")
		for _, p := range []*consoletest.Page{p, q} {
			settle(b, p).Has(" available", "site Web service", "Show password")
		}
		b.Get("/databases/snapshots?type=manual").Click("Delete").Press("Delete").Has("Deleted the snapshot shop-final-")
		b.Get("/databases/snapshots?type=manual").Lacks("shop-final")
	})
}

func TestDatabaseCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		s.Equip()
		b := s.Login(s.Root)
		create := func(b *consoletest.Browser, name string) *consoletest.Page {
			form := b.Get("/databases/create")
			return form.Fill("Engine", regexp.MustCompile(`aurora-mysql [^"]+`).FindString(form.HTML())).Changed().
				Lacks("Storage in GiB").Fill("Name", name).Check("Multi-AZ", true).Press("Create")
		}
		p := settle(b, create(b, "shop")).Has("shop available", "shop-1 available Writer", "shop-2 available Reader",
			"mysql -h shop.cluster-", "Reader endpoint")
		b.Get("/databases").Has("shop available Cluster", "shop-2 available Member of shop")

		create(s.Login(s.Root.AddUser("limited", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`,
			`"Effect": "Deny", "Action": "rds:CreateDBInstance", "Resource": "arn:aws:rds:*:*:db:half-1"`))), "half").
			Has("created without its instance half-1", "no instances").Click("Add instance").Fill("Name", "half-a").
			Press("Add").Has("half-a creating Writer")

		p.Click("Fail over").Press("Fail over")
		p = settle(b, p).Has("shop-2 available Writer", "shop-1 available Reader")
		p.Click("shop-1").Has("The password is that of shop").Click("Edit").Fill("Class", "db.t3.small").Press("Save")
		describeDatabase(s, "shop-1", "db.t3.small")
		p.Click("Backups").Click("Take snapshot").Fill("Name", "before").Press("Take snapshot")
		backups := settle(b, p).Click("Backups").Has("before shop")
		byTime := backups.Click("Restore to a time").Check("Multi-AZ", false).Press("Restore")
		bySnapshot := b.Get(backups.URL+"&type=manual").Click("Restore").Fill("Name of the new cluster", "copy").
			Press("Restore")
		settle(b, byTime).Has("shop-restored available", "shop-restored-1 available Writer").Lacks("shop-restored-2")
		b.Get(bySnapshot.URL).Has("copy available", "copy-2 available").Lacks("Show password").Click("Edit").
			Check("Replace the password", true).Press("Save").Has("Show password")
		describeDatabase(s, "copy-1", describeDatabase(s, "shop-1").Field("VpcSecurityGroupId"))

		unprotect(p).Click("Delete").Has("shop-2 shop-1").Press("Delete")
		time.Sleep(settleTime)
		b.Get(p.URL).Is(http.StatusNotFound)
		b.Get("/databases/snapshots").Has("shop-final-").Click("Restore to a time").
			Fill("Name of the new cluster", "again").Press("Restore").Has("again-1 creating")
	})
}
