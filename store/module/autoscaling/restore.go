package autoscaling

import (
	"context"
	"errors"

	"eucad/store"
)

var restoreRules = []store.RestoreRule{cancelRefreshes, skipOverdueActions}

// cancelRefreshes ends the instance refreshes that may have ended since.
func cancelRefreshes(ctx context.Context, r *store.Restoration) error {
	var names []string
	groups, err := Groups.All(ctx, r)
	for _, g := range groups {
		if err == nil && g.Refresh != nil && r.Records == store.RewoundRecords {
			names, err = append(names, g.Refresh.ID+" of "+g.ID), g.cancelRefresh(ctx, r.Tx)
		}
	}
	r.NoteList("These instance refreshes were running at the restored moment, and are cancelled", names)
	return err
}

func (g *Group) cancelRefresh(ctx context.Context, tx store.Tx) error {
	members, err := MembersOf(ctx, tx, g.ID)
	for _, m := range members {
		if err == nil && m.Replacement != nil && !m.State.Ending() { // the group marks it again if it has another reason
			m.Replacement = nil
			err = Members.Put(ctx, tx, m)
		}
	}
	ended := *g.Refresh
	ended.Status, ended.Reason, ended.Ended = "Cancelled", "The cloud was restored from a backup.", tx.Now()
	g.Refresh = nil
	return errors.Join(err, Refreshes.Put(ctx, tx, ended), Groups.Put(ctx, tx, *g))
}

// skipOverdueActions skips the missed runs of scheduled actions that may have run already, or have been deleted.
func skipOverdueActions(ctx context.Context, r *store.Restoration) error {
	var names []string
	all, err := ScheduledActions.All(ctx, r)
	for _, a := range all {
		if err != nil || a.Next.After(r.Now()) || r.Records != store.RewoundRecords {
			continue
		}
		names = append(names, a.ARN)
		if _, invalid := a.Advance(r.Now()); invalid != nil || a.Next.IsZero() {
			err = ScheduledActions.Delete(ctx, r.Tx, a)
		} else {
			err = ScheduledActions.Put(ctx, r.Tx, a)
		}
	}
	r.NoteList("These scheduled actions skip their overdue runs, which may have been withdrawn", names)
	return err
}
