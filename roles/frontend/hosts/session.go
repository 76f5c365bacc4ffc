package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"eucad/net/balancer"
	"eucad/roles/loop"
	"eucad/roles/plan"
)

// maxQueued bounds the messages that wait for a host. One that is so far
// behind is told its whole plan when it comes again.
const maxQueued = 4096

// maxBalancerBytes limits the load balancers that share a message with the rest of a plan. Tenants decide their size,
// and a host cannot read a message above 32 MiB.
const maxBalancerBytes = 4 << 20

var errBehind = errors.New("the host cannot keep up with plan updates")

// A session is one host's stream of its plan. The Sender delivers to it, and the
// host's request takes from it.
type session struct {
	epoch uint64
	parts []plan.Batch // the rest of the batch that next has begun

	mu    sync.Mutex
	queue []plan.Batch
	over  bool
	wake  loop.Signal
}

func newSession(epoch uint64) *session {
	return &session{epoch: epoch, wake: make(loop.Signal, 1)}
}

// Deliver queues b; see deliver.Node.
func (s *session) Deliver(b plan.Batch) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) >= maxQueued {
		s.over, s.queue = true, nil
	}
	if !s.over {
		s.queue = append(s.queue, b)
	}
	s.wake.Wake()
	return nil
}

// next waits for the next message; see peer.Stream.
func (s *session) next(ctx context.Context) (position string, data any, err error) {
	if len(s.parts) == 0 {
		b, err := s.dequeue(ctx)
		if err != nil {
			return "", nil, err
		}
		s.parts = splitBalancers(b)
	}
	b := s.parts[0]
	s.parts = slices.Delete(s.parts, 0, 1)
	return fmt.Sprintf("%d.%d", s.epoch, b.Rev), plan.Message{Epoch: s.epoch, Batch: b}, nil
}

func (s *session) dequeue(ctx context.Context) (plan.Batch, error) {
	for {
		s.mu.Lock()
		switch {
		case s.over:
			s.mu.Unlock()
			return plan.Batch{}, errBehind
		case len(s.queue) > 0:
			b := s.queue[0]
			s.queue[0] = plan.Batch{}
			s.queue = s.queue[1:]
			s.mu.Unlock()
			return b, nil
		}
		s.mu.Unlock()
		select {
		case <-s.wake:
		case <-ctx.Done():
			return plan.Batch{}, ctx.Err()
		}
	}
}

// splitBalancers returns b, and then a batch for each node that does not fit. The host keeps those meanwhile.
func splitBalancers(b plan.Batch) []plan.Batch {
	var later []plan.Batch
	nodes, room := b.Balancers, maxBalancerBytes
	b.Balancers, b.BalancersKept = nil, slices.Clip(b.BalancersKept)
	for _, n := range nodes {
		if room > 0 {
			encoded, _ := json.Marshal(n) // of texts and numbers
			room -= len(encoded)
		}
		if room > 0 {
			b.Balancers = append(b.Balancers, n)
			continue
		}
		b.BalancersKept = append(b.BalancersKept, n.ID)
		later = append(later, plan.Batch{Rev: b.Rev, Balancers: []balancer.Node{n}})
	}
	return slices.Insert(later, 0, b)
}
