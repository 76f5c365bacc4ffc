package service

import (
	"context"
	"time"

	"eucad/store"
)

// A Controller is background work on items that belong to accounts. The service says what is due, and what to do with
// one item. The front end's runner does the rest:
//
//   - Accounts take turns, several at once. One account's items run in order.
//   - A step runs under its account's budget, and as deletion.Automatic.
//   - An error or a panic delays only that item, and eucad doctor names it.
//   - Items wait for suspensions, holds and clock jumps, as Suspended and InDoubt say.
type Controller struct {
	Name string // in metrics and in eucad doctor

	// Due lists the items that are due, in order, and at least the first of the later ones. It reads columns, not bodies,
	// so that a damaged row fails only its own step. Of several entries with one ID, the first counts.
	Due func(context.Context, store.Rx) ([]store.Due, error)

	// Step works on one item. It reads the row again, and does nothing if that is gone or no longer due.
	Step func(context.Context, store.Due) error

	On   []store.Kind    // a commit that writes such a row makes the runner call Due
	Wake <-chan struct{} // optional: so does each value

	// Every is how soon an item gets another step if it is still due for the same time. With 0, that is after On or Wake
	// have fired, or else after a minute. Without On, it is also how often the runner calls Due.
	Every time.Duration

	// Replan, if set, corrects the times that were stored while the clock was ahead. It runs after that was set back.
	Replan func(context.Context, store.Tx) error

	// Suspended applies while an item's account is suspended or being deleted.
	Suspended Policy

	// InDoubt applies during the operator's hold. It also applies to an item that a restore or a jump of the clock has
	// made overdue, until the pause after those ends.
	InDoubt Policy

	// Recurs, if set, returns an item's first scheduled time after another, or the zero time. An overdue item waits for a
	// pause only until then, because a schedule must not stand still for a week.
	Recurs func(ctx context.Context, rx store.Rx, item store.Due, after time.Time) (time.Time, error)
}

// A Policy says whether a Controller's items wait. The front end does not start with the zero value.
type Policy int

// The policies. scripts/check lists the reason for each use of another than Wait.
const (
	Wait Policy = iota + 1
	Continue

	// Drop is for Suspended, if Step then only plans the item's next time. That does not wait for a hold, after which
	// the work would be done.
	Drop
)
