package node

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
)

// deleteAgain is between tries to delete a volume.
const deleteAgain = 30 * time.Second

// ended are the volumes that are to be deleted here: disks that outlived their
// machine, and that their owner has no use for any more.
type ended struct {
	mu   sync.Mutex
	ids  map[string]bool
	wake chan struct{}
}

func (e *ended) init() { e.ids, e.wake = map[string]bool{}, make(chan struct{}, 1) }

func (e *ended) add(ids ...string) {
	if len(ids) == 0 {
		return
	}
	e.mu.Lock()
	for _, id := range ids {
		e.ids[id] = true
	}
	e.mu.Unlock()
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

func (e *ended) drain() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	ids := slices.Sorted(maps.Keys(e.ids)) // in one order, so that a simulation replays
	clear(e.ids)
	return ids
}

// deleteVolumes deletes what is to be deleted, and reports it, until ctx ends.
// What cannot be deleted is tried again, by one timer however often it is named.
func (a *Agent) deleteVolumes(ctx context.Context) error {
	again := map[string]clock.Timer{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.ended.wake:
		}
		for _, id := range a.ended.drain() {
			if t := again[id]; t != nil {
				t.Stop()
				delete(again, id)
			}
			crash.Before("delete", id)
			err := os.Remove(a.keptPath(id))
			crash.After("delete", id)
			if err == nil || errors.Is(err, os.ErrNotExist) { // it may have been before, and the report was lost
				a.reports.add(plan.Status{ID: id, State: hyper.Absent, Ended: true})
				continue
			}
			a.log.Error("cannot delete a volume", "volume", id, "err", err)
			a.reports.add(plan.Status{ID: id, Err: err.Error()})
			again[id] = a.clock.AfterFunc(deleteAgain, func() { a.ended.add(id) })
		}
	}
}
