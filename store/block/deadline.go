package block

import (
	"context"
	"time"
)

// readTimeout limits the fetch of one block. Uploads run in parallel and the other calls handle
// whole snapshots, so they get slowFactor times as long.
const (
	readTimeout = time.Minute
	slowFactor  = 10
)

// withDeadlines are Snapshots whose calls time out, so that a stalled one is reported and retried.
type withDeadlines struct {
	s    Snapshots
	read time.Duration
}

func (d withDeadlines) Blocks(ctx context.Context, id string) (size int64, has []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, slowFactor*d.read)
	defer cancel()
	return d.s.Blocks(ctx, id)
}

func (d withDeadlines) ReadBlock(ctx context.Context, id string, n int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, d.read)
	defer cancel()
	return d.s.ReadBlock(ctx, id, n)
}

func (d withDeadlines) Begin(ctx context.Context, id, parent string, size int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, slowFactor*d.read)
	defer cancel()
	return d.s.Begin(ctx, id, parent, size)
}

func (d withDeadlines) WriteBlock(ctx context.Context, id string, n int64, b []byte) error {
	ctx, cancel := context.WithTimeout(ctx, slowFactor*d.read)
	defer cancel()
	return d.s.WriteBlock(ctx, id, n, b)
}

func (d withDeadlines) End(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, slowFactor*d.read)
	defer cancel()
	return d.s.End(ctx, id)
}

// awaitBase fetches a block of the volume's base. The volume is stalled while that takes long.
func (v *volume) awaitBase(ctx context.Context, block int64) error {
	b := v.base.Load()
	if ctx.Err() != nil || b.has(block) {
		return b.bring(ctx, block)
	}
	v.s.hold(b) // the volume may move to another pool meanwhile
	defer v.s.leave(b)
	slow := watchdog{v: v, cause: StallOnBase}
	slow.start()
	defer slow.stop()
	return b.bring(ctx, block)
}
