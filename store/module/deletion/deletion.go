// Package deletion is the gate in front of all background work that destroys data: expiry, the deletion of KMS keys,
// garbage collection and pruning. Such work trusts the wall clock and the store's records. The gate closes when either
// is in doubt: after a jump of the clock, after a restore, and throughout a rehearsal.
//
// Its state is one setting, so it survives restarts and takeovers. The front end's Watcher compares the wall clock with
// elapsed time, and stores the reading as a checkpoint. A transaction whose time is far from the checkpoint finds the
// gate closed, so no loop can act on a jump before the Watcher has seen it. A pause is a remaining duration, not a
// date: only the time that elapses in a running front end shortens it.
//
// The package also records when the cloud, an account or a zone was in doubt (doubt.go). A Clock leaves those
// intervals out of timeouts and retention periods (clock.go), so no stored deadline needs rewriting.
//
// A store that no Watcher has seen has no checkpoint, and its gate is open.
package deletion

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"eucad/store"
)

const (
	setting = "deletion-gate"

	// MaxPause follows a restore or a large jump. It is the shortest notice that KMS gives before it deletes a key.
	MaxPause = 7 * 24 * time.Hour

	// maxStep is the largest change of a running front end's clock that counts as a correction.
	maxStep = time.Hour

	// minGap is the longest downtime that clients' retries hide.
	minGap = 10 * time.Second
)

// State is the state of the gate.
type State struct {
	Checkpoint time.Time     `json:"checkpoint"`
	Left       time.Duration `json:"left,omitempty"` // of the pause
	Cause      string        `json:"cause,omitempty"`
	Rehearsal  bool          `json:"rehearsal,omitempty"` // the pause does not end
	Hold       string        `json:"hold,omitempty"`      // the operator's reason to hold all automation
	SetBack    time.Time     `json:"set_back,omitzero"`   // to when the clock last jumped back
}

// Paused reports whether a pause or a hold is recorded.
func (s State) Paused() bool { return s.distrusts() || s.Hold != "" }

func (s State) distrusts() bool { return s.Rehearsal || s.Left > 0 }

func (s State) jumped(now time.Time) bool {
	return !s.Checkpoint.IsZero() && now.Sub(s.Checkpoint).Abs() > maxStep
}

// String describes the state to an operator.
func (s State) String() string {
	const subject = "expiry, KMS key deletion and garbage collection"
	switch {
	case s.Hold != "" && s.distrusts():
		hold := s.Hold
		s.Hold = ""
		return s.String() + "; automation is also on hold: " + hold
	case s.Rehearsal:
		return subject + " are off, because a restore into a new directory without --take-over is a rehearsal"
	case s.Left > 0:
		return fmt.Sprintf("%s are paused for %s, because %s", subject, roughly(s.Left), s.Cause)
	case s.Hold != "":
		return subject + " are paused, because automation is on hold: " + s.Hold
	}
	return subject + " are running"
}

// Fix tells an operator how to end the pause.
func (s State) Fix() string {
	if s.Rehearsal {
		return "if this cloud replaces the original, stop eucad and run eucad restore --take-over"
	}
	if !s.distrusts() {
		return "after the maintenance, run eucad automation release"
	}
	return "to end the pause earlier, check the clock and the data, and run eucad deletions resume"
}

func roughly(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d.Round(time.Hour)/time.Hour)
	}
	return fmt.Sprintf("%d minutes", max(d/time.Minute, 2))
}

// Paused reports whether background work must not destroy anything in this transaction. It is true with any error.
func Paused(ctx context.Context, rx store.Rx) (bool, error) {
	s, err := Load(ctx, rx)
	return err != nil || s.jumped(rx.Now()) || s.Paused(), err
}

// Gated returns a function that calls pass unless deletions are paused.
func Gated(db *store.DB, pass func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var paused bool
		err := db.Read(ctx, func(rx store.Rx) (err error) {
			paused, err = Paused(ctx, rx)
			return err
		})
		if err != nil || paused {
			return err
		}
		return pass(ctx)
	}
}

// AfterRestore starts the pause of a restored store.
func AfterRestore(ctx context.Context, tx store.Tx, rehearsal bool) (State, error) {
	old, err := Load(ctx, tx.Rx)
	if err != nil {
		return old, err
	}
	s := State{Checkpoint: tx.Now(), Left: MaxPause, Cause: "the cloud was restored from a backup", Rehearsal: rehearsal}
	s.SetBack = old.SetBack
	if err := s.noteGap(ctx, tx, old.Checkpoint, true); err != nil {
		return s, err
	}
	return s, s.save(ctx, tx)
}

// EndRehearsal lets the pause of a restored store run out.
func EndRehearsal(ctx context.Context, tx store.Tx) error {
	s, err := Load(ctx, tx.Rx)
	if err != nil {
		return err
	}
	s.Rehearsal = false
	return s.save(ctx, tx)
}

// Disable opens the gate of a temporary copy of a store, which runs in virtual time without a Watcher.
func Disable(ctx context.Context, tx store.Tx) error {
	return errors.Join(tx.PutSetting(ctx, cloudKey, ""), State{}.save(ctx, tx))
}

// Load returns the stored state. A damaged one reads as a new pause.
func Load(ctx context.Context, rx store.Rx) (s State, err error) {
	text, err := rx.Setting(ctx, setting)
	if text != "" && json.Unmarshal([]byte(text), &s) != nil {
		s = State{Left: MaxPause, Cause: "the record of the clock was damaged"}
	}
	return s, err
}

func (s State) save(ctx context.Context, tx store.Tx) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return errors.Join(tx.PutSetting(ctx, setting, string(b)), editHistory(ctx, tx, cloudKey, func(h *history) {
		h.set(Pause, s.distrusts(), tx.Now())
		h.set(Hold, s.Hold != "", tx.Now())
	}))
}

// noteGap records that the clock went from a time to now unobserved. With pauses, the next save begins a new Pause.
func (s *State) noteGap(ctx context.Context, tx store.Tx, from time.Time, pauses bool) error {
	if from.Sub(tx.Now()) > maxStep {
		s.SetBack = tx.Now()
		if err := rewindHistories(ctx, tx); err != nil {
			return err
		}
	}
	return editHistory(ctx, tx, cloudKey, func(h *history) {
		if !from.IsZero() && tx.Now().Sub(from) > minGap {
			h.add(doubt{Cause: Gap, From: from, To: tx.Now()})
		}
		if pauses {
			h.set(Pause, false, tx.Now())
		}
	})
}
