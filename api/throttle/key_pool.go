package throttle

import (
	"context"
	"runtime"
	"sync"

	"eucad/store/cloud"
)

// maxOrders is how many keys of one account are being made or wait for it.
const maxOrders = 32

// A KeyPool is where keys are made. An RSA key takes a processor for a tenth of
// a second or more: each account has one made at a time, and all together leave
// half of the processors to others. The zero value is ready.
type KeyPool struct {
	mu      sync.Mutex
	benches map[string]*bench // of accounts that have a key made
	places  chan struct{}
}

type bench struct {
	orders int
	busy   chan struct{}
}

// Do calls do when it is the account's turn.
func (w *KeyPool) Do(ctx context.Context, account string, do func() error) error {
	b, err := w.order(account)
	if err != nil {
		return err
	}
	defer w.leave(account, b)
	for _, place := range []chan struct{}{b.busy, w.places} {
		select {
		case place <- struct{}{}:
			defer func() { <-place }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return do()
}

func (w *KeyPool) order(account string) (*bench, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.benches == nil {
		w.benches, w.places = map[string]*bench{}, make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1))
	}
	b := w.benches[account]
	if b == nil {
		b = &bench{busy: make(chan struct{}, 1)}
		w.benches[account] = b
	}
	if b.orders >= maxOrders {
		return nil, cloud.Faultf("RequestLimitExceeded",
			"Request limit exceeded. %d key pairs are already being generated for this account; try again later.", b.orders)
	}
	b.orders++
	return b, nil
}

func (w *KeyPool) leave(account string, b *bench) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if b.orders--; b.orders == 0 {
		delete(w.benches, account)
	}
}
