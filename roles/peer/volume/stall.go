package volume

import (
	"context"
	"time"

	"eucad/store/block"
)

// Stalls is what a server knows about I/O that could not proceed.
type Stalls struct {
	Volumes map[string]block.StallCause // that wait now; the cause is "" if the server does not say
	Gaps    []Gap
}

// A Gap is a recent period in which a server did not run. It is relative to the answer, because clocks differ.
type Gap struct {
	Ago, Length time.Duration // since its end, and from its start to its end
	Host        string        `json:"-"` // set by the caller, in a pool with several servers
}

// StallsOf is Server.Stalled with the details that a server has.
func StallsOf(ctx context.Context, s Server) (Stalls, error) {
	detailed, ok := s.(interface {
		Stalls(context.Context) (Stalls, error)
	})
	if ok {
		return detailed.Stalls(ctx)
	}
	ids, err := s.Stalled(ctx)
	return answer{IDs: ids}.stalls(), err
}

// stalls also reads the answer of an older server, which has only IDs.
func (a answer) stalls() Stalls {
	s := Stalls{Volumes: map[string]block.StallCause{}, Gaps: a.Gaps}
	for _, id := range a.IDs {
		s.Volumes[id] = a.Causes[id]
	}
	return s
}

// Stalls returns the server's stalls; see StallsOf.
func (h Here) Stalls(context.Context) (Stalls, error) {
	return Stalls{Volumes: h.StallCauses(), Gaps: h.Heartbeat.report()}, nil
}

// Stalls returns the member's stalls; see StallsOf.
func (s Shared) Stalls(ctx context.Context) (Stalls, error) { return StallsOf(ctx, s.Member) }

// Stalls returns the remote server's stalls; see StallsOf.
func (c There) Stalls(ctx context.Context) (Stalls, error) {
	a, err := c.do(ctx, "stalled", task{})
	return a.stalls(), err
}
