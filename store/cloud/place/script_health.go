package place

import (
	"errors"
	"log/slog"
	"slices"
	"time"
)

// Most calls of a script hold the store's only writer. A call is slow if it reaches a limit or takes more
// than a part of the time limit. Each slow call adds a penalty, which runs off in real time, and a function is
// suspended while it has more than the allowance. So a function that is always slow gets three calls, and then one
// in 20 seconds: at most a twentieth of the writer's time.
const (
	slowDivisor   = 4 // of the time limit
	slowPenalty   = 20 * time.Second
	slowFactor    = 20 // times the duration of a call, if that is more: a built-in function cannot be interrupted
	slowAllowance = 2 * slowPenalty
)

// One request can make a thousand calls that are not slow. So a function is also suspended while it takes more than
// half of the time. The start of each call is free, because a launch takes about as long without a script.
const (
	busyFactor    = 2    // times the duration of a call
	busyDivisor   = 1000 // of the time limit: the free part of a call
	busyAllowance = 2    // times the time limit
)

// maxReplayExceeded is how many calls of a function may reach a limit in a replay, where no penalty could run off.
const maxReplayExceeded = 10

var errSlow = errors.New("they delayed other requests")

// problemTime is how long a failure is reported. The next success does not clear it, because a function may fail
// only for some arguments.
const problemTime = time.Hour

// A Problem is the last failure of one of a Script's functions.
type Problem struct {
	Function string // "" if the file does not load
	Err      error
	Since    time.Time // the first failure; zero if the function is never called

	last time.Time
}

// health is what has gone wrong with a Script.
type health struct {
	failures int             // decisions that it could not make
	unused   []Problem       // functions that eucad does not call
	problems []Problem       // of the present version of the file
	logged   map[string]bool // likewise
}

// Failures returns how many decisions the script has failed to make.
func (s *Script) Failures() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures
}

// Problems returns what is wrong with the present version of the file. It reads the file if that has changed.
func (s *Script) Problems() []Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refresh()
	all := slices.DeleteFunc(slices.Clone(s.problems), func(p Problem) bool {
		return p.Function != "" && !s.deterministic && s.now().Sub(p.last) > problemTime
	})
	if s.err == nil {
		all = append(all, s.unused...)
	}
	return all
}

func (s *Script) noteFailure(function string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures++
	s.record(function, err)
}

// record keeps a failure for Problems, and logs each distinct one once.
func (s *Script) record(function string, err error) {
	at := slices.IndexFunc(s.problems, func(p Problem) bool { return p.Function == function })
	now := s.now()
	if at < 0 {
		at, s.problems = len(s.problems), append(s.problems, Problem{Function: function})
	}
	p := &s.problems[at]
	if p.Err == nil || function != "" && now.Sub(p.last) > problemTime {
		p.Since = now
	}
	p.Err, p.last = err, now
	if s.parent != nil { // which logs once for all its forks
		s.parent.noteFailure(function, err)
		return
	}
	text := clip(err.Error())
	if len(s.logged) >= maxFailures || s.logged[function+" "+text] {
		return
	}
	if s.logged == nil {
		s.logged = map[string]bool{}
	}
	s.logged[function+" "+text] = true
	slog.Error("the policy failed", "policy", s.file, "function", function, "err", text)
}

// noteCost adds the penalties for a call that has just returned err.
func (s *Script) noteCost(f *function, c cost, err error) {
	took := c.time / f.timeFactor
	if !c.exceeded && (s.deterministic || took <= s.time/busyDivisor) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.cause = errSlow; c.exceeded && err != nil {
		f.exceeded, f.cause = f.exceeded+1, err
	}
	now := s.now()
	f.busy = later(f.busy, now.Add(-took)).Add(busyFactor * max(took-s.time/busyDivisor, 0))
	if c.exceeded || took > s.time/slowDivisor {
		f.penalty = later(f.penalty, now).Add(max(slowPenalty, slowFactor*took))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (s *Script) suspended(f *function) bool {
	if s.deterministic || f.cause == nil {
		return f.exceeded >= maxReplayExceeded
	}
	now := s.now()
	return f.penalty.Sub(now) > slowAllowance || f.busy.Sub(now) > busyAllowance*s.time
}
