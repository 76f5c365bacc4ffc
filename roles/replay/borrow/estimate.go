package borrow

import (
	"context"
	"time"
)

// Estimate measures a log from warmUp to end, as if every open node had a guest that takes evictionTime to leave.
func Estimate(ctx context.Context, o Options, warmUp, end, evictionTime time.Duration) (Result, error) {
	type eviction struct {
		node int
		end  time.Duration
	}
	var evictions []eviction // by their end, because all take equally long
	var m *Model
	m = New(o, warmUp, func(node int, open bool) {
		if open {
			m.SetGuests(m.now, node, true)
		} else {
			evictions = append(evictions, eviction{node, m.now + evictionTime})
		}
	})
	for ctx.Err() == nil {
		switch at, more := m.Next(); {
		case len(evictions) > 0 && evictions[0].end <= min(at, end) && more:
			m.SetGuests(evictions[0].end, evictions[0].node, false)
			evictions = evictions[1:]
		case more && at <= end:
			m.Step(at)
		default:
			for _, e := range evictions { // the last jobs' waits count in full
				m.unblock(&m.nodes[e.node], e.end)
			}
			return m.Finish(end), nil
		}
	}
	return Result{}, ctx.Err()
}
