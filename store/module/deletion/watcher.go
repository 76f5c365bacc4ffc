package deletion

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	checkEvery      = time.Minute
	checkpointEvery = maxStep / 6

	// maxDowntime is the longest gap between two front ends that is believed. Nothing distinguishes downtime from a
	// clock that was set forward meanwhile.
	maxDowntime = 24 * time.Hour

	// TroubleName is that of the trouble while deletions are paused.
	TroubleName = "automatic deletions"
)

// A Watcher detects jumps of the clock, counts pauses down and reports them to eucad doctor.
type Watcher struct {
	db *store.DB

	mu     sync.Mutex
	state  State     // as last stored
	saved  time.Time // the monotonic time of its checkpoint; zero until this Watcher has stored one
	failed bool      // to store the last one
}

// Watch returns the Watcher of a front end that is starting, after its first check.
func Watch(ctx context.Context, db *store.DB) *Watcher {
	w := &Watcher{db: db}
	w.checkOrReport(ctx)
	return w
}

// Run checks the clock until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	for clock.Sleep(ctx, w.db.Clock(), checkEvery) {
		w.checkOrReport(ctx)
	}
	// Without a last checkpoint, the next front end overestimates the downtime, which is safe.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	w.mu.Lock()
	defer w.mu.Unlock()
	_, _ = w.update(ctx, func(store.Tx, *State) error { return nil })
	return nil
}

// checkOrReport tolerates a failure, such as a full disk: without new checkpoints the gate closes by itself.
func (w *Watcher) checkOrReport(ctx context.Context) {
	if _, err := w.Check(ctx); err != nil && ctx.Err() == nil {
		w.db.Troubles().Set(TroubleName, fmt.Errorf("they pause within an hour unless the time can be recorded: %w", err),
			"make the database writable")
	}
}

// Check compares the wall clock with elapsed time, and returns the resulting state.
func (w *Watcher) Check(ctx context.Context) (State, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	recent := clock.Since(w.db.Clock(), w.saved) < checkpointEvery &&
		w.db.Now().Sub(w.state.Checkpoint).Abs() < checkpointEvery
	if recent && !w.state.Paused() {
		return w.state, nil
	}
	return w.update(ctx, func(store.Tx, *State) error { return nil })
}

// Resume ends the pause, and accepts the clock as it is. A rehearsal needs force.
func (w *Watcher) Resume(ctx context.Context, force bool) (State, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.update(ctx, func(tx store.Tx, s *State) error {
		if s.Rehearsal && !force {
			return cloud.Faultf("IncorrectState", "%s; %s, or pass --force", s, s.Fix())
		}
		s.Left, s.Cause, s.Rehearsal = 0, "", false
		return errors.Join(tx.Audit(ctx), editHistory(ctx, tx, cloudKey, func(h *history) {
			for n, d := range *h {
				(*h)[n].Accepted = d.Cause == Gap || d.Cause == Pause
			}
		}))
	})
}

// SetHold holds all automation for a reason, or releases it for "".
func (w *Watcher) SetHold(ctx context.Context, reason string) (State, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.update(ctx, func(tx store.Tx, s *State) error {
		s.Hold = reason
		return tx.Audit(ctx)
	})
}

// update stores a new checkpoint, with a change to the state.
func (w *Watcher) update(ctx context.Context, change func(store.Tx, *State) error) (s State, err error) {
	var now time.Time
	err = w.db.Write(ctx, func(tx store.Tx) (err error) {
		if s, err = Load(ctx, tx.Rx); err != nil {
			return err
		}
		last, jumped := s.Checkpoint, false
		if now = w.db.Clock().Now(); w.saved.IsZero() {
			jumped = s.advance(tx.Now(), 0, maxDowntime, "the front end was down, or its clock jumped,")
		} else {
			jumped = s.advance(tx.Now(), now.Sub(w.saved), maxStep, "the clock jumped")
		}
		if jumped || w.saved.IsZero() || w.failed {
			if err := s.noteGap(ctx, tx, last, jumped); err != nil {
				return err
			}
		}
		if err := change(tx, &s); err != nil {
			return err
		}
		return s.save(ctx, tx)
	})
	if w.failed = store.Unusable(err); err != nil {
		return s, err
	}
	if w.state, w.saved = s, now; s.Paused() {
		w.db.Troubles().Set(TroubleName, errors.New(s.String()), s.Fix())
	} else {
		w.db.Troubles().Clear(TroubleName)
	}
	return s, nil
}

// advance moves the checkpoint to wall. A jump pauses deletions for its own length, up to MaxPause: by then, what it
// made due is really due. A jump back counts too, because what is created meanwhile will look older than it is.
func (s *State) advance(wall time.Time, elapsed, maxForward time.Duration, event string) (jumped bool) {
	if !s.Rehearsal {
		s.Left = max(s.Left-elapsed, 0)
	}
	expected := s.Checkpoint.Add(elapsed)
	jump := wall.Sub(expected)
	pause := min(jump.Abs(), MaxPause)
	jumped = !s.Checkpoint.IsZero() && (jump > maxForward || jump < -maxStep)
	if jumped && pause >= s.Left {
		s.Left = pause
		s.Cause = fmt.Sprintf("%s from %s to %s", event, expected.Format(time.RFC3339), wall.Format(time.RFC3339))
	}
	s.Checkpoint = wall
	return jumped
}
