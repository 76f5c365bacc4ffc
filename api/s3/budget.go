package s3

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"eucad/api/service"
	"eucad/store/base/budget"
	"eucad/store/base/file"
	"eucad/store/cloud"
	"eucad/store/traffic"
)

// SlowDown is the code of S3's throttling error.
const SlowDown = "SlowDown"

// holdDocument counts a document in the caller's budget, before it is read. Objects are streamed, and need none.
func (c *call) holdDocument() (ctx context.Context, _ error) {
	ctx, c.work = c.s.deps.Budget.Begin(c.Context(), cmp.Or(c.who.AccountID, service.Anonymous), budget.Request)
	if c.ContentLength < 0 {
		return ctx, budget.Hold(ctx, maxDocument)
	}
	return ctx, budget.Hold(ctx, min(c.ContentLength, maxDocument))
}

// shareStep is how far an upload gets between two looks at the disk.
const shareStep = 1 << 20

// shareCheck returns a function that refuses an account more bytes than its share of the objects' disk. Free space
// ends where telemetry stops, which is before messages do.
func (s *Server) shareCheck(limits cloud.Limits) func(has int64) error {
	var allowed atomic.Int64
	return func(has int64) error {
		if s.Dir == "" || has < allowed.Load()+shareStep {
			return nil
		}
		// The store has its own error for a disk that is full.
		if leave := limits.MustLeave(cloud.QuotaDiskShare, has); leave > 0 &&
			errors.Is(traffic.Telemetry.CheckDisk(s.Dir, leave), file.ErrNoRoom) && file.CheckRoom(s.Dir, 0) == nil {
			return cloud.Faultf("ServiceQuotaExceededException", "This account has used its share of the cloud's free "+
				"space. Delete objects, or ask the operator to add space or to raise the limit '%s'.", cloud.QuotaDiskShare)
		}
		allowed.Store(has)
		return nil
	}
}
