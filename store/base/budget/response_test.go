package budget

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// unsent returns a Response that has these bytes.
func (r *rig) unsent(account string, bytes int64) *Response {
	response := r.NewResponse(r.Context(), account)
	if err := response.Await(r.Context(), bytes); err != nil {
		r.Errorf("%d bytes for %s: %v", bytes, account, err)
	}
	return response
}

func (r *rig) responding(account string, bytes int64) func(context.Context) error {
	return func(ctx context.Context) error {
		response := r.NewResponse(ctx, account)
		defer response.End()
		return response.Await(ctx, bytes)
	}
}

func (r *rig) wantTroubles(want string) {
	r.Helper()
	var got []string
	for _, t := range r.Troubles() {
		got = append(got, t.What)
	}
	if fmt.Sprint(got) != want {
		r.Errorf("the troubles are %v, want %s", got, want)
	}
}

func TestResponsesLeaveSpaceForOthers(t *testing.T) {
	inRig(t, func(r *rig) {
		for n, tt := range []struct {
			margin Margin
			want   int
		}{{Optional, 16}, {Overdraft, 96}, {Regular, 40}, {Regular, 20}, {Optional, 0}} {
			got := 0
			for ; got < 1000; got++ {
				response := r.NewResponse(r.Context(), fmt.Sprint(n))
				defer response.End()
				if !response.Hold(Key{}, 1<<20, tt.margin) {
					break
				}
			}
			if got != tt.want {
				r.Errorf("account %d holds %d MiB, want %d", n, got, tt.want)
			}
		}
		r.wantTroubles("[account 1]")
	})
}

func TestUnsentResponsesHoldUpOnlyTheirAccount(t *testing.T) {
	inRig(t, func(r *rig) {
		huge, rest := r.unsent("a", 1<<30), r.unsent("a", accountResponses-maxResponse)
		huge.Send(httptest.NewRecorder())
		r.start("a", Request, nil, r.responding("a", freeResponse))
		r.start("a", Request, nil, takeAll)
		r.start("b", Request, nil, r.responding("b", 1<<30))
		r.start("a", Request, context.Canceled, r.responding("a", 1<<20)).Abandon()
		r.start("a", Request, ErrExceeded, r.responding("a", 1<<20))
		r.wantTroubles("[]")
		r.running.Wait()
		r.wantTroubles("[account a]")

		r.start("a", Request, nil, r.responding("a", 1<<20))
		huge.End()
		rest.End()
		time.Sleep(reportTime + time.Second)
		r.wantTroubles("[]")
	})
}

type connection struct {
	http.ResponseWriter
	interrupted bool
}

func (c *connection) SetWriteDeadline(t time.Time) error {
	c.interrupted = t.Before(time.Now())
	return nil
}

func TestSlowClientsMakeWayForAnotherAccount(t *testing.T) {
	inRig(t, func(r *rig) {
		var clients []*connection
		var writers []http.ResponseWriter
		for n, mib := range []int64{40, 48, 40} {
			response, c := r.unsent(fmt.Sprint(n), mib<<20), &connection{ResponseWriter: httptest.NewRecorder()}
			defer response.End()
			clients, writers = append(clients, c), append(writers, response.Send(c))
			time.Sleep(time.Second)
		}
		r.start("0", Request, ErrExceeded, r.responding("0", 24<<20)) // it has a response already
		time.Sleep(slowTime)
		start := time.Now()
		defer r.unsent("new", 48<<20).End()
		if waited := time.Since(start); waited != 0 {
			r.Errorf("the new account has waited for %v", waited)
		}
		r.running.Wait()
		for n, w := range writers {
			func() {
				defer func() {
					if aborted := recover() == http.ErrAbortHandler; aborted != (n == 1) || clients[n].interrupted != aborted {
						r.Errorf("client %d: aborted %v, interrupted %v", n, aborted, clients[n].interrupted)
					}
				}()
				w.Write([]byte("more"))
			}()
		}
	})
}

// Otherwise each call of an account that waits for other accounts would build its answer in vain.
func TestSizeIsExpectedAlthoughItDidNotFit(t *testing.T) {
	inRig(t, func(r *rig) {
		for _, account := range []string{"a", "b", "c"} {
			defer r.unsent(account, maxResponse).End()
		}
		key, response := Key{Action: "List"}, r.NewResponse(r.Context(), "d")
		if fits := response.Hold(key, maxResponse, Regular); fits || response.Expected(key) != maxResponse {
			r.Errorf("fits %v, and %d bytes are expected", fits, response.Expected(key))
		}
		if other := r.NewResponse(r.Context(), "a").Expected(key) + response.Expected(Key{Action: "Get"}); other != 0 {
			r.Errorf("%d bytes are expected of other requests", other)
		}
	})
}

func TestTextLargerThanItsEstimateCounts(t *testing.T) {
	inRig(t, func(r *rig) {
		response := r.unsent("a", 2*freeResponse)
		defer response.End()
		response.Send(httptest.NewRecorder()).Write(make([]byte, 1<<20))
		if got := r.responses.Load(); got != 1<<20 {
			r.Errorf("%d bytes count", got)
		}
	})
}

// A deadlock would end in ErrExceeded.
func TestPagesKeepTheAnswersOfTheirCalls(t *testing.T) {
	inRig(t, func(r *rig) {
		const answer = accountResponses / 4
		for range 4 {
			r.start("a", Request, nil, func(ctx context.Context) error {
				ctx, page := NewPage(ctx)
				defer page.End()
				r.responding("a", answer)(ctx)
				time.Sleep(time.Second)
				return r.responding("a", answer)(ctx)
			})
		}
		if synctest.Wait(); r.responses.Load() != 4*answer {
			r.Errorf("%d bytes count", r.responses.Load())
		}
	})
}
