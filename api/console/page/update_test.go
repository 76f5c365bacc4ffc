package page

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/ui"
)

// A load is the open pages of one account.
type load struct {
	account string
	pages   int
	cost    time.Duration // of one update

	updates []int // by page
}

// poll lets pages ask for updates as console.js does, while the store keeps changing. It returns the time spent
// on updates.
func poll(t *testing.T, period time.Duration, loads ...*load) time.Duration {
	var revision atomic.Uint64
	var busy atomic.Int64
	m := &Mux{Revision: func() uint64 { return revision.Add(1) }}
	ctx, cancel := context.WithTimeout(t.Context(), period)
	defer cancel()
	var pages sync.WaitGroup
	for _, l := range loads {
		l.updates = make([]int, l.pages)
		for i := range l.pages {
			pages.Go(func() {
				r := &Request{Request: httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil),
					Session: &Session{Viewer: ui.Viewer{Account: l.account}}}
				rendered := m.stamp()
				for time.Sleep(2 * time.Second); ctx.Err() == nil; time.Sleep(2 * time.Second) {
					r.Header.Set(renderedHeader, strconv.FormatInt(rendered, 10))
					if done, current := m.awaitUpdate(r); !current {
						rendered = m.stamp()
						time.Sleep(l.cost)
						done()
						busy.Add(int64(l.cost))
						l.updates[i]++
					}
				}
			})
		}
	}
	pages.Wait()
	return time.Duration(busy.Load())
}

func TestUpdatesAreFairBetweenAccounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		flood := &load{account: "flood", pages: 500, cost: 50 * time.Millisecond}
		single := &load{account: "single", pages: 1, cost: time.Millisecond}
		team := &load{account: "team", pages: 100, cost: time.Millisecond}
		poll(t, time.Minute, flood, single, team)
		if single.updates[0] < 20 || slices.Min(team.updates) < 5 || slices.Max(flood.updates) == 0 {
			t.Errorf("in a minute, the single page had %d updates, the team's at least %d, and the flood's at most %d",
				single.updates[0], slices.Min(team.updates), slices.Max(flood.updates))
		}
	})
}

func TestEveryPageGetsItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &load{account: "slow", pages: 100, cost: 50 * time.Millisecond} // a round takes longer than maxQueue
		poll(t, 5*time.Minute, slow)
		if least := slices.Min(slow.updates); least < 5 {
			t.Errorf("a page had only %d updates: %v", least, slow.updates)
		}
	})
}

func TestUpdatesShareOneBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var loads []*load
		for i := range 50 {
			loads = append(loads, &load{account: strconv.Itoa(i), pages: 4, cost: 5 * time.Millisecond})
		}
		if busy := poll(t, time.Minute, loads...); busy > time.Minute/rest || busy < time.Minute/(2*rest) {
			t.Errorf("updates took %s of a minute", busy)
		}
	})
}
