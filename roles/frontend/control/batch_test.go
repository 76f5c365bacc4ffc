package control

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Terminating an instance with many volumes and tags is slow. Other writers must not wait for all such instances.
func TestSlowBatchYieldsToOtherWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const instances, mostInARow = 48, 6
		ctx, c := t.Context(), newControl(t)
		var items []item[plan.Status]
		if err := c.db.Write(ctx, func(tx store.Tx) (err error) {
			for n := range instances {
				i := cloud.Instance{ID: fmt.Sprint("i-", n), AccountID: "a", State: cloud.ShuttingDown, Node: "n1"}
				items, err = append(items, item[plan.Status]{id: i.ID}), errors.Join(err, ec2.Instances.Put(ctx, tx, i))
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}

		var applied atomic.Int64
		var writers sync.WaitGroup
		s := c.instanceSteps()
		apply := s.apply
		s.apply = func(ctx context.Context, tx store.Tx, was, next cloud.Instance, seen *plan.Status) (bool, error) {
			before := applied.Add(1)
			writers.Go(func() {
				var waitedFor int64
				err := c.db.Write(t.Context(), func(store.Tx) error { waitedFor = applied.Load() - before; return nil })
				if err != nil || waitedFor > mostInARow {
					t.Errorf("a write waited for %d instances, want at most %d: %v", waitedFor, mostInARow, err)
				}
			})
			time.Sleep(10 * time.Millisecond)
			return apply(ctx, tx, was, next, seen)
		}
		if err := s.stepAll(ctx, items); err != nil || applied.Load() != instances {
			t.Errorf("%d of %d instances were reconciled: %v", applied.Load(), instances, err)
		}
		writers.Wait()
	})
}
