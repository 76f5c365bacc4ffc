package autoscaling

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

var restorePolicies = []store.RestorePolicy{
	store.Merge(Groups, mergeGroup),
	store.Merge(Members, mergeMember),
	store.Follow(ScheduledActions),
	store.KeepNewest(Policies), // as their alarms are
	store.RollBack(Configurations),
	store.Bookkeeping(KindActivity),
	store.Bookkeeping(KindRefresh), // those that have ended
}

var restoreRules = []store.RestoreRule{
	store.DropDangling(Policies, "group_id", Groups), keepDetached, suspendDeletedGroups, cancelRefreshes,
	skipOverdueActions,
}

// protections are the values of Group.Protection that have an effect, the weakest first.
var protections = []string{"prevent-force-deletion", "prevent-all-deletion"}

func mergeGroup(g, newest *Group) {
	g.Notifications = newest.Notifications
	g.Sources = slices.DeleteFunc(g.Sources, func(s TrafficSource) bool {
		attached := func(n TrafficSource) bool { return n.ARN == s.ARN && n.Drained.IsZero() }
		return !slices.ContainsFunc(newest.Sources, attached)
	})
	if newest.ID == "" {
		return
	}
	if slices.Index(protections, newest.Protection) > slices.Index(protections, g.Protection) {
		g.Protection = newest.Protection
	}
	g.ProtectNew = g.ProtectNew || newest.ProtectNew
	if len(newest.Suspended) > 0 {
		maps.Copy(newest.Suspended, g.Suspended)
		g.Suspended = newest.Suspended
	}
	// These decide when members are terminated. Newer scaling policies rely on the newer minimum.
	g.Min, g.Max, g.Desired = max(g.Min, newest.Min), max(g.Max, newest.Min), max(g.Desired, newest.Min)
	g.Hooks, g.HealthCheckType = newest.Hooks, newest.HealthCheckType
	g.GracePeriod = max(g.GracePeriod, newest.GracePeriod)
	g.CapacityRebalance = g.CapacityRebalance && newest.CapacityRebalance
	if g.MaxLifetime > 0 && (newest.MaxLifetime == 0 || newest.MaxLifetime > g.MaxLifetime) {
		g.MaxLifetime = newest.MaxLifetime
	}
}

func mergeMember(m, newest *Member) {
	m.Protected = m.Protected || newest.Protected
	switch {
	case newest.State == Standby, newest.State == EnteringStandby:
		m.State, m.Warm, m.Unhealthy, m.Replacement, m.Activity, m.Actions = Standby, false, "", nil, nil, nil
	case newest.State == InService && newest.Group == m.Group:
		// It has survived whatever was under way: a hook's timeout, a failed health check or a replacement.
		newest.Protected = m.Protected
		if m.State != Standby {
			*m = *newest
		}
	}
}

// keepDetached removes the members that have left their groups alive.
func keepDetached(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Members, func(m, newest *Member) error {
		instance := store.ChangeOf(r, ec2.Instances, m.ID)
		ended := instance.Deleted() || instance.Newest != nil && instance.Newest.Ending()
		if ended || newest != nil && newest.Group == m.Group && newest.State != Detaching {
			return nil
		}
		return errors.Join(Members.Delete(ctx, r.Tx, *m), r.DeleteTag(ctx, m.AccountID, m.ID, GroupNameTag))
	})
}

// suspendDeletedGroups keeps a group that returns from launching and terminating instances again.
func suspendDeletedGroups(ctx context.Context, r *store.Restoration) error {
	var names []string
	err := store.EachRestored(ctx, r, Groups, func(g, newest *Group) error {
		if g.Deleting || newest != nil && !newest.Deleting {
			return nil
		}
		suspended := map[Process]time.Time{Launch: r.Now(), Terminate: r.Now()}
		maps.Copy(suspended, g.Suspended)
		g.Suspended, names = suspended, append(names, g.ID)
		return Groups.Put(ctx, r.Tx, *g)
	})
	r.NoteList("These deleted Auto Scaling groups return with Launch and Terminate suspended", names)
	return err
}

// cancelRefreshes ends the instance refreshes that are not known to be still running.
func cancelRefreshes(ctx context.Context, r *store.Restoration) error {
	var names []string
	groups, err := Groups.All(ctx, r)
	for _, g := range groups {
		if g.Refresh == nil || err != nil {
			continue
		}
		c := store.ChangeOf(r, Groups, g.ID)
		ended := c.Deleted() || c.Modified() && (c.Newest.Refresh == nil || c.Newest.Refresh.ID != g.Refresh.ID ||
			c.Newest.Refresh.Status != g.Refresh.Status)
		if ended || r.InDoubt(KindGroup, g.ID) {
			names, err = append(names, g.Refresh.ID+" of "+g.ID), g.cancelRefresh(ctx, r.Tx)
		}
	}
	r.NoteList("These instance refreshes were running at the time of the backup, and are cancelled", names)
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
		if err != nil || a.Next.After(r.Now()) || !r.InDoubt(KindScheduledAction, a.ARN) {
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
