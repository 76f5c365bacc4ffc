package control_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper/sim"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/deliver"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// In a cloud whose time passes 60 times as fast, a launch on a node that does
// not answer is given up after ten seconds that are its ten minutes, and is
// over once the node is there.
func TestFastCloud(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const launchTime = 10 * time.Minute
		ctx, cancel := context.WithCancel(t.Context())
		clk := clock.Scaled(nil, 60)
		db, err := storetest.Open(t, filepath.Join(dir, "db"), store.WithClock(clk))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		start, wall := time.Now(), db.Now()
		err = db.Write(ctx, func(tx store.Tx) error {
			return errors.Join(
				ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "n1", CPUs: 8, Seen: tx.Now()}),
				ec2.Vpcs.Put(ctx, tx, cloud.Vpc{ID: "vpc-1", AccountID: "a"}),
				ec2.AddInstance(ctx, tx, cloud.Instance{ID: "i-00000000000000001", AccountID: "a", VpcID: "vpc-1",
					State: cloud.Pending, Since: tx.Now(), Node: "n1", Boot: 1, CPUs: 1, MemoryMiB: 64}))
		})
		if err != nil {
			t.Fatal(err)
		}
		is := func() (i cloud.Instance) {
			t.Helper()
			synctest.Wait()
			err := db.Read(ctx, func(rx store.Rx) (err error) {
				i, _, err = ec2.Instances.Find(ctx, rx, "i-00000000000000001")
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			return i
		}
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		c := control.New(db, control.Options{})
		sender := deliver.New(db, deliver.Options{Started: c.Started})
		wg.Go(func() { c.Run(ctx) })
		wg.Go(func() { sender.Run(ctx) })

		time.Sleep(launchTime/60 - 100*time.Millisecond)
		if i := is(); i.State != cloud.Pending || !strings.Contains(i.Late, "its node n1 has not yet reported") {
			t.Errorf("before its time it is %s, and waits for %q", i.State, i.Late)
		}
		time.Sleep(200 * time.Millisecond)
		i := is()
		if why := i.Why(); i.State != cloud.ShuttingDown || why == nil ||
			!strings.Contains(why.Message, "not running after 10m0s: its node has not answered") {
			t.Errorf("after its time it is %s, because of %+v", i.State, why)
		}
		if after := i.Since.Sub(wall); after < launchTime || after > launchTime+time.Minute {
			t.Errorf("by the cloud's clock it was given up after %v", after)
		}

		driver, err := sim.New(sim.Options{Clock: clk})
		if err != nil {
			t.Fatal(err)
		}
		agent := node.New(node.Options{Name: "n1", Driver: driver, Dir: "/sim", Clock: clk,
			Report: func(ctx context.Context, s []plan.Status) error { return c.ReportFrom(ctx, "n1", s) }})
		wg.Go(func() { agent.Run(ctx) })
		sender.Join("n1", agent, false)
		time.Sleep(time.Second)
		if i := is(); i.State != cloud.Terminated {
			t.Errorf("when its node is there it is %s", i.State)
		}
		if took := time.Since(start); took > 12*time.Second {
			t.Errorf("all of it took %v", took)
		}
		if passed := db.Now().Sub(wall); passed != time.Since(start)*60 {
			t.Errorf("in %v of ours, %v passed", time.Since(start), passed)
		}
	})
}
