package replay

import (
	"cmp"
	"container/heap"
	"math"
	"time"

	"eucad/store/base/clock"
)

// An eventKind says whether an event prolongs the run, and orders events of the same time.
type eventKind int

const (
	foreground eventKind = iota
	background           // periodic work, which could otherwise go on for ever
	arrival              // last, so that a request finds the capacity that is released at the same instant
)

type event struct {
	at   time.Duration
	kind eventKind
	do   func() error

	abandoned func() error // optional; called instead of do if the run ends first

	seq    uint64
	index  int // in the heap
	queued bool
}

// A queue holds the events that are yet to happen.
type queue struct {
	events     eventHeap
	seq        uint64
	foreground int // events that are not background
}

func (q *queue) add(e *event) *event {
	q.seq++
	e.seq, e.queued = q.seq, true
	if e.kind != background {
		q.foreground++
	}
	heap.Push(&q.events, e)
	return e
}

// pending reports whether e, which may be nil, is yet to happen.
func (e *event) pending() bool { return e != nil && e.queued }

// cancel removes e, if it is pending.
func (q *queue) cancel(e *event) {
	if !e.pending() {
		return
	}
	heap.Remove(&q.events, e.index)
	if e.queued = false; e.kind != background {
		q.foreground--
	}
}

// next removes and returns the first event, or nil if there is none until limit.
func (q *queue) next(limit time.Duration) *event {
	if len(q.events) == 0 || q.events[0].at > limit {
		return nil
	}
	e := q.events[0]
	q.cancel(e)
	return e
}

// abandon empties the queue at the end of a run.
func (q *queue) abandon() error {
	for len(q.events) > 0 {
		if e := q.next(math.MaxInt64); e.abandoned != nil {
			if err := e.abandoned(); err != nil {
				return err
			}
		}
	}
	return nil
}

// after schedules do.
func (r *run) after(d time.Duration, kind eventKind, do func() error) *event {
	return r.queue.add(&event{at: r.now() + d, kind: kind, do: do})
}

type eventHeap []*event

func (h eventHeap) Len() int { return len(h) }

func (h eventHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.kind, b.kind), cmp.Compare(a.seq, b.seq)) < 0
}

func (h eventHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *eventHeap) Push(x any) {
	e := x.(*event)
	e.index = len(*h)
	*h = append(*h, e)
}

func (h *eventHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return e
}

// A virtualClock shows the time of the current event. Its timers are the system's: they only wake loops, and a
// replay runs none.
type virtualClock struct {
	clock.Clock
	start   time.Time
	elapsed time.Duration
}

// newVirtualClock starts on a Monday at midnight, for policies that look at the time.
func newVirtualClock() *virtualClock {
	return &virtualClock{Clock: clock.System, start: time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func (c *virtualClock) Now() time.Time  { return c.start.Add(c.elapsed) }
func (c *virtualClock) Wall() time.Time { return c.Now() }
