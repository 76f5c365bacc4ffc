package store

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/store/cloud"
)

// storeBefore makes a store as it was before the migration of that name, with
// what script puts into it, and returns its file.
func storeBefore(t *testing.T, name, script string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "db")
	c, err := newConn(file, sealer{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	do := func(text string) {
		t.Helper()
		if err := c.Script(text); err != nil {
			t.Fatal(err)
		}
	}
	do(`CREATE TABLE migration (name TEXT PRIMARY KEY, hash TEXT NOT NULL) STRICT`)
	files, err := fs.Glob(migrations, "migrate/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f >= "migrate/"+name {
			break
		}
		text, err := migrations.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		sum := sha256.Sum256(text)
		do(string(text) + "; INSERT INTO migration VALUES ('" + f + "', '" + hex.EncodeToString(sum[:]) + "')")
	}
	do(script)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	return file
}

// What an interface had claimed and joined before is still its own, and goes with it.
func TestUpgradeToFewerIndexes(t *testing.T) {
	ctx := t.Context()
	file := storeBefore(t, "0009_fewer_indexes.sql", `
		INSERT INTO interface (id, account_id, vpc_id, subnet_id, instance_id, body) VALUES
			('eni-1', 'a', 'vpc-1', 'subnet-1', '', '{"ID":"eni-1","AccountID":"a","VpcID":"vpc-1","SubnetID":"subnet-1","PrivateIP":"10.0.0.4","Secondary":["10.0.0.5"],"Groups":["sg-1","sg-2"]}'),
			('eni-2', 'a', 'vpc-1', 'subnet-1', '', '{"ID":"eni-2","AccountID":"a","VpcID":"vpc-1","SubnetID":"subnet-1","PrivateIP":"10.0.0.6","Groups":["sg-1"]}');
		INSERT INTO private_address (vpc_id, ip, subnet_id, interface_id) VALUES
			('vpc-1', '10.0.0.4', 'subnet-1', 'eni-1'), ('vpc-1', '10.0.0.5', 'subnet-1', 'eni-1'), ('vpc-1', '10.0.0.6', 'subnet-1', 'eni-2');
		INSERT INTO interface_group (group_id, interface_id) VALUES ('sg-1', 'eni-1'), ('sg-2', 'eni-1'), ('sg-1', 'eni-2');
		INSERT INTO audit VALUES (1, 'a', 'k', 'ec2', 'X', 'r', 's')`)
	db, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx Tx) error {
		all, err := tx.InterfacesOfVpc(ctx, "vpc-1")
		if err != nil || len(all) != 2 {
			t.Fatalf("%d interfaces, %v", len(all), err)
		}
		expectOwn(t, tx, 3, 2, 1)
		all[0].Groups = []string{"sg-2"}
		if err := Interfaces.Put(ctx, tx, all[0]); err != nil {
			return err
		}
		expectOwn(t, tx, 3, 1, 1)
		return Interfaces.Delete(ctx, tx, all[0])
	})
	if err != nil {
		t.Fatal(err)
	}
	db.Read(ctx, func(rx Rx) error {
		expectOwn(t, Tx{rx}, 1, 1, 0)
		return nil
	})
}

// expectOwn checks how many private addresses there are, and interfaces in sg-1 and sg-2.
func expectOwn(t *testing.T, tx Tx, addresses, first, second int) {
	t.Helper()
	var n int
	if err := tx.c.Row(`SELECT COUNT(*) FROM private_address`).Scan(&n); err != nil || n != addresses {
		t.Errorf("%d private addresses, %v; want %d", n, err, addresses)
	}
	for id, want := range map[string]int{"sg-1": first, "sg-2": second} {
		if users, err := tx.GroupUsers(t.Context(), id, 10); err != nil || len(users) != want {
			t.Errorf("%s has %v, %v; want %d", id, users, err, want)
		}
	}
}

// An account that goes takes with it what its interfaces had.
func TestDeleteAccountFreesAddresses(t *testing.T) {
	db, ctx := open(t), t.Context()
	net := cloud.NewDefaultNetwork("a", []string{"z1"})
	err := db.Write(ctx, func(tx Tx) error {
		if err := tx.AddNetwork(ctx, &net); err != nil {
			return err
		}
		ip, err := tx.FreePrivateIP(ctx, net.Subnets[0])
		if err != nil {
			return err
		}
		n := cloud.Interface{ID: "eni-1", AccountID: "a", VpcID: net.Vpc.ID, SubnetID: net.Subnets[0].ID,
			PrivateIP: ip, Groups: []string{"sg-1"}}
		if err := Interfaces.Add(ctx, tx, n); err != nil {
			return err
		}
		n.ID = "eni-2"
		if code := cloud.FaultCode(Interfaces.Add(ctx, tx, n)); code != "InvalidIPAddress.InUse" {
			t.Errorf("the address of another interface: %q", code)
		}
		if err := tx.DeleteAccount(ctx, cloud.Account{ID: "a"}); err != nil {
			return err
		}
		expectOwn(t, tx, 0, 0, 0)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestAuditExpires(t *testing.T) {
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx Tx) error {
		for _, tt := range []struct {
			before, want int64
			old          bool
		}{{1, 5, false}, {3, 3, true}, {3, 3, false}, {9, 0, true}, {9, 0, false}} {
			if tt.want == 5 {
				for at := range 5 {
					if err := tx.c.Exec(`INSERT INTO audit (at, account_id, access_key, service, action, request_id, source)
				VALUES (?, 'a', 'k', 'ec2', 'X', 'r', 's')`, at+1); err != nil {
						return err
					}
				}
			}
			old, err := tx.CallsTooOld(ctx, time.Time{}, time.UnixMilli(tt.before))
			if err != nil || old != tt.old {
				t.Errorf("before %d: some are too old: %v, %v", tt.before, old, err)
			}
			if err := tx.ExpireAudit(ctx, time.UnixMilli(tt.before)); err != nil {
				return err
			}
			var n int64
			if err := tx.c.Row(`SELECT COUNT(*) FROM audit`).Scan(&n); err != nil || n != tt.want {
				t.Errorf("before %d: %d lines are left, %v; want %d", tt.before, n, err, tt.want)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// The store is copied before it is migrated, and the copy is as the previous release left it.
func TestCopyBeforeMigration(t *testing.T) {
	t.Parallel()
	name := storeBefore(t, "0028", `INSERT INTO setting VALUES ('kept', 'yes')`)
	blocked := name + ".before-0028"
	if err := os.MkdirAll(filepath.Join(blocked, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(name); err == nil || !strings.Contains(err.Error(), "the store is unchanged") {
		t.Fatalf("Open when the copy cannot be saved: %v", err)
	}
	if err := os.RemoveAll(blocked); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		db, err := Open(name)
		if err != nil {
			t.Fatal(err)
		}
		db.Close()
	}
	if all, err := filepath.Glob(name + ".before*"); err != nil || len(all) != 1 || all[0] != blocked {
		t.Fatalf("the copies are %v, %v", all, err)
	}
	c, err := newConn(blocked, sealer{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var last, kept string
	err = c.Row(`SELECT MAX(name), (SELECT value FROM setting WHERE key = 'kept') FROM migration`).Scan(&last, &kept)
	if err != nil || !strings.HasPrefix(last, "migrate/0027") || kept != "yes" {
		t.Errorf("the copy has the migration %s and the setting %q, %v", last, kept, err)
	}
}
