package lead

import (
	"context"
	"errors"
	"syscall"
	"time"
)

// hasCrashed reports whether the leader's short lease is over, its session has ended, and nothing listens at its
// address.
//
// None of that proves a process dead, so safety rests on the lease alone. The session and the address only keep a
// standby from replacing a leader that is paused or briefly cut off: the kernel accepts connections for that one, or
// does not answer.
func (e *election) hasCrashed(ctx context.Context) (bool, error) {
	if l := e.seen; l.Holder == "" || l.Holder == e.name || time.Since(e.since) < crashTakeoverTime {
		return false, nil
	}
	if abandoned, err := e.conn.Abandoned(ctx, e.seen); !abandoned {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, pollEvery)
	defer cancel()
	conn, err := e.dial(ctx, e.seen)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED), nil
}
