package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/rbin"
)

const (
	// ClosedDays is how long a closed account is kept by default, as on AWS.
	ClosedDays = 90

	maxClosedDays = 3650
)

// A Closure is a suspension that ends with the account's deletion.
type Closure struct {
	Suspension
	DeleteAt time.Time `json:"delete_at"`
}

// closeAccount answers POST /accounts/{name}/close?days=N. Repeating it sets a new date. Without days, it is a deletion
// that can be undone for the Recycle Bin's period, and keeps an earlier date.
func (s *Server) closeAccount(r *http.Request) (out Closure, err error) {
	ctx := audited(r, "CloseAccount")
	days, err := strconv.Atoi(r.FormValue("days"))
	if r.Form.Has("days") && (err != nil || days < 1 || days > maxClosedDays) {
		return out, cloud.Faultf("InvalidParameterValue", "The number of days must be from 1 to %d. To keep the account "+
			"without a date, suspend it instead; if it is closed, resume it first.", maxClosedDays)
	}
	a, err := s.findDeletable(ctx, r.PathValue("name")) // now, while its owner can still remove the obstacles
	if err != nil {
		return out, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		if a, err = findActive(ctx, tx.Rx, a.ID); err != nil {
			return err
		}
		if days > 0 {
			a.DeleteAt = tx.Now().AddDate(0, 0, days)
		} else if a.DeleteAt, err = deletionDate(ctx, tx.Rx, a); err != nil {
			return err
		}
		return errors.Join(tx.SetSuspension(ctx, &a, store.Stopped), tx.Audit(ctx))
	})
	if out.DeleteAt = a.DeleteAt; err == nil {
		err = s.Suspended(context.WithoutCancel(ctx))
	}
	if err == nil {
		out.Suspension, err = s.settleInstances(ctx, a, true)
	}
	return out, err
}

// deletionDate returns until when a deletion of the account that is ordered now can be undone.
func deletionDate(ctx context.Context, rx store.Rx, a cloud.Account) (time.Time, error) {
	net, err := rbin.LoadSafetyNet(ctx, rx)
	if date := rx.Now().Add(net.Retention); a.DeleteAt.IsZero() || date.Before(a.DeleteAt) {
		return date, err
	}
	return a.DeleteAt, err
}

var closedAccounts = store.Accounts.Where("state = '' AND body ->> 'DeleteAt' IS NOT NULL")

// DeleteClosedAccounts begins the deletion of the closed accounts whose date has come, unless deletions are paused.
func (s *Server) DeleteClosedAccounts(ctx context.Context) error {
	var closed []cloud.Account
	failed := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		closed, err = store.Accounts.Query(ctx, rx, closedAccounts)
		return err
	})
	for _, a := range closed {
		if a.DeleteAt.After(s.DB.Now()) {
			continue
		}
		if err := s.deleteClosed(ctx, a); err != nil {
			failed = errors.Join(failed, fmt.Errorf("delete the closed account %s: %w", a.Name, err))
		}
	}
	return failed
}

func (s *Server) deleteClosed(ctx context.Context, due cloud.Account) error {
	if err := s.CheckDeletion(ctx, due.ID); err != nil {
		return err
	}
	return s.DB.Write(ctx, func(tx store.Tx) error {
		// The account's own scope is always in doubt, because it is suspended.
		if now, err := deletion.Horizon(ctx, tx.Rx, ""); due.DeleteAt.After(now) {
			return err
		}
		a, _, err := store.Accounts.Find(ctx, tx, due.ID)
		if err != nil || !a.DeleteAt.Equal(due.DeleteAt) { // it was resumed or closed again meanwhile
			return err
		}
		slog.Info("deleting a closed account", "account", a.ID)
		return tx.CloseAccount(ctx, &a)
	})
}
