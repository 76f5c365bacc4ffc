package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

// maxUndone bounds the calls that a Rewind lists.
const maxUndone = 10_000

// A Rewind is a restore that has undone changes, as far as it concerns some held accounts.
type Rewind struct {
	Moment   time.Time     `json:"moment"`
	Accounts []string      `json:"accounts"`
	Stay     []string      `json:"stay"`    // those of them that stay suspended
	Undone   []audit.Event `json:"undone"`  // their calls and the operator's, from the audit trail
	Clipped  bool          `json:"clipped"` // earlier ones are left out
}

func (w *Rewind) add(a *cloud.Account) {
	w.Accounts = append(w.Accounts, a.Name)
	if a.StaysSuspended {
		w.Stay = append(w.Stay, a.Name)
	}
}

// showRewind answers GET /rewind, for the accounts that it names or else for all.
func (s *Server) showRewind(r *http.Request) (out Rewind, _ error) {
	var w *store.Rewind
	var held []cloud.Account
	err := s.DB.Read(r.Context(), func(rx store.Rx) (err error) {
		w, held, err = findHeld(r.Context(), rx, r.URL.Query()["account"])
		return err
	})
	if err != nil {
		return out, err
	}
	concerns := map[string]bool{"": true}
	for _, a := range held {
		concerns[a.ID] = true
		out.add(&a)
	}
	q := audit.Query{From: w.Moment.Truncate(time.Second), To: w.Restored.Add(time.Second), Changes: true}
	calls, err := s.Trail.Search(r.Context(), q, maxUndone)
	out.Moment, out.Clipped = w.Moment, len(calls) == maxUndone
	out.Undone = slices.DeleteFunc(calls, func(e audit.Event) bool {
		if e.ByOperator() {
			return e.Type == audit.ServiceEvent && e.Name != audit.LossEvent
		}
		return !concerns[e.Recipient] || e.Source == "s3.amazonaws.com" // buckets are not rewound
	})
	return out, err
}

// confirmRewind answers POST /rewind/confirm. Without accounts, it ends the rewind.
func (s *Server) confirmRewind(r *http.Request) (out Rewind, _ error) {
	ctx, names := audited(r, "ConfirmRestore"), r.URL.Query()["account"]
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		w, held, err := findHeld(ctx, tx.Rx, names)
		if err != nil {
			return err
		}
		out = Rewind{Moment: w.Moment}
		for _, a := range held {
			out.add(&a)
			err = cmp.Or(err, tx.LiftHold(ctx, &a))
		}
		if len(names) == 0 {
			err = cmp.Or(err, tx.EndRewind(ctx))
		}
		return cmp.Or(err, tx.Audit(ctx))
	})
	if err != nil {
		return out, err
	}
	return out, s.Suspended(context.WithoutCancel(ctx))
}

func findHeld(ctx context.Context, rx store.Rx, names []string) (w *store.Rewind, held []cloud.Account, err error) {
	if w, err = rx.Rewind(ctx); w == nil {
		return nil, nil, cmp.Or(err, cloud.Faultf("IncorrectState", "No restore awaits a confirmation."))
	}
	if len(names) == 0 {
		held, err = rx.HeldAccounts(ctx)
	}
	for _, name := range names {
		a, err := findActive(ctx, rx, name)
		if err != nil || !a.Held {
			return nil, nil, cmp.Or(err, cloud.Faultf("IncorrectState", "The account %s is not held.", a.Name))
		}
		held = append(held, a)
	}
	return w, held, err
}
