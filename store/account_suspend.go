package store

import (
	"context"
	"fmt"
	"time"

	"eucad/store/cloud"
)

// A Suspension is the operator's order for an account.
type Suspension int

// The orders.
const (
	Resumed   Suspension = iota
	Suspended            // its calls are refused
	Stopped              // and what it runs stops too
)

// SetSuspension suspends or resumes an account, and calls each module's hook.
func (tx Tx) SetSuspension(ctx context.Context, a *cloud.Account, s Suspension) error {
	switch {
	case a.Held && s != Suspended:
		return a.CheckNotHeld()
	case s == Resumed && !a.Suspended:
		return nil
	}
	a.StaysSuspended = a.Held
	return tx.applySuspension(ctx, a, s)
}

func (tx Tx) applySuspension(ctx context.Context, a *cloud.Account, s Suspension) error {
	for _, m := range tx.c.modules {
		if m.Suspended == nil {
			continue
		}
		if err := m.Suspended(ctx, tx, a.ID, s); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	if a.Suspended = s != Resumed; !a.Suspended {
		a.DeleteAt = time.Time{}
	}
	return Accounts.Put(ctx, tx, *a)
}
