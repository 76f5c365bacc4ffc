package block

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// A StallCause says why the requests of a volume wait. Hosts exchange its values.
type StallCause string

// The causes.
const (
	StallOnSpace StallCause = "space" // the disk is full
	StallOnShare StallCause = "share" // see Restriction
	StallOnBase  StallCause = "base"  // a block of its snapshot does not arrive
	StallOnPool  StallCause = "pool"  // the pool does not answer; Ceph reports no error when it is full
)

// Delay returns for how long a request has already waited when its volume is reported as stalled.
func (c StallCause) Delay() time.Duration {
	if c == StallOnBase || c == StallOnPool {
		return readTimeout / slowShare
	}
	return 0
}

// slowShare is the part of the read timeout after which a slow request counts as stalled.
const slowShare = 4

// A stalled is a volume whose requests wait, and the cause.
type stalled struct {
	id    string
	cause StallCause
}

// StallCauses returns the volumes whose requests wait, each with its most specific cause.
func (s *Server) StallCauses() map[string]StallCause {
	s.mu.Lock()
	defer s.mu.Unlock()
	causes := map[string]StallCause{}
	for _, cause := range []StallCause{StallOnPool, StallOnBase, StallOnShare, StallOnSpace} {
		for v := range s.stalled {
			if v.cause == cause {
				causes[v.id] = cause
			}
		}
	}
	return causes
}

// Stalled returns the volumes of StallCauses.
func (s *Server) Stalled(context.Context) ([]string, error) {
	return slices.Sorted(maps.Keys(s.StallCauses())), nil
}

// stall notes that one more request of a volume waits, or one less.
func (v *volume) stall(cause StallCause, more int) {
	s, id := v.s, v.id
	what, why, fix := "volume "+id, "the disk of volumes is full: guest I/O is paused and resumes when space is freed",
		"free space in "+v.home().Dir+", or make that file system larger"
	if cause == StallOnBase {
		what, why, fix = "the snapshot of volume "+id, "guest I/O is paused until a snapshot block is downloaded",
			"check the front end and its object store"
	}
	if cause == StallOnShare {
		what, why = "the growth of volume "+id, "its owner has used its share of the disk: writes that need space are paused"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := stalled{id, cause}
	s.stalled[key] += more
	waits := s.stalled[key] > 0
	if !waits {
		delete(s.stalled, key)
	}
	switch {
	case cause == StallOnPool: // it would repeat the finding of any other cause
	case waits:
		s.opt.Troubles.Set(what, errors.New(why), fix)
	default:
		s.opt.Troubles.Clear(what)
	}
}

// A watchdog marks its volume as stalled while one operation takes long. It can be reused, and nil does nothing.
type watchdog struct {
	v     *volume
	cause StallCause
	timer *time.Timer
	fired chan struct{}
}

// watchdogOf returns a watchdog for the requests of a guest.
func watchdogOf(dev device) *watchdog {
	if l, ok := dev.(lent); ok { // it stays one after a live migration
		dev = l.volume
	}
	if v, ok := dev.(*volume); ok {
		return &watchdog{v: v, cause: StallOnPool}
	}
	return nil
}

func (w *watchdog) start() {
	if w == nil {
		return
	}
	limit := w.v.s.opt.readTimeout / slowShare
	if w.timer != nil {
		w.timer.Reset(limit)
		return
	}
	w.fired = make(chan struct{}, 1)
	w.timer = time.AfterFunc(limit, func() {
		w.v.stall(w.cause, 1)
		w.fired <- struct{}{}
	})
}

// stop follows each start.
func (w *watchdog) stop() {
	if w != nil && !w.timer.Stop() {
		<-w.fired
		w.v.stall(w.cause, -1)
	}
}
