package action

import (
	"context"
	"sync/atomic"
	"time"

	"eucad/api/query"
	"eucad/api/service"
)

const (
	holdTime  = 2 * time.Second // clients' waiters look every 15 s; their reads time out after 60 s
	holdsMost = 128             // calls held at once; more are answered at once
)

// holds counts the calls that are held.
type holds struct{ n atomic.Int32 }

// Hold calls look until nothing that it sees is on its way to another state,
// but for holdTime at most. AWS's waiters look once at once and then every
// 15 s, so an answer that comes a little late comes much earlier. look is
// called again after every commit; it reports whether all is at rest. The time is
// the caller's own, at whatever speed the cloud goes: clients give up by theirs.
func (e *Env) Hold(ctx context.Context, look func() (rest bool, err error)) error {
	if query.FromContext(ctx).Principal.FromConsole() || service.IsInternal(ctx) { // pages and loops ask again
		_, err := look()
		return err
	}
	return e.Await(ctx, look)
}

// Await is Hold for an action whose result depends on the wait, so it also holds the web console's calls.
func (e *Env) Await(ctx context.Context, look func() (rest bool, err error)) error {
	changed := e.DB.Changed()
	rest, err := look()
	if err != nil || rest {
		return err
	}
	defer e.holds.n.Add(-1)
	if e.holds.n.Add(1) > holdsMost {
		return nil
	}
	limit := time.NewTimer(holdTime)
	defer limit.Stop()
	for {
		select {
		case <-changed:
			changed = e.DB.Changed()
			if rest, err = look(); err != nil || rest {
				return err
			}
		case <-limit.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
