package ec2

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// damagedStore returns a store with instances i-0 to i-4, each in a page of its
// own, of which damage spoils that of i-2.
func damagedStore(t *testing.T, damage func(page []byte)) *store.DB {
	t.Helper()
	name, ctx := filepath.Join(t.TempDir(), "db"), t.Context()
	db, err := store.Open(name, store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		var errs []error
		for n := range 5 {
			errs = append(errs, Instances.Put(ctx, tx, cloud.Instance{ID: fmt.Sprintf("i-%d", n), AccountID: "a",
				State: cloud.Pending, Node: "n", KeyName: fmt.Sprintf("mark-%d-%s", n, strings.Repeat("x", 3000))}))
		}
		return errors.Join(errs...)
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(b, []byte("mark-2"))
	if at < 0 {
		t.Fatal("the row is not found in the file")
	}
	const pageSize = 4096
	damage(b[at/pageSize*pageSize:][:pageSize])
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	if db, err = store.Open(name, store.WithModules(Module)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// One row that cannot be read is left out and named, and all else goes on.
func TestDamagedRow(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func([]byte){
		"page": func(page []byte) { page[0] = 0xff },
		"text": func(page []byte) { copy(page[bytes.Index(page, []byte(`"KeyName"`)):], `"KeyName"!`) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, ctx := damagedStore(t, damage), t.Context()
			err := db.Read(ctx, func(rx store.Rx) error {
				for what, list := range map[string]func() ([]cloud.Instance, error){
					"of the account": func() ([]cloud.Instance, error) { return Instances.List(ctx, rx, "a") },
					"that move":      func() ([]cloud.Instance, error) { return InstancesMoving(ctx, rx) },
					"on the node":    func() ([]cloud.Instance, error) { return InstancesOnNode(ctx, rx, "n") },
					"all":            func() ([]cloud.Instance, error) { return Instances.All(ctx, rx) },
				} {
					if all, err := list(); err != nil || len(all) != 4 {
						t.Errorf("instances %s: %d, %v; want 4", what, len(all), err)
					}
				}
				if _, _, err := Instances.Find(ctx, rx, "i-2"); !store.Damaged(err) {
					t.Errorf("the damaged row: %v", err)
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			all := db.Troubles().All()
			if len(all) != 1 || !strings.Contains(all[0].What, "instance i-2") {
				t.Errorf("troubles %+v; want the one row", all)
			}
			testDamagedWrites(t, db)
			told := slices.ContainsFunc(db.Troubles().All(), func(t trouble.Trouble) bool {
				return t.What == "a page of the store" && strings.Contains(t.Fix, "eucad restore")
			})
			if told != (name == "page") { // else the row is named, and no caller hears of the operator
				t.Errorf("the operator is told of a damaged page: %v", told)
			}
		})
	}
}

// An account whose network cannot be read keeps nobody else from a new zone, nor the
// front end from starting.
func TestDamagedNetwork(t *testing.T) {
	t.Parallel()
	for _, kind := range []store.Kind{KindVpc, KindSubnet, KindAcl} {
		db, ctx := open(t), t.Context()
		err := db.Write(ctx, func(tx store.Tx) error {
			return errors.Join(AddNetwork(ctx, tx, new(cloud.NewDefaultNetwork("a", []string{"z1"}))),
				AddNetwork(ctx, tx, new(cloud.NewDefaultNetwork("b", []string{"z1"}))),
				tx.Exec(ctx, `UPDATE `+string(kind)+` SET body = 'nonsense' WHERE account_id = 'a'`))
		})
		if err != nil {
			t.Fatal(err)
		}
		err = db.Write(ctx, func(tx store.Tx) error {
			zones := []string{"z1", "z2"}
			return errors.Join(AddMissingSubnets(ctx, tx, "a", zones), AddMissingSubnets(ctx, tx, "b", zones))
		})
		if err != nil {
			t.Errorf("with a damaged %s: %v", kind, err)
		}
		err = db.Read(ctx, func(rx store.Rx) error {
			if all, err := Subnets.List(ctx, rx, "b"); err != nil || len(all) != 2 {
				t.Errorf("with a damaged %s the other account has %d subnets, %v; want 2", kind, len(all), err)
			}
			return nil
		})
		if all := db.Troubles().All(); err != nil || len(all) == 0 || !strings.Contains(all[0].What, "account a") {
			t.Errorf("with a damaged %s, wrong is %+v, %v", kind, all, err)
		}
	}
}

// testDamagedWrites has writes that need the damaged row share a batch with
// others: these must not fail with them.
func testDamagedWrites(t *testing.T, db *store.DB) {
	ctx := t.Context()
	err := db.Write(ctx, func(tx store.Tx) error {
		if all, err := Instances.All(ctx, tx); err != nil || len(all) != 4 {
			t.Errorf("all instances: %d, %v; want 4", len(all), err)
		}
		return KeyPairs.Put(ctx, tx, cloud.KeyPair{ID: "key-all", AccountID: "a", Name: "all"})
	})
	if err != nil {
		t.Errorf("a write after all rows were read: %v", err)
	}
	hold, held := make(chan struct{}), make(chan struct{})
	go db.Write(ctx, func(store.Tx) error { close(held); <-hold; return nil })
	<-held
	const writes = 16
	errs := make([]error, writes)
	done := make(chan struct{})
	for n := range errs {
		go func() {
			errs[n] = db.Write(ctx, func(tx store.Tx) error {
				if n%2 == 0 {
					_, _, err := Instances.Find(ctx, tx, "i-2")
					return err
				}
				return KeyPairs.Put(ctx, tx, cloud.KeyPair{ID: fmt.Sprint("key-", n), AccountID: "a", Name: fmt.Sprint(n)})
			})
			done <- struct{}{}
		}()
	}
	close(hold)
	for range errs {
		<-done
	}
	for n, err := range errs {
		if n%2 == 0 != store.Damaged(err) || n%2 == 1 && err != nil {
			t.Errorf("write %d: %v", n, err)
		}
	}
}
