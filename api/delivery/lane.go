package delivery

import (
	"context"
	"strings"
	"sync"
	"time"

	"eucad/store/base/clock"
	pending "eucad/store/module/delivery"
	"eucad/store/traffic"
)

// externalPrefix begins the names of lanes whose targets are outside the cloud.
const externalPrefix = "x"

// A poolKey names the lanes that share workers. Accounts share none, and neither do internal and external targets.
type poolKey struct {
	account  string
	external bool
}

func poolOf(l pending.Lane) poolKey {
	return poolKey{l.Account, strings.HasPrefix(l.Name, externalPrefix)}
}

// limits returns how many lanes of a pool run at once, and how many deliveries each takes in one turn. External
// targets can hang, so they need many workers. Internal ones gain from large group commits.
func (k poolKey) limits() (workers, batch int) {
	if k.external {
		return 64, 8
	}
	return 8, 32
}

type pool struct {
	running int
	waiting []*lane
}

// A lane waits in its pool, runs, or sleeps until its next retry.
type lane struct {
	pending.Lane
	timer clock.Timer // while it sleeps
	dirty bool        // it has got deliveries since its turn began
}

// lanes schedule the lanes that have deliveries.
type lanes struct {
	clock  clock.Clock
	wake   chan struct{}
	loaded bool // only dispatch uses it

	mu    sync.Mutex
	all   map[pending.Lane]*lane
	pools map[poolKey]*pool // with lanes that run or wait
}

// drained is the delay of a lane without deliveries.
const drained time.Duration = -1

// ready gives a lane a turn.
func (s *lanes) ready(key pending.Lane) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch l := s.all[key]; {
	case l == nil:
		s.all[key] = &lane{Lane: key}
		s.push(s.all[key])
	case l.timer != nil:
		l.timer.Stop()
		l.timer = nil
		s.push(l)
	default:
		l.dirty = true
	}
}

func (s *lanes) push(l *lane) {
	key := poolOf(l.Lane)
	if s.pools[key] == nil {
		s.pools[key] = &pool{}
	}
	s.pools[key].waiting = append(s.pools[key].waiting, l)
	s.signal()
}

func (s *lanes) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// start returns the lanes whose turn it is, and whether any lane runs.
func (s *lanes) start() (started []*lane, busy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, p := range s.pools {
		for workers, _ := key.limits(); p.running < workers && len(p.waiting) > 0; p.running++ {
			p.waiting[0].dirty = false
			started, p.waiting = append(started, p.waiting[0]), p.waiting[1:]
		}
		if p.running == 0 {
			delete(s.pools, key)
		}
	}
	return started, len(s.pools) > 0
}

// finish ends a lane's turn, and schedules its next.
func (s *lanes) finish(l *lane, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pools[poolOf(l.Lane)].running--
	switch {
	case l.dirty || delay == 0:
		s.push(l)
	case delay == drained:
		delete(s.all, l.Lane)
	default:
		l.timer = s.clock.AfterFunc(delay, func() { s.ready(l.Lane) })
	}
	s.signal()
}

// dispatch runs lanes until all are empty or asleep.
func (q *Queue) dispatch(ctx context.Context) error {
	if !q.lanes.loaded {
		return q.load(ctx)
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	for ctx.Err() == nil {
		started, busy := q.lanes.start()
		if !busy {
			break
		}
		for _, l := range started {
			workers.Go(func() { q.lanes.finish(l, q.turn(ctx, l.Lane)) })
		}
		select {
		case <-q.lanes.wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// load finds the deliveries of earlier processes.
func (q *Queue) load(ctx context.Context) (err error) {
	if q.messages.Exists() {
		err = q.messages.Read(ctx, func(rx traffic.Rx) error {
			all, err := pending.Lanes(rx)
			for _, l := range all {
				q.lanes.ready(l)
			}
			return err
		})
	}
	q.lanes.loaded = err == nil
	q.lanes.signal()
	return err
}

func whenWoken(pass func(context.Context) error) func(context.Context) (time.Time, error) {
	return func(ctx context.Context) (time.Time, error) { return time.Time{}, pass(ctx) }
}
