package throttle

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
)

// However many keys one account asks for, one of it is made at a time, and another
// account waits for one of them at most.
func TestKeyPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 100 * time.Millisecond
		var w KeyPool
		var at, most atomic.Int32
		order := func(ctx context.Context, account string) error {
			return w.Do(ctx, account, func() error {
				if account == "greedy" {
					most.Store(max(most.Load(), at.Add(1)))
					defer at.Add(-1)
				}
				time.Sleep(each)
				return nil
			})
		}
		var refused atomic.Int32
		for range 2 * maxOrders {
			go func() {
				if cloud.FaultCode(order(t.Context(), "greedy")) == "RequestLimitExceeded" {
					refused.Add(1)
				}
			}()
		}
		synctest.Wait()
		if got := refused.Load(); got != maxOrders {
			t.Errorf("%d orders are refused, want %d", got, maxOrders)
		}
		start := time.Now()
		if err := order(t.Context(), "other"); err != nil || time.Since(start) > 2*each {
			t.Errorf("another account's key took %v, %v; want %v at most", time.Since(start), err, 2*each)
		}
		gone, cancel := context.WithTimeout(t.Context(), each/2)
		defer cancel()
		if err := order(gone, "greedy"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an order of who has gone: %v", err)
		}
		time.Sleep(maxOrders * each)
		synctest.Wait()
		if most.Load() != 1 {
			t.Errorf("%d keys of one account were made at once", most.Load())
		}
		if len(w.benches) > 0 {
			t.Errorf("%d accounts are remembered though none has an order", len(w.benches))
		}
	})
}
