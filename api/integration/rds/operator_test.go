package rds

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

func TestOperator(t *testing.T) {
	inOperatorSite(t, func(s *site) {
		d := s.create("shop", "MultiAZ=true")
		primary, standby, volume := s.guest(d, d.Primary), s.guest(d, d.Standby), d.Server(d.Primary).Volume
		s.eucad("status", "^Instances +none", "^Service guests +2 running", "error: exit status 1") // it has no backup
		s.eucad("instances --account first", "^"+primary.ID+" +first .* rds/shop")
		s.eucad("volume list --account first", "^"+volume+" +first .* rds/shop$", `rds/shop \(replica\)$`)
		s.eucad("explain "+volume, `of account first \(`+s.Root.Account, "Its name is rds/shop")
		for _, name := range []string{"shop", "rds/shop", d.ARN()} {
			s.eucad("explain "+name, `shop \(db.t3.micro\) is available`, volume+" is in the pool default",
				`\(primary\): `+primary.ID+" is running .* node "+primary.Node, `\(standby, in sync\): `+standby.ID)
		}
		s.eucad("account limit first", `^service-vcpus +\w+ +0 `, `^rds-vcpus +\w+ +4 `)
		s.eucad("instance terminate --yes --force "+primary.ID, "error: .*"+d.ARN()+".*delete-db-instance")

		// The standby's node is the emptiest.
		s.eucad("node cordon " + primary.Node)
		s.eucad("node cordon " + standby.Node)
		s.apply(create + " DBInstanceIdentifier=large DBInstanceClass=db.m5.xlarge")
		s.eucad("node uncordon " + standby.Node)
		s.eucad("node drain --dry-run "+primary.Node, primary.ID+" +first .*migrat")
		s.Must(admin.NewLocalClient(s.FrontEnd().Admin()).Call(s.t.Context(), "DELETE",
			"/nodes/"+primary.Node+"/service-guests", new(bool)))
		s.eucad("node drain "+primary.Node, "is empty")
		s.eucad("node uncordon " + primary.Node)
		if s.guest(d, d.Primary).Node == standby.Node {
			s.t.Fatal("the drain has moved the primary to its standby's node")
		}
		s.apply("DeleteDBInstance DBInstanceIdentifier=large SkipFinalSnapshot=true")
		s.eucad("instance migrate --to " + standby.Node + " " + primary.ID)
		if now := s.guest(s.available("shop"), d.Primary); now.Boot != primary.Boot || now.Node != standby.Node {
			s.t.Errorf("the primary has the boot %d on %s, want %d on %s", now.Boot, now.Node, primary.Boot, standby.Node)
		}
		s.wantFindings("run on the same node: "+d.ARN(), "in the same pool: "+d.ARN(), "!no standby", "!the database arn")

		s.eucad("usage --account first --json", `"db-instance"`, `"db-storage"`, `"db-snapshot"`,
			`!"(volume|snapshot|instance)"`)
		for _, line := range []string{"account list", "usage", "usage --json", "usage --by account,tag:Name", "sla",
			"metrics", "events", "top", "volume list --json", "instances --all-accounts --json", "rebalance preview"} {
			s.eucad(line, "!"+primary.AccountID)
		}
		testPacks(s, d)

		s.eucad("account suspend --stop first", "databases stopped .*: 1")
		time.Sleep(time.Minute)
		s.eucad("explain shop", "until you run eucad account resume first", "!is running")
		s.eucad("account resume first")
		time.Sleep(time.Minute)
		s.available("shop")
		s.eucad("account delete --now --yes first", "is gone")
		s.eucad("instances --all-accounts", "!^i-")
		s.eucad("volume list", "!^vol-")
	})
}

func TestFindings(t *testing.T) {
	inOperatorSite(t, func(s *site) {
		d := s.create("shop", "")
		for _, node := range []string{"a", "b", "c"} {
			s.eucad("node cordon " + node)
		}
		s.apply("ModifyDBInstance DBInstanceIdentifier=shop MultiAZ=true ApplyImmediately=true")
		s.wantFindings("the database "+d.ARN()+".*The standby cannot start", "!no standby in sync")
		s.eucad("explain shop", "so it cannot fail over", "The standby cannot start", `\(replica\): no guest`)
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			d, _, err := rds.Databases.Find(ctx, tx, d.ID)
			d.Unsynced = d.Unsynced.Add(-time.Hour)
			return cmp.Or(err, d.Put(ctx, tx))
		}))
		s.wantFindings("no standby in sync .*: " + d.ARN())
		s.eucad("node uncordon b")
		time.Sleep(time.Minute)
		s.wantFindings("!the database arn", "!no standby in sync")

		stopPrimary := func(d rds.Database) string {
			guest := s.guest(d, d.Primary).ID
			s.eucad("instance stop "+guest, "is stopping")
			time.Sleep(5 * time.Second)
			return guest
		}
		d = s.available("shop")
		stopPrimary(d)
		s.eucad("explain shop", `\(primary\): `+s.guest(d, d.Standby).ID+" is running")
		alone := stopPrimary(s.create("blog", ""))
		s.eucad("explain blog", alone+" is stopped", "Stopped by the operator")
	})
}

// wantFindings runs the checks of eucad doctor --cloud.
func (s *site) wantFindings(patterns ...string) {
	s.t.Helper()
	var c admin.Checkup
	client := admin.NewLocalClient(s.FrontEnd().Admin())
	s.Must(client.Call(s.t.Context(), "POST", "/cloud/checkup", &c))
	time.Sleep(time.Second)
	s.Must(client.Call(s.t.Context(), "GET", "/cloud/checkup", &c))
	text := ""
	for _, f := range c.Findings {
		text += f.What + "\n"
	}
	s.match("the findings", text, patterns...)
}

func testPacks(s *site, d rds.Database) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.PutPack(ctx, tx, cloud.Pack{Name: "postgres17", Built: tx.Now(), Image: cloud.PackFile{Hash: "a"}})
	}))
	s.eucad("pack list", `^postgres17 .* 0 +1 +2$`)
	s.eucad("pack remove --yes postgres17", "error: .*used by 1 database")
	s.eucad("pack remove --yes --force postgres17", "^removed")

	var pack bytes.Buffer
	w := tar.NewWriter(&pack)
	manifest := `{"Name": "postgres17", "Version": "16.99", "Arch": "x86_64", "Built": "2000-01-01T00:00:00Z"}`
	s.Must(w.WriteHeader(&tar.Header{Name: "manifest.json", Size: int64(len(manifest))}))
	fmt.Fprint(w, manifest)
	s.Must(w.Close())
	file := filepath.Join(s.t.TempDir(), "postgres17.pack")
	s.Must(os.WriteFile(file, pack.Bytes(), 0o600))
	s.eucad("pack import "+file, "error: .*postgres17 16.99, but "+d.ARN()+" has data of "+d.Running)
}

func TestDamagedRowStopsNoOtherDatabase(t *testing.T) {
	tier.Require(t, tier.Recovery)
	g := newGuest(t)
	inOperatorSite(t, func(s *site) {
		run := func(statement string, args ...any) {
			s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
				return tx.Exec(ctx, statement, args...)
			}))
		}
		run(`INSERT INTO rds_database (id, account_id, due, vcpus, storage_gib, log_bytes, body)
			VALUES ('bad', ?, 1, 0, 0, 0, '[7]')`, s.Other.Account)
		s.create("shop", "")
		time.Sleep(time.Minute)
		s.Root.ExpectMetric("7", "Maximum", "AWS/RDS", "DatabaseConnections", "DBInstanceIdentifier", "shop")
		s.wantFindings("the database bad of account " + s.Other.Account)
		s.eucad("explain shop", "is available")
		s.eucad("pack list")
		run(`DELETE FROM rds_database WHERE id = 'bad'`)
	}, g.connect)
}
