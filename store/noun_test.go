package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/store/cloud"
)

// keptRows are tables with an account_id whose rows outlive the account.
var keptRows = map[string]string{"audit": "the trail is the cloud's"}

// TestNouns asks each noun for its parts: a table that is as it must be, and
// ids that package cloud knows. A table that keeps bodies must be some noun's.
func TestNouns(t *testing.T) {
	sqliteOnly(t, "it reads SQLite's catalog")
	db, ctx := open(t), t.Context()
	db.Write(ctx, func(tx Tx) error {
		kinds := map[string]bool{}
		for _, n := range Nouns(AllModules...) {
			kinds[string(n.Kind)] = true
			strict, err := tx.texts(ctx, `SELECT CAST(strict AS TEXT) FROM pragma_table_list WHERE name = ?`, string(n.Kind))
			if err != nil || len(strict) != 1 || strict[0] != "1" {
				t.Errorf("%s: no migration makes a STRICT table of that name (%v, %v)", n.Kind, strict, err)
			}
			cols := columnsOf(t, tx, string(n.Kind))
			for _, c := range []string{"id", "account_id", "body"} {
				if _, ok := cols[c]; !ok {
					t.Errorf("%s: its table has no column %s", n.Kind, c)
				}
			}
			for _, p := range n.Prefixes {
				if cloud.ResourceType(p+"-0") == "" {
					t.Errorf("%s: store/cloud/id.go does not know ids that begin with %s-", n.Kind, p)
				}
			}
			if len(n.Prefixes) > 0 && (len(n.Uses) > 0) == (n.NotLimited != "") {
				t.Errorf("%s: say what an account may have of it (Uses), or else why it needs no limit (NotLimited)", n.Kind)
			}
			if (len(n.Prefixes) > 0) != (n.Describe != "") && n.Kind != KindCluster {
				t.Errorf("%s: ids %v, but listed by action %q", n.Kind, n.Prefixes, n.Describe)
			}
		}
		for _, name := range tables(t, tx) {
			if _, ok := columnsOf(t, tx, name)["body"]; ok && !kinds[name] {
				t.Errorf("%s: a table of nouns that is in neither the registry nor a module", name)
			}
		}
		return nil
	})
}

// An account that is deleted leaves no row in any table, be it of a noun or not.
func TestDeleteAccountLeavesNothing(t *testing.T) {
	sqliteOnly(t, "it reads SQLite's catalog")
	db, ctx := open(t), t.Context()
	err := db.Write(ctx, func(tx Tx) error {
		if err := tx.c.exec(ctx, `PRAGMA defer_foreign_keys = 1`); err != nil {
			return err
		}
		var filled []string
		for _, name := range tables(t, tx) {
			cols := columnsOf(t, tx, name)
			if _, ok := cols["account_id"]; !ok || keptRows[name] != "" {
				continue
			}
			filled = append(filled, name)
			var names, values []string
			for c, typ := range cols {
				v := "'x'"
				switch {
				case c == "account_id":
					v = "'a'"
				case c == "body": // triggers read it
					v = "'{}'"
				case typ == "BLOB":
					v = "x''"
				case typ == "INTEGER":
					v = "0"
				}
				names, values = append(names, c), append(values, v)
			}
			if err := tx.c.exec(ctx, fmt.Sprintf(`INSERT INTO %s (%s) VALUES (%s)`, name, strings.Join(names, ", "),
				strings.Join(values, ", "))); err != nil {
				return fmt.Errorf("fill %s: %w", name, err)
			}
		}
		if err := tx.DeleteAccount(ctx, cloud.Account{ID: "a"}); err != nil {
			return err
		}
		for _, name := range filled {
			left, err := tx.texts(ctx, `SELECT account_id FROM `+name+` WHERE account_id = 'a'`)
			if err != nil || len(left) > 0 {
				t.Errorf("%s: the deletion of an account leaves %d rows, %v", name, len(left), err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Deleting an account tells of each row that goes: hosts drop what they hold of it.
func TestDeleteAccountTellsOfRows(t *testing.T) {
	db, ctx := open(t), t.Context()
	rev := db.Rev()
	err := db.Write(ctx, func(tx Tx) error {
		return Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a"})
	})
	if err == nil {
		rev = db.Rev()
		err = db.Write(ctx, func(tx Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: "a"}) })
	}
	if err != nil {
		t.Fatal(err)
	}
	db.Read(ctx, func(rx Rx) error {
		c, err := rx.Changes(ctx, rev, 10)
		if err != nil || len(c) != 1 || c[0].Kind != KindVolume || c[0].ID != "vol-1" {
			t.Errorf("changes = %+v, %v; want that of the volume", c, err)
		}
		return nil
	})
}

func TestOwned(t *testing.T) {
	db, ctx := open(t), t.Context()
	net := cloud.NewDefaultNetwork("a", []string{"z1"})
	image := cloud.Image{ID: cloud.NewID("ami"), AccountID: "a", Public: true}
	elastic := cloud.Address{ID: cloud.NewID("eipalloc"), AccountID: "a"}
	own := cloud.Address{ID: cloud.NewID("eipalloc"), AccountID: "a", Auto: true, AssociationID: "x"}
	err := db.Write(ctx, func(tx Tx) error {
		if err := tx.AddNetwork(ctx, &net); err != nil {
			return err
		}
		elastic.IP = net.Subnets[0].CIDR.Addr()
		own.IP = elastic.IP.Next()
		for _, a := range []cloud.Address{elastic, own} {
			if err := Addresses.Add(ctx, tx, a); err != nil {
				return err
			}
		}
		return Images.Put(ctx, tx, image)
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, account, id, want string
	}{
		{"a VPC", "a", net.Vpc.ID, ""},
		{"another's VPC", "b", net.Vpc.ID, "InvalidVpcID.NotFound"},
		{"a rule of a group", "a", net.Group.Rules[0].ID, ""},
		{"another's rule", "b", net.Group.Rules[0].ID, "InvalidSecurityGroupRuleId.NotFound"},
		{"DHCP options", "a", net.Vpc.DhcpOptionsID, ""},
		{"an image", "a", image.ID, ""},
		{"an image that may be launched", "b", image.ID, "InvalidAMIID.NotFound"},
		{"an Elastic IP", "a", elastic.ID, ""},
		{"an address that an instance got by itself", "a", own.ID, "InvalidAllocationID.NotFound"},
		{"no resource", "a", "foo-12345678", "InvalidID"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			db.Read(ctx, func(rx Rx) error {
				if err := rx.Owned(ctx, tt.account, tt.id); cloud.FaultCode(err) != tt.want || (err == nil) != (tt.want == "") {
					t.Errorf("Owned(%s, %s) = %v, want %q", tt.account, tt.id, err, tt.want)
				}
				return nil
			})
		})
	}
}

func tables(t *testing.T, tx Tx) []string {
	all, err := tx.texts(context.Background(), `SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name`)
	if err != nil {
		t.Error(err)
	}
	return slices.DeleteFunc(all, func(name string) bool { return strings.HasPrefix(name, "sqlite_") })
}

// columnsOf returns the columns of a table with their types.
func columnsOf(t *testing.T, tx Tx, table string) map[string]string {
	t.Helper()
	all, err := tx.texts(context.Background(), `SELECT name || ' ' || type FROM pragma_table_info(?)`, table)
	if err != nil {
		t.Error(err)
	}
	out := map[string]string{}
	for _, c := range all {
		name, typ, _ := strings.Cut(c, " ")
		out[name] = typ
	}
	return out
}
