// Package server supervises a database's engine inside its guest. The front end sends it the complete desired state,
// and waits for changes of its status; see package channel. Without a front end, it keeps the last state.
//
// There are never two primaries, and no acknowledged commit is lost, because:
//
//  1. A primary whose standby may be promoted commits only together with it, and needs its lease (lease.go).
//  2. A standby that is told to become the primary grants no more leases, and waits until the last has expired.
//  3. The store decides between that promotion and the primary's going on alone, in one row.
//  4. The volume records the epoch, and a server refuses an older one (record.go).
package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
	"eucad/api/rds/server/observe"
)

// A Config is what a Server works with.
type Config struct {
	engine.Host
	Engine engine.Engine
	Peer   netip.Addr // its own address in Host.Peers

	StepClock func(time.Duration) error
}

// A Server answers the front end's requests.
type Server struct {
	*http.ServeMux
	Config
	lease *lease

	wake, flush chan struct{}
	receiving   sync.Mutex // the log of a restore

	rejected map[string]string // the parameters with which the engine did not start; only reconcile uses it

	shipping  sync.Mutex
	released  string // the last file of the log for which the engine was told
	nextPiece time.Time

	mu        sync.Mutex
	record    record
	desired   *channel.Desired
	interrupt func(next *channel.Desired) // reconcile's current step
	applied   *channel.Desired
	haveLog   bool
	stalled   bool // the standby confirms no commits
	state     engine.State
	status    channel.Status
	changed   chan struct{} // closed with each change of status
}

// New returns a Server, which starts nothing before Run.
func New(c Config) (*Server, error) {
	s := &Server{ServeMux: http.NewServeMux(), Config: c, wake: make(chan struct{}, 1), flush: make(chan struct{}, 1),
		changed: make(chan struct{}), interrupt: func(*channel.Desired) {}}
	var err error
	if s.record, err = readRecord(c.Dir); err != nil {
		return nil, err
	}
	if s.lease, err = newLease(c.Peer); err != nil {
		return nil, err
	}
	s.status = channel.Status{Phase: channel.Idle}
	s.update(s.measureSpace())
	handle(s, channel.ApplyPath, s.apply)
	handle(s, channel.StatusPath, s.awaitStatus)
	handle(s, channel.ClockPath, s.stepClock)
	handle(s, channel.FlushPath, func(context.Context, any) (any, error) { return signal(s.flush), nil })
	s.HandleFunc(channel.LogPath, s.serveLog)
	s.HandleFunc(channel.RestorePath, s.receiveLog)
	observe.Register(s.ServeMux, s.Host, s.State)
	return s, nil
}

func handle[In, Out any](s *Server, path string, f func(context.Context, In) (Out, error)) {
	s.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out Out
		err := json.NewDecoder(r.Body).Decode(&in)
		if err == nil {
			out, err = f(r.Context(), in)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		json.NewEncoder(w).Encode(out) // fails only if the front end has gone
	})
}

// signal reports whether it has added a value to c.
func signal(c chan struct{}) bool {
	select {
	case c <- struct{}{}:
		return true
	default:
		return false
	}
}

// pause waits for some time or a signal, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-ctx.Done():
		return false
	case <-wake:
	case <-time.After(d):
	}
	return true
}

// Run works until ctx ends, and then kills the engine.
func (s *Server) Run(ctx context.Context) error {
	defer s.Engine.Kill()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.lease.answer(ctx) })
	trimLogs := func(ctx context.Context) { observe.Run(ctx, s.Host) }
	for _, loop := range []func(context.Context){s.reconcile, s.guard, s.watchEngine, s.watchVolume, trimLogs} {
		g.Go(func() error {
			loop(ctx)
			return nil
		})
	}
	return g.Wait()
}

// State returns what the engine has last said, or the zero value while it does not run.
func (s *Server) State() engine.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// apply accepts a state unless it is outdated. The status then shows the front end what it has missed.
func (s *Server) apply(_ context.Context, d channel.Desired) (accepted bool, _ error) {
	s.update(func(status *channel.Status) {
		if d.Version < status.Version || s.record.supersedes(&d) {
			return
		}
		s.desired, status.Version, accepted = &d, d.Version, true
		s.lease.follow(&d)
		s.interrupt(&d)
	})
	signal(s.wake)
	return accepted, nil
}

// update changes the status, or anything else that s.mu guards.
func (s *Server) update(change func(*channel.Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.status
	change(&s.status)
	s.status.Database, s.status.Epoch, s.status.Primary = s.record.Database, s.record.Epoch, s.record.Primary
	if s.status != before {
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

func (s *Server) awaitStatus(ctx context.Context, seen channel.Status) (channel.Status, error) {
	for {
		s.mu.Lock()
		status, changed := s.status, s.changed
		s.mu.Unlock()
		if status != seen {
			return status, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return status, ctx.Err()
		}
	}
}

func (s *Server) stepClock(_ context.Context, by time.Duration) (now time.Time, err error) {
	if by != 0 {
		err = s.StepClock(by)
	}
	return time.Now(), err
}
