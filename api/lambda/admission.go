package lambda

import (
	"sync"

	"eucad/store/cloud"
)

// executions counts the calls that run or wait for a guest. It has entries only for those.
type executions struct {
	mu         sync.Mutex
	byFunction map[string]int64
	unreserved map[string]int64 // by account
	bytes      map[string]int64 // of payloads, by account, and in all for ""

	freed map[string]chan struct{} // see inUse; by the ARN of a function with a reservation, or else by account
}

// inUse is the throttling of a call because other calls have all concurrency. The end of each wakes one receiver.
type inUse struct {
	error
	freed <-chan struct{}
}

func (e inUse) Unwrap() error { return e.error }

// Payloads stay in memory during their calls. Beyond assuredPayloads, accounts share allPayloads.
const (
	assuredPayloads = 8 << 20
	accountPayloads = 96 << 20
	allPayloads     = 256 << 20
)

// admit takes one of the function's reserved executions, or else of its account's unreserved ones.
func (s *server) admit(called *snapshot, size int64) (leave func(), _ error) {
	f, e := &called.function, &s.executions
	e.mu.Lock()
	defer e.mu.Unlock()
	key, counts, limit, name, shared := f.AccountID, e.unreserved, called.unreserved, "account's", int64(1)
	if f.Reserved != nil {
		key, counts, limit, name, shared = f.ARN, e.byFunction, *f.Reserved, "function's reserved", 0
	}
	switch own := e.bytes[f.AccountID] + size; {
	case own > accountPayloads || own > assuredPayloads && e.bytes[""]+size > allPayloads:
		return nil, s.throttle(called, &cloud.Fault{Msg: "Rate Exceeded. Too many calls with large payloads are running."})
	case counts[key] >= limit:
		if e.freed[key] == nil && counts[key] > 0 {
			e.freed[key] = make(chan struct{}, 1) // for a call that ends before the receiver waits
		}
		why := &cloud.Fault{Msg: "Rate Exceeded. The " + name + " concurrency is in use."}
		return nil, inUse{s.throttle(called, why), e.freed[key]}
	}
	change := func(by int64) {
		adjust(e.byFunction, f.ARN, by)
		adjust(e.unreserved, f.AccountID, by*shared)
		adjust(e.bytes, f.AccountID, by*size)
		adjust(e.bytes, "", by*size)
	}
	change(1)
	s.record(called, "ConcurrentExecutions", "Count", float64(e.byFunction[f.ARN]))
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		change(-1)
		select {
		case e.freed[key] <- struct{}{}:
		default:
		}
		if counts[key] == 0 && len(e.freed[key]) > 0 { // nobody waits
			delete(e.freed, key)
		}
	}, nil
}

// adjust keeps no entry for 0.
func adjust(counts map[string]int64, key string, by int64) {
	counts[key] += by
	if counts[key] == 0 {
		delete(counts, key)
	}
}

func (s *server) throttle(called *snapshot, why *cloud.Fault) error {
	s.record(called, "Throttles", "Count", 1)
	return &cloud.Fault{Code: tooManyRequests, Msg: why.Msg, Detail: why.Detail}
}
