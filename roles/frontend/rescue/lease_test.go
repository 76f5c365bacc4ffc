package rescue

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// Nodes that registered at different times soon have their times of last contact stored together.
func TestWatchKeepsSeenCurrentInFewCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		const count = 60
		ctx, cancel := context.WithCancel(t.Context())
		err = db.Write(ctx, func(tx store.Tx) (err error) {
			for n := 0; n < count && err == nil; n++ {
				err = ec2.Nodes.Put(ctx, tx, cloud.Node{Name: fmt.Sprint(n), Seen: tx.Now().Add(-time.Duration(n) * time.Second)})
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		r := New(db, Options{})
		var watching sync.WaitGroup
		watching.Go(func() { r.Watch(ctx) })
		defer watching.Wait()
		defer cancel()

		const minutes = 4
		changed := 0
		for range minutes * 60 {
			for n := range count {
				r.Renew(fmt.Sprint(n))
			}
			before := db.RevOf(ec2.KindNode)
			time.Sleep(time.Second)
			if synctest.Wait(); db.RevOf(ec2.KindNode) != before {
				changed++
			}
			nodes, err := r.nodes.all(ctx)
			if err != nil || len(nodes) != count {
				t.Fatal(len(nodes), err)
			}
			for _, n := range nodes {
				if age := db.Now().Sub(n.Seen); n.Lost || age > seenStep+watchEvery {
					t.Fatalf("node %s: lost %v, last heard %v ago", n.Name, n.Lost, age)
				}
			}
		}
		if changed > 2*minutes+1 {
			t.Errorf("nodes changed in %d seconds of %d minutes", changed, minutes)
		}
	})
}
