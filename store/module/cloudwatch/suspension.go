package cloudwatch

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/module/series"
)

const (
	resumeTime     = 5 * time.Minute // for instances to start, and to publish again
	maxSuspensions = 8
)

// noteSuspension tells an account's alarms that its suspension begins or ends. They treat it as a monitoring gap,
// because eucad refuses the account's metrics meanwhile.
func noteSuspension(ctx context.Context, tx store.Tx, account string, s store.Suspension) error {
	all, err := Alarms.List(ctx, tx, account)
	for _, a := range all {
		n, begins := len(a.Suspensions), s != store.Resumed
		if begun := n > 0 && a.Suspensions[n-1].To.After(tx.Now().AddDate(50, 0, 0)); begins == begun {
			continue
		}
		if begins { // clients send a minute when it is over
			a.Suspensions = append(a.Suspensions[max(n+1-maxSuspensions, 0):],
				series.Gap{From: tx.Now().Add(-time.Minute), To: tx.Now().AddDate(100, 0, 0)})
		} else {
			a.Suspensions[n-1].To = tx.Now().Add(resumeTime)
		}
		if err := a.Save(ctx, tx); err != nil {
			return err
		}
	}
	return err
}
