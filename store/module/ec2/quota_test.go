package ec2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"eucad/store"
	"eucad/store/cloud"
)

// counted is how much of each kind there is, counted anew.
var counted = map[string]string{
	"vcpus":           `SELECT COALESCE(SUM(cpus), 0) FROM instance WHERE account_id = ?`,
	"gp3-gib":         `SELECT COALESCE(SUM(size_gib), 0) FROM volume WHERE type = 'gp3' AND account_id = ?`,
	"gp2-gib":         `SELECT COALESCE(SUM(size_gib), 0) FROM volume WHERE type = 'gp2' AND account_id = ?`,
	"elastic-ips":     `SELECT COUNT(*) FROM address WHERE json_extract(body, '$.Auto') IS NULL AND account_id = ?`,
	"interfaces":      `SELECT COUNT(*) FROM interface WHERE account_id = ?`,
	"security-groups": `SELECT COUNT(*) FROM security_group WHERE account_id = ?`,
	"key-pairs":       `SELECT COUNT(*) FROM key_pair WHERE account_id = ?`,
	"images":          `SELECT COUNT(*) FROM image WHERE account_id = ?`,
	"public-images":   `SELECT COUNT(*) FROM image WHERE body -> 'Public' = 'true' AND account_id = ?`,
	"snapshots":       `SELECT COUNT(*) FROM snapshot WHERE account_id = ?`,
	"vpcs":            `SELECT COUNT(*) FROM vpc WHERE account_id = ?`,
}

// Whatever is written, what accounts are said to have is what there is.
func TestUsedFollows(t *testing.T) {
	db, ctx := open(t), t.Context()
	boom := errors.New("boom")
	rapid.Check(t, func(t *rapid.T) {
		steps := rapid.SliceOfN(rapid.Custom(drawUse), 1, 12).Draw(t, "steps")
		fails := rapid.IntRange(0, 3).Draw(t, "fails") == 0
		err := db.Write(ctx, func(tx store.Tx) error {
			for _, step := range steps {
				if err := step(ctx, tx); err != nil {
					return err
				}
			}
			if fails {
				return boom
			}
			return nil
		})
		if err != nil && !errors.Is(err, boom) {
			t.Fatal(err)
		}
		err = db.Read(ctx, func(rx store.Rx) error {
			for _, account := range []string{"a", "b"} {
				used, err := rx.Used(ctx, account)
				if err != nil {
					return err
				}
				want := map[string]int64{}
				for kind, query := range counted {
					var n int64
					if err := rx.Row(ctx, query, account).Scan(&n); err != nil {
						return err
					}
					if n != 0 {
						want[kind] = n
					}
				}
				maps.DeleteFunc(used, func(_ string, n int64) bool { return n == 0 })
				if !maps.Equal(used, want) {
					t.Errorf("%s is said to have %v, and has %v", account, used, want)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

// drawUse returns something that gives an account something, changes or takes it.
func drawUse(t *rapid.T) func(context.Context, store.Tx) error {
	n := rapid.IntRange(1, 4).Draw(t, "n")
	account := []string{"a", "b"}[n%2]
	state := rapid.SampledFrom([]cloud.InstanceState{cloud.Pending, cloud.Stopped, cloud.Terminated}).Draw(t, "state")
	i := cloud.Instance{ID: fmt.Sprint("i-", n), AccountID: account, State: state, Node: "n",
		CPUs: rapid.IntRange(1, 3).Draw(t, "vcpus")}
	v := cloud.Volume{ID: fmt.Sprint("vol-", n), AccountID: account, SizeGiB: rapid.Int64Range(1, 3).Draw(t, "gib"),
		Type: rapid.SampledFrom([]string{"gp2", "gp3"}).Draw(t, "type")}
	a := cloud.Address{ID: fmt.Sprint("eipalloc-", n), AccountID: account, IP: netip.AddrFrom4([4]byte{1, 1, 1, byte(n)}),
		Auto: n > 2}
	eni := cloud.Interface{ID: fmt.Sprint("eni-", n), AccountID: account, PrivateIP: a.IP}
	g := cloud.Group{ID: fmt.Sprint("sg-", n), AccountID: account, Name: fmt.Sprint(n)}
	k := cloud.KeyPair{ID: fmt.Sprint("key-", n), AccountID: account, Name: fmt.Sprint(n)}
	m := cloud.Image{ID: fmt.Sprint("ami-", n), AccountID: account, Public: rapid.Bool().Draw(t, "public")}
	s := cloud.Snapshot{ID: fmt.Sprint("snap-", n), AccountID: account}
	vpc := cloud.Vpc{ID: fmt.Sprint("vpc-", n), AccountID: account, VNI: uint32(n)}
	return rapid.SampledFrom([]func(context.Context, store.Tx) error{
		either(t, Instances, i), either(t, Volumes, v), either(t, Addresses, a), either(t, Interfaces, eni),
		either(t, Groups, g), either(t, KeyPairs, k), either(t, Images, m), either(t, Snapshots, s), either(t, Vpcs, vpc),
		func(ctx context.Context, tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: account}) },
	}).Draw(t, "step")
}

func either[T any](t *rapid.T, table *store.Table[T], v T) func(context.Context, store.Tx) error {
	if rapid.Bool().Draw(t, "delete") {
		return func(ctx context.Context, tx store.Tx) error { return table.Delete(ctx, tx, v) }
	}
	return func(ctx context.Context, tx store.Tx) error { return table.Put(ctx, tx, v) }
}

// Accounts of an older store go on without limits, and what they have is counted.
func TestUpgradeToLimits(t *testing.T) {
	file := storeBefore(t, "0012_limits.sql", `
		INSERT INTO account (id, account_id, name, body) VALUES ('a', 'a', 'alice', '{"ID":"a","Name":"alice"}');
		INSERT INTO instance (id, account_id, reservation_id, state, since, node, cpus, memory_mib, body) VALUES
			('i-1', 'a', 'r-1', 'running', 0, 'n', 3, 512, '{}'), ('i-2', 'a', 'r-1', 'running', 0, 'n', 4, 512, '{}');
		INSERT INTO volume (id, account_id, instance_id, node, size_gib, hash, body) VALUES
			('vol-1', 'a', 'i-1', 'n', 8, '', '{"Type":"gp3"}');
		INSERT INTO address (id, account_id, ip, association_id, interface_id, instance_id, body) VALUES
			('eipalloc-1', 'a', '192.0.2.1', '', '', '', '{}'), ('eipalloc-2', 'a', '192.0.2.2', 'x', 'eni', 'i', '{"Auto":true}');
		INSERT INTO image (id, account_id, public, hash, body) VALUES ('ami-1', 'a', 0, '', '{"Name":"tiny"}')`)
	db, err := store.Open(file, store.WithModules(Module))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	ctx := t.Context()
	err = db.Read(ctx, func(rx store.Rx) error {
		limits, err := rx.Limits(ctx, "a")
		if err != nil || limits.Of(cloud.QuotaVCPUs) != cloud.NoLimit {
			t.Errorf("alice may have %d CPUs, %v", limits.Of(cloud.QuotaVCPUs), err)
		}
		if err := CheckImage(ctx, rx, &cloud.Image{AccountID: "a", Name: "tiny"}); cloud.FaultCode(err) !=
			"InvalidAMIName.Duplicate" {
			t.Errorf("another image of the same name: %v", err)
		}
		used, err := rx.Used(ctx, "a")
		want := map[string]int64{"vcpus": 7, "gp3-gib": 8, "elastic-ips": 1, "images": 1}
		if !maps.Equal(used, want) {
			t.Errorf("she has %v, want %v", used, want)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
