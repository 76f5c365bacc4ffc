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
}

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
	shared := int64(1)
	switch own := e.bytes[f.AccountID] + size; {
	case own > accountPayloads || own > assuredPayloads && e.bytes[""]+size > allPayloads:
		return nil, s.throttle(called, &cloud.Fault{Msg: "Rate Exceeded. Too many calls with large payloads are running."})
	case f.Reserved != nil && e.byFunction[f.ARN] >= *f.Reserved:
		return nil, s.throttle(called, &cloud.Fault{Msg: "Rate Exceeded. The function's reserved concurrency is in use."})
	case f.Reserved != nil:
		shared = 0
	case e.unreserved[f.AccountID] >= called.unreserved:
		return nil, s.throttle(called, &cloud.Fault{Msg: "Rate Exceeded. The account's concurrency is in use."})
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
