// Package stats counts the traffic of a load balancer's node, for CloudWatch.
//
// Counts travel from the worker to its supervisor and on to the front end, always as the increase since the last time.
// A replaced worker therefore needs no special case. They pass between releases as JSON, so counters can only be
// appended.
package stats

import (
	"math"
	"sync"
	"time"
)

// A Counter is an index into Counts.N.
type Counter int

const (
	Requests Counter = iota
	Bytes            // to and from clients
	Connections
	RejectedConnections
	ClientTLSErrors
	TargetConnectionErrors
	Redirects
	FixedResponses

	Target2XX
	Target3XX
	Target4XX
	Target5XX

	// Responses of the load balancer itself.
	Own3XX
	Own4XX
	Own5XX
	Own502
	Own503
	Own504

	OpenConnections // of clients, counted once in each minute
	TargetTLSErrors
	IPv6Requests
	IPv6Bytes
	GRPCRequests
	NonStickyRequests
	NonCompliantRequests
	LambdaBytes
	LambdaUserErrors
	LambdaInternalErrors

	numCounters
)

// Counts are what has happened in some interval.
type Counts struct {
	N     [numCounters]uint64
	Times Histogram `json:",omitzero"` // until targets began to answer
}

// Add adds other to c.
func (c *Counts) Add(other *Counts) {
	for i, n := range other.N {
		c.N[i] += n
	}
	c.Times.add(&other.Times)
}

// A Histogram summarises durations. Its buckets are at most 6 % wide.
type Histogram struct {
	Sum, Min, Max time.Duration
	Buckets       map[Bucket]uint32
}

// A Bucket is the exponent and the first four bits of the fraction of a float32 of seconds.
type Bucket uint16

const bucketShift = 23 - 4

func bucketOf(d time.Duration) Bucket {
	return Bucket(math.Float32bits(float32(d.Seconds())) >> bucketShift)
}

// Seconds returns the middle of the bucket.
func (b Bucket) Seconds() float64 {
	return float64(math.Float32frombits(uint32(b)<<bucketShift | 1<<(bucketShift-1)))
}

// Observe adds one duration.
func (h *Histogram) Observe(d time.Duration) {
	d = max(d, time.Microsecond)
	h.extend(d, d, d)
	h.Buckets[bucketOf(d)]++
}

func (h *Histogram) extend(sum, least, most time.Duration) {
	if h.Buckets == nil {
		h.Buckets, h.Min = map[Bucket]uint32{}, least
	}
	h.Sum, h.Min, h.Max = h.Sum+sum, min(h.Min, least), max(h.Max, most)
}

// add skips what Observe cannot have produced, because workers are untrusted.
func (h *Histogram) add(other *Histogram) {
	if other.Min < time.Microsecond || other.Max < other.Min {
		return
	}
	h.extend(other.Sum, other.Min, other.Max)
	for b, n := range other.Buckets {
		if n > 0 && b >= bucketOf(other.Min) && b <= bucketOf(other.Max) {
			h.Buckets[b] += n
		}
	}
}

// Traffic has counts by the ID of the target group, and under "" those that belong to no group.
type Traffic map[string]*Counts

// Of returns the counts of a group, and adds them if they are missing.
func (t *Traffic) Of(group string) *Counts {
	c := (*t)[group]
	if c == nil {
		if c = new(Counts); *t == nil {
			*t = Traffic{}
		}
		(*t)[group] = c
	}
	return c
}

// A Recorder collects Traffic from several goroutines. The zero value is ready.
type Recorder struct {
	mu      sync.Mutex
	traffic Traffic
}

// Update calls change with the counts of a group, under the lock.
func (r *Recorder) Update(group string, change func(*Counts)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(r.traffic.Of(group))
}

// Count adds n to a counter that belongs to no group.
func (r *Recorder) Count(c Counter, n uint64) {
	r.Update("", func(counts *Counts) { counts.N[c] += n })
}

// Take returns what was recorded since the last call.
func (r *Recorder) Take() (t Traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, r.traffic = r.traffic, nil
	return t
}

// A Meter is a balancer.Driver whose nodes carry real traffic.
type Meter interface {
	// Traffic returns that of a node since the last call.
	Traffic(id string) (Traffic, error)
}
