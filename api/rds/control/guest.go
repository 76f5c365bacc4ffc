package control

import (
	"context"
	"io"
	"sync"
	"time"

	"eucad/api/rds/channel"
	"eucad/hyper/control"
	"eucad/store"
)

// A guest is a connection to a supervisor. Its methods may be called concurrently.
type guest interface {
	apply(context.Context, channel.Desired) error
	status(ctx context.Context, seen channel.Status) (channel.Status, error)
	piece(ctx context.Context, after channel.Cursor) (channel.Piece, []byte, error)
	flush(context.Context) error
	restore(ctx context.Context, pieces io.Reader) error
	setClock(context.Context) error
	io.Closer
}

func (m *Manager) dial(ctx context.Context, id string) (guest, error) {
	if m.Guests.Simulated {
		return &simulatedGuest{db: m.DB, changed: make(chan struct{}, 1), flushed: make(chan struct{}, 1),
			current: channel.Status{Phase: channel.Idle}}, nil
	}
	client, err := m.Guests.Dial(ctx, id)
	return realGuest{client}, err
}

type realGuest struct{ *control.Client }

func (g realGuest) apply(ctx context.Context, d channel.Desired) error {
	return channel.Call(ctx, g, channel.ApplyPath, d, nil)
}

func (g realGuest) status(ctx context.Context, seen channel.Status) (next channel.Status, err error) {
	err = channel.Call(ctx, g, channel.StatusPath, seen, &next)
	return next, err
}

func (g realGuest) piece(ctx context.Context, after channel.Cursor) (channel.Piece, []byte, error) {
	return channel.FetchPiece(ctx, g, after)
}

func (g realGuest) flush(ctx context.Context) error {
	return channel.Call(ctx, g, channel.FlushPath, nil, nil)
}

func (g realGuest) restore(ctx context.Context, pieces io.Reader) error {
	answer, err := control.Post(ctx, g, channel.RestorePath, pieces)
	if err != nil {
		return err
	}
	return answer.Close()
}

// maxSkew is how far a guest's clock may be off, and with it the times of its commits.
const maxSkew = 100 * time.Millisecond

// setClock corrects the guest's clock by as much as one round trip proves it to be wrong.
func (g realGuest) setClock(ctx context.Context) error {
	var theirs time.Time
	before := time.Now()
	if err := channel.Call(ctx, g, channel.ClockPath, 0, &theirs); err != nil {
		return err
	}
	step := max(before.Sub(theirs), 0) + min(time.Since(theirs), 0)
	if step.Abs() < maxSkew {
		return nil
	}
	return channel.Call(ctx, g, channel.ClockPath, step, nil)
}

// A simulatedGuest has no engine. It is at once what it is told to be, and its log is empty.
type simulatedGuest struct {
	db               *store.DB
	changed, flushed chan struct{}

	mu      sync.Mutex
	current channel.Status
}

func (g *simulatedGuest) apply(_ context.Context, d channel.Desired) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.current = channel.Status{Phase: channel.Serving, Version: d.Version, Applied: d.Echo, Database: d.DatabaseID,
		Epoch: d.Epoch, Primary: d.Role == channel.Primary, CaughtUp: d.Role == channel.Replica}
	if d.Role == channel.Stopped {
		g.current.Phase = channel.Idle
	}
	if d.Standby != "" {
		g.current.InSyncTerm = d.Term
	}
	signal(g.changed)
	return nil
}

func (g *simulatedGuest) status(ctx context.Context, seen channel.Status) (channel.Status, error) {
	for {
		g.mu.Lock()
		current := g.current
		g.mu.Unlock()
		if current != seen {
			return current, nil
		}
		select {
		case <-g.changed:
		case <-ctx.Done():
			return current, ctx.Err()
		}
	}
}

func (g *simulatedGuest) piece(ctx context.Context, after channel.Cursor) (channel.Piece, []byte, error) {
	if after.File != "" {
		select {
		case <-g.flushed:
		case <-ctx.Done():
		}
	}
	p := channel.Piece{End: channel.Cursor{File: "simulated"}, Time: g.db.Now()}
	return p, p.Line(), ctx.Err()
}

func (g *simulatedGuest) flush(context.Context) error {
	signal(g.flushed)
	return nil
}

func (*simulatedGuest) restore(context.Context, io.Reader) error { return nil }
func (*simulatedGuest) setClock(context.Context) error           { return nil }
func (*simulatedGuest) Close() error                             { return nil }
