package budget

import (
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"eucad/store/base/trouble"
)

const (
	slowTime   = 10 * time.Second // that a client has to read a response, before other accounts can claim its memory
	reportTime = 5 * time.Minute  // for which eucad doctor names an account afterwards

	maxWrite = 256 << 10 // each has its own deadline, so a client need only make progress
)

// A writer sends a Response that counts.
type writer struct {
	http.ResponseWriter
	response     *Response
	timer        *time.Timer
	slow         bool // the Budget's lock guards it
	disconnected atomic.Bool
}

// Send returns the writer for r's body. It panics with http.ErrAbortHandler once the client has been disconnected
// for being slow, so that a part cannot pass for the whole. The server limits how long one write may stall.
func (r *Response) Send(to http.ResponseWriter) http.ResponseWriter {
	if r == nil || r.bytes == 0 {
		return to
	}
	w := &writer{ResponseWriter: to, response: r}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	if r.size == 0 { // its page has ended
		return to
	}
	r.endSending()
	r.sending, r.sent = w, true
	w.timer = time.AfterFunc(slowTime, func() { r.update(w.becomeSlow) })
	return w
}

func (w *writer) Write(b []byte) (sent int, _ error) {
	if r := w.response; int64(len(b)) > r.bytes { // escaping has made the text larger than estimated
		r.update(func() { r.resize(int64(len(b))) })
	}
	for piece := range slices.Chunk(b, maxWrite) {
		if w.disconnected.Load() {
			panic(http.ErrAbortHandler)
		}
		n, err := w.ResponseWriter.Write(piece)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (w *writer) becomeSlow() {
	if r := w.response; r.sending == w {
		w.slow = true
		r.budget.recipients[r.name].slow++
	}
}

func (y *reply) endSending() {
	if y.sending == nil {
		return
	}
	if y.sending.timer.Stop(); y.sending.slow {
		y.budget.recipients[y.name].slow--
	}
	y.sending = nil
}

// fitsAfterDisconnecting is fits, but an account without unsent responses does not wait for others' slow clients.
func (r *Response) fitsAfterDisconnecting(bytes int64) bool {
	for !r.fits(bytes, Regular) {
		if r.budget.recipients[r.name] != nil || !r.budget.disconnectSlow() {
			return false
		}
	}
	return true
}

// disconnectSlow ends the oldest slow response of the account that has most, and reports whether there was one.
func (b *Budget) disconnectSlow() bool {
	var largest *recipient
	for _, to := range b.recipients {
		if to.slow > 0 && (largest == nil || to.bytes > largest.bytes) {
			largest = to
		}
	}
	if largest == nil {
		return false
	}
	y := largest.replies[slices.IndexFunc(largest.replies, func(y *reply) bool {
		return y.sending != nil && y.sending.slow
	})]
	y.sending.disconnected.Store(true)
	// This interrupts a write that waits. Where it is unsupported, the next write ends the response.
	_ = http.NewResponseController(y.sending.ResponseWriter).SetWriteDeadline(time.Unix(1, 0))
	b.noteSlow(y.name)
	y.close()
	return true
}

type period struct{ first, last time.Time }

func (p period) expired() bool { return time.Since(p.last) > reportTime }

// noteSlow records that an account's unsent responses have held up a call.
func (b *Budget) noteSlow(account string) {
	if b.recipients[account] == nil { // they are those of others
		return
	}
	p, now := b.slow[account], time.Now()
	if p.expired() {
		p.first = now
	}
	b.slow[account] = period{p.first, now}
}

// Troubles names the accounts whose unsent responses have held up calls recently, for eucad doctor.
func (b *Budget) Troubles() (all []trouble.Trouble) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.slow, func(_ string, p period) bool { return p.expired() })
	for account, p := range b.slow {
		all = append(all, trouble.Trouble{What: "account " + account, Since: p.first.UTC(),
			Why: "its clients read responses too slowly, and these have filled its share of the front end's memory",
			Fix: "ask its owner to page large listings and to download less at once, or run eucad account suspend"})
	}
	return all
}
