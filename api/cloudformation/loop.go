package cloudformation

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	cfn "eucad/store/module/cloudformation"
)

const (
	parallelTurns = 4

	// recheck limits sleeps while a stack waits, because no timer notices a change of the clock or the end of a
	// suspension.
	recheck = 5 * time.Second
)

// A run is the loop's memory of a busy stack.
type run struct {
	*server
	id, account string
	revision    int64
	due         time.Time
	rest        time.Duration // by which unloadLargest has postponed due

	*workspace                 // nil until it is loaded, and after an error
	waits      map[string]*row // rows of an unloaded workspace, of which only the times count

	invocations sync.Map // step token → *invocation
}

// takeTurns gives each account one turn, on the stack of its own that is due first.
func (s *server) takeTurns(ctx context.Context) (next time.Time, _ error) {
	var work []cfn.Work
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		work, err = cfn.AllWork(ctx, rx)
		return err
	})
	if err != nil {
		return next, err
	}
	now := s.DB.Now()
	chosen := s.choose(work, now)
	var turns errgroup.Group
	turns.SetLimit(parallelTurns)
	parents := make([]string, len(chosen))
	for i, r := range chosen {
		turns.Go(func() error {
			parents[i] = r.takeTurn(ctx)
			return nil
		})
	}
	turns.Wait()
	s.unloadLargest()
	for _, id := range parents {
		if parent := s.runs[id]; parent != nil {
			parent.revision = 0 // as after a request, its steps look again
		}
	}
	if len(chosen) > 0 {
		return now, nil
	}
	for _, r := range s.runs {
		next = clock.Earliest(next, clock.Earliest(r.due, now.Add(recheck)))
	}
	return next, nil
}

// choose brings the runs up to date with the busy stacks, and returns those that get a turn.
func (s *server) choose(work []cfn.Work, now time.Time) []*run {
	runs, first := make(map[string]*run, len(work)), map[string]*run{}
	for _, w := range work {
		r := cmp.Or(s.runs[w.ID], &run{server: s, id: w.ID, account: w.AccountID, due: now})
		if runs[w.ID] = r; r.due.After(now) && (r.revision != w.Revision || r.due.After(now.Add(recheck+r.rest))) {
			r.due = now
		}
		if r.revision != w.Revision {
			r.revision = w.Revision
			r.wake()
		}
		if other := first[r.account]; !r.due.After(now) && (other == nil || r.due.Before(other.due)) {
			first[r.account] = r
		}
	}
	for id := range s.runs {
		if runs[id] == nil {
			s.DB.Troubles().Note("the stack "+id, nil, "")
		}
	}
	s.runs = runs
	return slices.Collect(maps.Values(first))
}

// wake makes the stack's waiting steps due.
func (r *run) wake() {
	if r.workspace != nil {
		for _, row := range r.rows {
			row.due = time.Time{}
		}
	}
	for _, row := range r.waits {
		row.due = time.Time{}
	}
}

// takeTurn returns the ID of a parent stack that has news. A stack's errors delay only that stack.
func (r *run) takeTurn(ctx context.Context) (parent string) {
	ctx, work := r.Budget.Begin(ctx, r.account, budget.SharedLoop)
	defer work.End()
	r.rest = 0
	err := func() (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		return r.turn(ctx)
	}()
	if ctx.Err() == nil {
		r.DB.Troubles().Note("the stack "+r.id, err, "")
	}
	switch {
	case err != nil:
		r.workspace, r.waits, r.due = nil, nil, r.DB.Now().Add(recheck)
	case r.workspace == nil:
	case r.stack.Pass != r.pass || !r.stack.Busy():
		parent, r.workspace = r.stack.ParentID, nil
	default:
		r.weigh()
	}
	return parent
}

func (r *run) unload() {
	r.waits = map[string]*row{}
	for _, waiting := range r.rows {
		if waiting.Step != nil {
			r.waits[waiting.ID] = &row{due: waiting.due, progressed: waiting.progressed}
		}
	}
	r.workspace = nil
}
