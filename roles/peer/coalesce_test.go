package peer

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A coalescedSite is a front end that counts its requests, and a head with a Coalescer.
type coalescedSite struct {
	*site
	requests atomic.Int32
	heard    sync.Map // by Identity
}

func newCoalescedSite(t *testing.T, oldFrontEnd bool) *coalescedSite {
	s := &coalescedSite{site: newSite(t)}
	hear := func(id Identity) { s.heard.Store(id, true) }
	mux := http.NewServeMux()
	mux.Handle("POST /alive", Handle(func(ctx context.Context, _ struct{}) (struct{}, error) {
		hear(Caller(ctx))
		return struct{}{}, nil
	}))
	if !oldFrontEnd {
		mux.Handle("POST /all", s.fe.HandleCoalesced(hear))
	}
	s.serveOn(s.wire.Listen("fe"), ServerOptions{Credentials: s.fe,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.requests.Add(1)
			mux.ServeHTTP(w, r)
		})})
	head := s.host(head1)
	up := s.client(head, "fe", fe1)
	s.serveOn(s.wire.Listen("head"), ServerOptions{Credentials: head,
		Handler: &Coalescer{Relay: &Relay{Self: head1, FrontEnd: func() *Client { return up }}, Path: "/all"}})
	return s
}

func (s *coalescedSite) nodes(count int) map[Identity]*Client {
	all := map[Identity]*Client{}
	for n := range count {
		id := Identity{Node, fmt.Sprint("n", n), head1.Zone}
		all[id] = s.client(s.host(id), "head", head1).Under("/frontend")
	}
	return all
}

// callAll has all nodes call at once, and returns the errors.
func callAll(t *testing.T, nodes map[Identity]*Client) map[Identity]error {
	var mu sync.Mutex
	var calls sync.WaitGroup
	errs := map[Identity]error{}
	for id, c := range nodes {
		calls.Go(func() {
			if err := c.Call(t.Context(), "POST", "/alive", struct{}{}, &struct{}{}); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs[id] = err
			}
		})
	}
	calls.Wait()
	return errs
}

func TestCoalescer(t *testing.T) {
	const count = 8
	for oldFrontEnd, requests := range map[bool]int32{false: 2, true: count + 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newCoalescedSite(t, oldFrontEnd)
			nodes := s.nodes(count)
			if errs := callAll(t, nodes); len(errs) > 0 || s.requests.Load() != requests {
				t.Errorf("old front end %v: %d requests, want %d; %v", oldFrontEnd, s.requests.Load(), requests, errs)
			}
			for id := range nodes {
				if _, ok := s.heard.Load(id); !ok {
					t.Errorf("old front end %v: %s was not heard", oldFrontEnd, id)
				}
			}
		})
	}
}

func TestCoalescerDoesNotDelayRareCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newCoalescedSite(t, false).nodes(1)
		for range 3 {
			start := time.Now()
			if errs := callAll(t, nodes); len(errs) > 0 || time.Since(start) >= coalesceTime/2 {
				t.Errorf("the call took %v of virtual time: %v", time.Since(start), errs)
			}
			time.Sleep(coalesceTime)
		}
	})
}

func TestCoalescerRefusesAsTheRelayDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCoalescedSite(t, false)
		nodes := s.nodes(4)
		removed := Identity{Node, "n3", head1.Zone}
		nodes[node2] = s.client(s.host(node2), "head", head1).Under("/frontend")
		s.fe.deny.Set([]string{removed.String()})
		callAll(t, s.nodes(1)) // so that no later call passes alone
		errs := callAll(t, nodes)
		wantCode(t, errs[removed], Denied)
		wantCode(t, errs[node2], WrongZone)
		if _, heard := s.heard.Load(removed); heard || len(errs) != 2 {
			t.Errorf("the removed node was heard: %v; errors: %v", heard, errs)
		}
		direct := s.client(s.host(node1), "fe", fe1)
		wantCode(t, direct.Call(t.Context(), "POST", "/all", []coalescedCaller{{Name: "n7"}}, nil), WrongRole)
		many := make([]coalescedCaller, maxCoalesced+1)
		wantCode(t, s.client(s.host(head1), "fe", fe1).Call(t.Context(), "POST", "/all", many, nil), BadRequest)
	})
}
