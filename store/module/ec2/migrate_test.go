package ec2

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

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
	db, err := store.Open(file, store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Write(ctx, func(tx store.Tx) error {
		all, err := InterfacesOfVpc(ctx, tx.Rx, "vpc-1")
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
	db.Read(ctx, func(rx store.Rx) error {
		expectOwn(t, store.Tx{Rx: rx}, 1, 1, 0)
		return nil
	})
}

// expectOwn checks how many private addresses there are, and interfaces in sg-1 and sg-2.
func expectOwn(t *testing.T, tx store.Tx, addresses, first, second int) {
	t.Helper()
	var n int
	if err := tx.Row(t.Context(), `SELECT COUNT(*) FROM private_address`).Scan(&n); err != nil || n != addresses {
		t.Errorf("%d private addresses, %v; want %d", n, err, addresses)
	}
	for id, want := range map[string]int{"sg-1": first, "sg-2": second} {
		if users, err := GroupUsers(t.Context(), tx.Rx, id, 10); err != nil || len(users) != want {
			t.Errorf("%s has %v, %v; want %d", id, users, err, want)
		}
	}
}

// An account that goes takes with it what its interfaces had.
func TestDeleteAccountFreesAddresses(t *testing.T) {
	db, ctx := open(t), t.Context()
	net := cloud.NewDefaultNetwork("a", []string{"z1"})
	err := db.Write(ctx, func(tx store.Tx) error {
		if err := AddNetwork(ctx, tx, &net); err != nil {
			return err
		}
		ip, err := FreePrivateIP(ctx, tx, net.Subnets[0])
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

// storeBefore makes a store as it was before the migration of that name, with
// what script puts into it, and returns its file.
func storeBefore(t *testing.T, name, script string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "db")
	c, err := sqlite.Open(file, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	do := func(text string) {
		t.Helper()
		if err := c.Script(text); err != nil {
			t.Fatal(err)
		}
	}
	do(`PRAGMA synchronous = OFF`)
	do(`CREATE TABLE migration (name TEXT PRIMARY KEY, hash TEXT NOT NULL) STRICT`)
	migrations := os.DirFS("../..")
	files, err := fs.Glob(migrations, "migrate/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f >= "migrate/"+name {
			break
		}
		text, err := fs.ReadFile(migrations, f)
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

func TestUpgradeKeepsNamesOfKeys(t *testing.T) {
	const (
		ranNewer = `INSERT INTO setting VALUES ('storage/objects', 'id');`
		ownKey   = `INSERT INTO kms_alias VALUES ('a/alias/aws/ebs', 'a', 'k', '{}');`
		otherKey = `INSERT INTO kms_alias VALUES ('b/alias/aws/ebs', 'b', 'k', '{}');`
	)
	for _, tt := range []struct {
		name, script, body string
		byAlias            bool
	}{
		{"0.10.0 with the key", ownKey, `{"Key":"AA=="}`, true},
		{"0.11.0 without the key", ranNewer + otherKey, `{"Key":"AA=="}`, true},
		{"0.11.0 with the key", ranNewer + ownKey, `{"Key":"AA=="}`, false},
		{"customer managed key", "", `{"Key":"AA==","KMSKey":"arn"}`, false},
		{"not encrypted", "", `{}`, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			db, err := store.Open(storeBefore(t, "0103_key_by_alias.sql", tt.script+`
				INSERT INTO volume (id, account_id, instance_id, node, size_gib, hash, body)
					VALUES ('1', 'a', '', '', 0, '', '`+tt.body+`');
				INSERT INTO snapshot (id, account_id, hash, body)
					VALUES ('1', 'a', '', '`+tt.body+`')`), store.WithModules(Module))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.Read(t.Context(), func(rx store.Rx) error {
				v, _, err1 := Volumes.Find(t.Context(), rx, "1")
				s, _, err2 := Snapshots.Find(t.Context(), rx, "1")
				if v.DiskKey().ByAlias != tt.byAlias || s.DiskKey().ByAlias != tt.byAlias {
					t.Errorf("the volume has %+v and the snapshot %+v", v.DiskKey(), s.DiskKey())
				}
				return errors.Join(err1, err2)
			}); err != nil {
				t.Fatal(err)
			}
		})
	}
}
