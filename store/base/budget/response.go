package budget

import (
	"context"
	"slices"
	"sync"
)

// Responses have their own limits, because clients decide how long they stay.
const (
	accountResponses, totalResponses = 64 << 20, 192 << 20

	// A larger response counts as this much, so that any can be sent, also beside a few others.
	maxResponse = accountResponses * 3 / 4

	freeResponse = 64 << 10 // the socket takes it without waiting for the client
	maxExpected  = 10_000   // requests whose sizes are remembered
)

// A Margin is added to the limits on responses.
type Margin int64

// The margins.
const (
	Optional  Margin = -accountResponses * 3 / 4 // for memory that only makes a response faster
	Regular   Margin = 0
	Overdraft Margin = accountResponses / 2 // for a response that cannot be built again
)

// A Key identifies requests whose responses probably have the same size.
type Key struct {
	Action string
	Input  uint64 // a hash, or 0 for all of the action's requests
}

// A Response is the memory that the answer to a call takes until its client has read it. A nil one admits everything.
type Response struct {
	*reply
	outermost bool
	page      bool  // others may be nested in it
	bytes     int64 // its part of the reply's
	sent      bool  // it is the part that is being sent
}

// A reply is what a Response shares with those nested in it.
type reply struct {
	bind   sync.Once
	budget *Budget
	name   string // of the account

	// The Budget's lock guards these.
	size    int64   // of all parts
	sending *writer // nil while it is built
	closed  bool
}

// A recipient is an account with unsent responses.
type recipient struct {
	bytes   int64
	replies []*reply // the oldest first
	slow    int      // of them
}

type accountKey struct {
	account string
	Key
}

type replyKey struct{}

// NewPage returns the Response of a page that is made of calls, and the context for those. Their responses count
// until the caller Ends the page's, which has the account of the first call.
func NewPage(ctx context.Context) (context.Context, *Response) {
	r := &Response{reply: new(reply), outermost: true, page: true}
	return context.WithValue(ctx, replyKey{}, r.reply), r
}

// NewResponse returns an empty Response of an account, which the caller must End.
func (b *Budget) NewResponse(ctx context.Context, account string) *Response {
	if b == nil {
		return nil
	}
	page, nested := ctx.Value(replyKey{}).(*reply)
	if !nested {
		return &Response{reply: &reply{budget: b, name: account}, outermost: true}
	}
	page.bind.Do(func() { page.budget, page.name = b, account })
	return &Response{reply: page}
}

// idle reports, without a lock, that no account has a response that counts.
func (r *Response) idle() bool { return r == nil || r.budget == nil || r.budget.responses.Load() == 0 }

// Expected returns the size of the last response to such a request, if that was large. It returns 0 while no
// account has unsent responses, which saves ordinary calls the lock.
func (r *Response) Expected(key Key) int64 {
	if r.idle() {
		return 0
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	return r.budget.expected[accountKey{r.name, key}]
}

// Await releases what r has, and waits until it may have that many bytes.
func (r *Response) Await(ctx context.Context, bytes int64) error {
	if r.Release(); r == nil || bytes <= freeResponse {
		return nil
	}
	ctx, w := r.budget.Begin(ctx, r.name, Request)
	defer w.End()
	return w.await(ctx, &waiter{Work: w, bytes: bytes, response: r})
}

// Hold makes r count as that many bytes, and reports whether they fit. Expected returns them from now on.
func (r *Response) Hold(key Key, bytes int64, margin Margin) bool {
	if bytes <= freeResponse {
		bytes = 0
	}
	if r == nil || r.budget == nil || bytes == 0 && r.bytes == 0 {
		return true
	}
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	fits := r.fits(bytes, margin) || margin == Overdraft && r.fitsAfterDisconnecting(bytes)
	if fits {
		r.resize(bytes)
	}
	if len(b.expected) >= maxExpected {
		clear(b.expected)
	}
	b.expected[accountKey{r.name, key}] = bytes
	if !fits && margin == Overdraft {
		b.noteSlow(r.name)
	}
	b.dispatch()
	return fits
}

// Release makes r empty.
func (r *Response) Release() {
	if r != nil && r.bytes > 0 {
		r.update(func() { r.resize(0) })
	}
}

// End says that r has been sent. What a nested one has counts until its page ends.
func (r *Response) End() {
	if r.idle() || r.bytes == 0 && !r.page {
		return
	}
	r.update(func() {
		if r.sent {
			r.endSending()
		}
		if r.outermost {
			r.close()
		}
	})
}

func (y *reply) update(change func()) {
	y.budget.mu.Lock()
	defer y.budget.mu.Unlock()
	change()
	y.budget.dispatch()
}

// sizeWith returns the size of the reply if r had that many bytes. A finished page replaces its parts.
func (r *Response) sizeWith(bytes int64) int64 {
	if r.outermost {
		return bytes
	}
	return r.size - r.bytes + bytes
}

// fits has an account leave as much as it takes, so that a few cannot keep the others out.
func (r *Response) fits(bytes int64, margin Margin) bool {
	more := min(r.sizeWith(bytes), maxResponse) - min(r.size, maxResponse)
	has := more
	if to := r.budget.recipients[r.name]; to != nil {
		has += to.bytes
		if margin == Regular && r.size > 0 && to.nextToFinish() == r.reply {
			margin = Overdraft // pages that each need more would otherwise wait for each other
		}
	}
	free := totalResponses - r.budget.responses.Load() - more
	return more <= 0 || has <= min(accountResponses, free)+int64(margin)
}

// nextToFinish returns the oldest reply that is being built, or nil.
func (to *recipient) nextToFinish() *reply {
	for _, y := range to.replies {
		if y.sending == nil {
			return y
		}
	}
	return nil
}

func (r *Response) resize(bytes int64) {
	if !r.closed {
		r.setSize(r.sizeWith(bytes))
	}
	r.bytes = bytes
}

// close releases a reply for good.
func (y *reply) close() {
	y.setSize(0)
	y.closed = true
}

func (y *reply) setSize(size int64) {
	if size == y.size {
		return
	}
	b, more := y.budget, min(size, maxResponse)-min(y.size, maxResponse)
	to := b.recipients[y.name]
	if to == nil {
		to = new(recipient)
		b.recipients[y.name] = to
	}
	if y.size == 0 {
		to.replies = append(to.replies, y)
	} else if size == 0 {
		y.endSending()
		to.replies = slices.DeleteFunc(to.replies, func(other *reply) bool { return other == y })
	}
	if len(to.replies) == 0 {
		delete(b.recipients, y.name)
	}
	y.size, to.bytes = size, to.bytes+more
	b.responses.Add(more)
}

// grantResponses wakes the waiters whose responses fit.
func (b *Budget) grantResponses() {
	for _, q := range b.waiters {
		if q.done || q.response == nil {
			continue
		}
		r := q.response
		if r.fitsAfterDisconnecting(q.bytes) {
			q.grant()
		} else if to := b.recipients[r.name]; to != nil && to.slow > 0 {
			b.noteSlow(r.name)
		}
	}
}
