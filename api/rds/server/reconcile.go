package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
)

const (
	retryEvery = 2 * time.Second
	stopTime   = 45 * time.Second // below the front end's wait
	maxProblem = 500
)

var errNoLease = errors.New("the standby grants no lease")

// reconcile makes the engine what the newest Desired says.
func (s *Server) reconcile(ctx context.Context) {
	for wait := time.Hour; pause(ctx, wait, s.wake); {
		s.mu.Lock()
		d, done := s.desired, s.applied == s.desired
		s.mu.Unlock()
		if wait = time.Hour; d == nil || done && s.Engine.Running() == (d.Role != channel.Stopped) {
			continue
		}
		switch err := s.carryOut(ctx, d); {
		case err == nil:
		case errors.Is(err, errNeedsLog):
			s.setPhase(channel.NeedsLog, nil)
		case !s.lease.allows():
			s.setPhase(channel.NoLease, errNoLease)
			wait = askEvery
		case s.isDesired(d):
			slog.Error("the engine does not serve", "err", err)
			s.setPhase(channel.Failing, err)
			wait = retryEvery
		}
	}
}

func (s *Server) isDesired(d *channel.Desired) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.desired == d
}

func (s *Server) setPhase(p channel.Phase, problem error) {
	s.update(func(status *channel.Status) {
		status.Phase, status.Problem, status.Applied, s.applied = p, "", "", nil
		if problem != nil {
			status.Problem = fmt.Sprintf("%.*s", maxProblem, problem)
		}
	})
}

// until returns a context that ends when a Desired after d matches.
func (s *Server) until(ctx context.Context, d *channel.Desired, matches func(*channel.Desired) bool) (
	context.Context, context.CancelFunc,
) {
	ctx, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interrupt = func(next *channel.Desired) {
		if next != d && matches(next) {
			cancel()
		}
	}
	s.interrupt(s.desired)
	return ctx, cancel
}

func (s *Server) carryOut(ctx context.Context, d *channel.Desired) error {
	if d.Role == channel.Stopped {
		ctx, cancel := context.WithTimeout(ctx, stopTime)
		defer cancel()
		if s.Engine.Stop(ctx) != nil {
			s.Engine.Kill() // recovery makes up for it
		}
		// The power is cut next, and an engine does not flush its statistics and text logs.
		if err := s.flushVolume(); err != nil {
			return err
		}
		s.finish(d, channel.Idle, nil)
		return nil
	}
	slow, cancel := s.until(ctx, d, func(next *channel.Desired) bool { return next.Role == channel.Stopped })
	defer cancel()
	if err := s.start(slow, d); err != nil {
		return err
	}
	// A statement may be waiting for a standby that the next Desired gives up.
	quick, cancel := s.until(ctx, d, func(next *channel.Desired) bool {
		return next.Standby != d.Standby || next.Role != d.Role
	})
	defer cancel()
	if !s.lease.allows() {
		return errNoLease
	}
	settings := s.settings(d)
	settings.Open = true
	rejected, err := s.Engine.Configure(quick, settings)
	if err != nil {
		return fmt.Errorf("configure the engine: %w", err)
	}
	s.finish(d, channel.Serving, slices.AppendSeq(rejected, maps.Keys(s.rejected)))
	return nil
}

func (s *Server) finish(d *channel.Desired, p channel.Phase, rejected []string) {
	slices.Sort(rejected)
	s.update(func(status *channel.Status) {
		s.applied, status.Phase, status.Problem, status.Applied = d, p, "", d.Echo
		status.CaughtUp = false // what was seen before a fault says nothing now
		status.Rejected = strings.Join(slices.Compact(rejected), " ")
	})
}

// start leaves the engine running in its role.
func (s *Server) start(ctx context.Context, d *channel.Desired) error {
	running := s.Engine.Running()
	s.update(func(status *channel.Status) {
		if !running && status.Phase != channel.Failing && status.Phase != channel.NoLease {
			status.Phase, status.Applied, s.applied = channel.Starting, "", nil
		}
	})
	if err := s.prepare(ctx, d); err != nil {
		return err
	}
	if !s.Engine.Running() {
		if !s.lease.await(ctx) {
			return errNoLease
		}
		err := s.withParameters(ctx, d, func(with engine.Settings) error { return s.Engine.Start(ctx, with) })
		if err != nil {
			return fmt.Errorf("start the engine: %w", err)
		}
	}
	if d.Role != channel.Primary {
		return nil
	}
	state, err := s.Engine.State(ctx)
	if err != nil || !state.Replica {
		return err
	}
	if !pause(ctx, s.lease.outstanding(), nil) {
		return ctx.Err()
	}
	if err := s.Engine.Promote(ctx); err != nil {
		return fmt.Errorf("promote the replica: %w", err)
	}
	return nil
}
