package control

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/formername"
)

const (
	// purgeWait is for how long an account stays once its instances have ended.
	// Requests that were let in before its keys were closed are over then, and
	// the last of its hosts has been told.
	purgeWait = time.Second
)

// A Blocker returns what a service still holds of an account that is being deleted. The
// service removes it; control only waits.
type Blocker = func(ctx context.Context, rx store.Rx, account string) ([]store.Left, error)

// A remainder is what is left of an account that is being deleted.
type remainder struct {
	left []store.Left
	late string // what the first of it waits for, if that takes longer than usual
}

// ending reports whether all that is left ends.
func (r *remainder) ending() bool {
	return !slices.ContainsFunc(r.left, func(l store.Left) bool { return !l.Ending })
}

// accountSteps say how an account deleted: its instances are ended, and when
// they are, it goes with all that it owns.
func (c *Control) accountSteps() *steps[cloud.Account, remainder] {
	return &steps[cloud.Account, remainder]{
		db: c.db, table: store.Accounts,
		waiting: c.accountsMoving,
		visit:   func(a *cloud.Account) visit { return visit{a.ID, string(a.State), a.Since} },
		look:    c.lookAtAccount,
		step:    stepAccount,
		due: func(was, next *cloud.Account, r *remainder) bool {
			return next.State != was.State || next.Late != was.Late || !r.ending()
		},
		apply: applyAccount,
		limits: func(a *cloud.Account) []time.Duration {
			if a.State == cloud.AccountPurging {
				return []time.Duration{purgeWait}
			}
			return []time.Duration{usualTime}
		},
	}
}

// accountsMoving returns the accounts that are being deleted, and has Run follow every commit while there are any.
func (c *Control) accountsMoving(ctx context.Context, rx store.Rx) ([]cloud.Account, error) {
	all, err := rx.AccountsMoving(ctx)
	was := c.closing
	if c.closing = len(all) > 0; c.closing && !was {
		c.pass.Wake() // Run has already chosen what ends its next wait
	}
	return all, err
}

// lookAtAccount reads what is left of an account.
func (c *Control) lookAtAccount(ctx context.Context, rx store.Rx, a *cloud.Account) (*remainder, error) {
	left, err := ec2.AccountLeft(ctx, rx, a.ID)
	if err != nil {
		return nil, err
	}
	if len(left) == 0 { // only now, because instances may still write to buckets
		for _, blocker := range c.opt.Blockers {
			more, err := blocker(ctx, rx, a.ID)
			if err != nil {
				return nil, err
			}
			left = append(left, more...)
		}
		return &remainder{left: left}, nil
	}
	if left[0].Volume {
		v, _, err := ec2.Volumes.Find(ctx, rx, left[0].ID)
		return &remainder{left, v.Late}, err
	}
	i, _, err := ec2.Instances.Find(ctx, rx, left[0].ID)
	return &remainder{left, i.Late}, err
}

// stepAccount returns the account as it should be, given what is left of it and
// for how long it has waited in its state.
func stepAccount(a cloud.Account, r *remainder, waited time.Duration, now time.Time) cloud.Account {
	none := len(r.left) == 0
	switch {
	case a.State == cloud.AccountDeleting && none:
		a.Move(cloud.AccountPurging, now)
	case a.State == cloud.AccountPurging && !none: // one came when the account was being closed
		a.Move(cloud.AccountDeleting, now)
	case a.State == cloud.AccountPurging && waited > purgeWait:
		a.Move(cloud.AccountDeleted, now)
	case a.State == cloud.AccountDeleting && waited > usualTime:
		first := r.left[0]
		if a.Late = first.ID + " is " + first.State; r.late != "" {
			a.Late += ": " + r.late
		}
	}
	return a
}

// applyAccount has what is left of an account end, or removes it.
func applyAccount(ctx context.Context, tx store.Tx, was, next cloud.Account, r *remainder) (bool, error) {
	if next.State == cloud.AccountDeleted {
		if shrunk, err := tx.ShrinkAccount(ctx, next.ID); shrunk || err != nil { // the next pass goes on
			return false, err
		}
		slog.Info("account deleted", "account", next.ID)
		if err := formername.Record(ctx, tx, next); err != nil {
			return false, err
		}
		return false, tx.DeleteAccount(ctx, next)
	}
	if !r.ending() {
		if err := ec2.EndAccount(ctx, tx, next.ID, batchMax); err != nil { // the next pass goes on
			return false, err
		}
	}
	if next.State == was.State && next.Late == was.Late {
		return false, nil
	}
	return false, store.Accounts.Put(ctx, tx, next)
}
