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
	"eucad/store/object"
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

// unsent returns the call's response in the budget. An internal call has none, because nothing delays its reader.
//
// Unsigned requests count apart for each bucket owner, so that they hold up neither the owner nor others' websites.
func (c *call) unsent() *budget.Response {
	if c.response != nil || c.internal != nil {
		return c.response
	}
	account := cmp.Or(c.who.AccountID, service.Anonymous)
	if c.who.AccountID == "" && c.bucket != nil {
		account += "/" + c.bucket.Owner
	}
	c.response = c.s.deps.Budget.NewResponse(c.Context(), account)
	return c.response
}

// awaitAnswer waits for the memory that the operation's last document has needed.
func (c *call) awaitAnswer() error {
	r := c.unsent()
	return r.Await(c.Context(), r.Expected(budget.Key{Action: c.action()}))
}

// holdAnswer counts a document until it is sent, together with that of the request, and reports whether they fit.
func (c *call) holdAnswer(document []byte) bool {
	c.work.End()
	return c.unsent().Hold(budget.Key{Action: c.action()}, int64(cap(document)+len(c.text)), budget.Overdraft)
}

// holdDownload waits for the buffers that sending n bytes of an object takes. Only an account's first few downloads
// read ahead, so that it can have hundreds.
func (c *call) holdDownload(o *object.Object, n int64) error {
	r := c.unsent()
	if n >= object.ReadAheadMin && r.Hold(budget.Key{}, object.ReadAheadMemory, budget.Optional) {
		return nil
	}
	o.NoReadAhead = true
	return r.Await(c.Context(), min(n, object.ReadMemory))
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
