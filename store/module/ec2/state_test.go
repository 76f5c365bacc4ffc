package ec2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"testing/synctest"

	sqlite3 "modernc.org/sqlite/lib"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

var (
	errUndo = errors.New("undo")

	// errBatch fails all writes that share a commit.
	errBatch = &sqlite.Error{Code: sqlite3.SQLITE_IOERR_FSYNC, Msg: "disk I/O error"}

	cachedRange  = netip.MustParsePrefix("198.51.100.0/28")
	cachedSubnet = cloud.Subnet{ID: "subnet-1", VpcID: "vpc-1", CIDR: netip.MustParsePrefix("10.0.0.0/28")}
)

// compareState fills the caches, and compares them with the database.
func compareState(ctx context.Context, tx store.Tx) error {
	read := func() (string, error) {
		public, err1 := publicPool(ctx, tx, cachedRange)
		private, err2 := privatePool(ctx, tx, cachedSubnet)
		if err := errors.Join(err1, err2); err != nil {
			return "", err
		}
		return fmt.Sprintf("%x %x", public.taken, private.taken), nil
	}
	s := stateOf(tx)
	got, err1 := read()
	cached := s.pools
	s.pools = pools{}
	want, err2 := read()
	if s.pools = cached; got != want {
		return fmt.Errorf("taken addresses = %s, want %s", got, want)
	}
	return errors.Join(err1, err2, compareFleet(ctx, tx))
}

// randomSteps changes and reads what the caches hold, also in nested savepoints, half of which are rolled back.
func randomSteps(ctx context.Context, tx store.Tx, r *rand.Rand, depth int) (err error) {
	for left := r.IntN(6); left > 0 && err == nil; left-- {
		n := 5 + r.IntN(4)
		node := fmt.Sprint("n", n)
		switch pick := r.IntN(12); {
		case pick == 0:
			err = tx.DeleteAccount(ctx, cloud.Account{ID: "a"})
		case pick == 1:
			err = Nodes.Put(ctx, tx, cloud.Node{Name: node, CPUs: 1 + r.IntN(9)})
		case pick == 2:
			err = Instances.Put(ctx, tx, cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Pending, Node: node, CPUs: n})
		case pick < 7:
			err = flip(ctx, tx, r.IntN(2) == 0, r.IntN(3) == 0,
				cloud.Address{ID: fmt.Sprint("eipalloc-", n), AccountID: "a", IP: addrAt(cachedRange, n)},
				cloud.Interface{ID: fmt.Sprint("eni-", n), AccountID: "a", VpcID: cachedSubnet.VpcID,
					SubnetID: cachedSubnet.ID, PrivateIP: addrAt(cachedSubnet.CIDR, n)})
		case pick < 9 && depth < 3:
			result := []error{nil, errUndo}[r.IntN(2)]
			err = tx.Try(ctx, func() error { return cmp.Or(randomSteps(ctx, tx, r, depth+1), result) })
			if errors.Is(err, result) {
				err = nil
			}
		default:
			err = compareState(ctx, tx)
		}
	}
	return err
}

func TestStateFollowsRollbacks(t *testing.T) {
	t.Parallel()
	db, ctx, r := open(t), t.Context(), rand.New(rand.NewPCG(1, 2))
	for n := range 200 {
		result := []error{nil, nil, errUndo, errUndo, errBatch}[r.IntN(5)]
		err := db.Write(ctx, func(tx store.Tx) error {
			return cmp.Or(compareState(ctx, tx), randomSteps(ctx, tx, r, 0), result)
		})
		if !errors.Is(err, result) {
			t.Fatalf("write %d: %v, want %v", n, err, result)
		}
	}
}

// A write that succeeded is undone with the rest of its batch, without a rollback to its savepoint.
func TestStateFollowsFailedBatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, ctx := open(t), t.Context()
		err := db.Write(ctx, func(tx store.Tx) error {
			go db.Write(ctx, func(store.Tx) error { return errBatch })
			synctest.Wait()
			return errors.Join(Nodes.Put(ctx, tx, cloud.Node{Name: "n1"}),
				Addresses.Add(ctx, tx, cloud.Address{ID: "eipalloc-1", IP: addrAt(cachedRange, 5)}), compareState(ctx, tx))
		})
		if !errors.Is(err, errBatch) {
			t.Fatalf("the first write of the batch: %v, want %v", err, errBatch)
		}
		if err := db.Write(ctx, func(tx store.Tx) error { return compareState(ctx, tx) }); err != nil {
			t.Error(err)
		}
	})
}

// A full cloud refuses many launches, and must not read all nodes again for each.
func TestRefusalKeepsTheNodes(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), t.Context()
	fleets := map[*fleet]bool{}
	refuse := func(tx store.Tx) error {
		_, err := Fleet(ctx, tx)
		fleets[stateOf(tx).fleet] = true
		return cmp.Or(err, errUndo)
	}
	nested := func(tx store.Tx) error { return tx.Try(ctx, func() error { return refuse(tx) }) }
	for _, write := range []func(store.Tx) error{refuse, nested, refuse} {
		if err := db.Write(ctx, write); !errors.Is(err, errUndo) {
			t.Fatal(err)
		}
	}
	if len(fleets) != 1 {
		t.Errorf("the nodes were read %d times, want once", len(fleets))
	}
}
