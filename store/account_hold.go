package store

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"eucad/store/cloud"
)

const (
	rewindSetting = "rewind"
	logEndSetting = "log-end" // the time of the records, if the last restore took them for the newest ones
)

// A Rewind is a restore that has undone changes, and that the operator has yet to confirm. Meanwhile the accounts that
// made them are held, and hosts remove no guest or network that the records lack.
type Rewind struct {
	Moment   time.Time // of the records
	Restored time.Time
}

// Rewind returns nil unless one awaits its confirmation.
func (rx Rx) Rewind(ctx context.Context) (w *Rewind, _ error) {
	text, err := rx.Setting(ctx, rewindSetting)
	if text == "" {
		return nil, err
	}
	err = json.Unmarshal([]byte(text), &w)
	return w, err
}

// holdAccounts holds the accounts that are in doubt, and begins a Rewind if there are any.
func (r *Restoration) holdAccounts(ctx context.Context) error {
	for _, m := range r.c.modules {
		if err := r.apply(ctx, m.Name, m.Held); err != nil {
			return err
		}
	}
	all, err := r.Tenants(ctx) // a companion has nothing that a hold could protect
	if err != nil {
		return err
	}
	var closed, dropped []string
	for _, a := range all {
		if !r.InDoubt(a.ID) || a.State != cloud.AccountActive {
			continue
		}
		if !a.DeleteAt.IsZero() { // the operator may have withdrawn that order
			a.DeleteAt, closed = time.Time{}, append(closed, a.Name)
		}
		a.StaysSuspended = a.StaysSuspended || a.Suspended && !a.Held
		a.Held, r.report.Held = true, append(r.report.Held, a.Name)
		// The mark keeps it held if the operator repeats the rewind.
		if err := cmp.Or(r.applySuspension(ctx, &a, Suspended), r.mark(ctx, a.ID)); err != nil {
			return err
		}
	}
	for id := range r.changed {
		if id != "" && !slices.ContainsFunc(all, func(a cloud.Account) bool { return a.ID == id }) {
			dropped = append(dropped, id)
		}
	}
	r.NoteList("These closed accounts will not be deleted, unless you repeat eucad account close", closed)
	r.NoteList("These accounts are newer than the restored records; eucad orphan adopt ACCOUNT-ID recreates one", dropped)
	if slices.Sort(r.report.Held); len(r.report.Held)+len(dropped) == 0 {
		return nil
	}
	w := Rewind{Moment: r.report.Moment, Restored: r.now}
	if earlier, _ := r.Rewind(ctx); earlier != nil { // a damaged one is replaced
		w.Moment = earlier.Moment
	}
	text, _ := json.Marshal(w) // times of this era cannot fail
	return r.PutSetting(ctx, rewindSetting, string(text))
}

func noteLogEnd(ctx context.Context, r *Restoration) error {
	end := ""
	if r.Records == LoggedRecords {
		end = r.report.Moment.Format(time.RFC3339)
	}
	return r.PutSetting(ctx, logEndSetting, end)
}

// HoldIfLogEndsBefore holds all accounts if the last restore has taken a log for complete that ends before a time. It
// returns by how much, or 0. A missing end looks like an idle cloud, so only hosts can show it.
func (tx Tx) HoldIfLogEndsBefore(ctx context.Context, t time.Time) (time.Duration, error) {
	text, err := tx.Setting(ctx, logEndSetting)
	if text == "" {
		return 0, err
	}
	end, err := time.Parse(time.RFC3339, text)
	if err != nil || !end.Before(t) {
		return 0, err
	}
	r := &Restoration{Tx: tx, report: RestoreReport{Moment: end, Blind: true}}
	return t.Sub(end), cmp.Or(r.holdAccounts(ctx), tx.PutSetting(ctx, logEndSetting, ""))
}

// HeldAccounts returns the accounts that a Rewind holds.
func (rx Rx) HeldAccounts(ctx context.Context) ([]cloud.Account, error) {
	all, err := rx.SuspendedAccounts(ctx)
	return slices.DeleteFunc(all, func(a cloud.Account) bool { return !a.Held }), err
}

// IsHeld reports whether a Rewind holds an account.
func (rx Rx) IsHeld(ctx context.Context, account string) (bool, error) {
	a, _, err := Accounts.Find(ctx, rx, account)
	return a.Held, err
}

// LiftHold accepts the restored records of an account.
func (tx Tx) LiftHold(ctx context.Context, a *cloud.Account) error {
	order := Resumed
	if a.StaysSuspended {
		order = Suspended
	}
	a.Held, a.StaysSuspended = false, false
	return tx.applySuspension(ctx, a, order)
}

// EndRewind follows the lifting of the last hold. Hosts then drop what the records lack.
func (tx Tx) EndRewind(ctx context.Context) error {
	tx.Touch("", KindAccount, "") // hosts need new plans, even if no account was held
	return tx.PutSetting(ctx, rewindSetting, "")
}
