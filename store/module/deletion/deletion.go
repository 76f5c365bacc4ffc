// Package deletion is the gate in front of all background work that destroys data: expiry, the deletion of KMS keys,
// garbage collection and pruning. Such work trusts the wall clock and the store's records. The gate closes when either
// is in doubt: after a jump of the clock, after a restore, and throughout a rehearsal.
//
// Its state is one setting, so it survives restarts and takeovers. The front end's Watcher compares the wall clock with
// elapsed time, and stores the reading as a checkpoint. A transaction whose time is far from the checkpoint finds the
// gate closed, so no loop can act on a jump before the Watcher has seen it. A pause is a remaining duration, not a
// date: only the time that elapses in a running front end shortens it.
//
// A store that no Watcher has seen has no checkpoint, and its gate is open.
package deletion

import (
	"context"
	"encoding/json"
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
)

// State is the state of the gate.
type State struct {
	Checkpoint time.Time     `json:"checkpoint"`
	Left       time.Duration `json:"left,omitempty"` // of the pause
	Cause      string        `json:"cause,omitempty"`
	Rehearsal  bool          `json:"rehearsal,omitempty"` // the pause does not end
}

// Paused reports whether a pause is recorded.
func (s State) Paused() bool { return s.Rehearsal || s.Left > 0 }

// String describes the state to an operator.
func (s State) String() string {
	const subject = "expiry, KMS key deletion and garbage collection"
	switch {
	case s.Rehearsal:
		return subject + " are off, because a restore into a new directory without --take-over is a rehearsal"
	case s.Left > 0:
		return fmt.Sprintf("%s are paused for %s, because %s", subject, roughly(s.Left), s.Cause)
	}
	return subject + " are running"
}

// Fix tells an operator how to end the pause.
func (s State) Fix() string {
	if s.Rehearsal {
		return "if this cloud replaces the original, stop eucad and run eucad restore --take-over"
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
	jumped := !s.Checkpoint.IsZero() && rx.Now().Sub(s.Checkpoint).Abs() > maxStep
	return err != nil || jumped || s.Paused(), err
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
	s := State{Checkpoint: tx.Now(), Left: MaxPause, Cause: "the cloud was restored from a backup", Rehearsal: rehearsal}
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
func Disable(ctx context.Context, tx store.Tx) error { return State{}.save(ctx, tx) }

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
	return tx.PutSetting(ctx, setting, string(b))
}
