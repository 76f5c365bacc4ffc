package backup

import (
	"context"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
	"eucad/store/module/logs"
	"eucad/store/module/sqs"
)

// keepProtections carries over what owners have done since the backup to keep eucad from deleting their instances, logs
// and messages. It returns the resources that it changed. The replaced store may be missing, damaged or older than the
// restored one, so it never lifts a protection.
func keepProtections(ctx context.Context, tx store.Tx, replaced string) (all []string, _ error) {
	for _, keep := range []keeper{
		keepDetached, keepHalted,
		merged(asg.Members, func(m, newer *asg.Member) bool {
			protected, standby := newer.Protected && !m.Protected, newer.State == asg.Standby && m.State != asg.Standby
			if m.Protected = m.Protected || protected; standby {
				m.State, m.Warm, m.Unhealthy, m.Replacement, m.Activity, m.Actions = asg.Standby, false, "", nil, nil, nil
			}
			return protected || standby
		}),
		merged(asg.Groups, func(g, newer *asg.Group) bool {
			if len(newer.Suspended) == 0 {
				return false
			}
			before := len(g.Suspended)
			maps.Copy(newer.Suspended, g.Suspended)
			g.Suspended = newer.Suspended
			return len(g.Suspended) > before
		}),
		merged(logs.Groups, func(g, newer *logs.Group) bool {
			before := g.RetentionDays
			g.RetentionDays = newer.RetentionDays
			return g.ID == newer.ID && before > 0 && (g.RetentionDays == 0 || g.RetentionDays > before)
		}),
		merged(sqs.Queues, func(q, newer *sqs.Queue) bool {
			before := q.Retention
			q.Retention = newer.Retention
			return q.ID == newer.ID && q.Retention > before
		}),
	} {
		ids, err := keep(ctx, tx, replaced)
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// A keeper is keepProtections for one table.
type keeper func(ctx context.Context, tx store.Tx, replaced string) ([]string, error)

// merged returns a keeper for the rows that both stores have. merge reports whether to store the restored one.
func merged[T any](t *store.Table[T], merge func(restored, newer *T) bool) keeper {
	return func(ctx context.Context, tx store.Tx, replaced string) (ids []string, _ error) {
		rows, _ := store.ReadReplacedRows(t, replaced)
		for id, newer := range rows {
			row, ok, err := t.Find(ctx, tx, id)
			if store.Unusable(err) {
				return nil, err
			}
			if ok && merge(&row, &newer) {
				if err := t.Put(ctx, tx, row); err != nil {
					return nil, err
				}
				ids = append(ids, id)
			}
		}
		return ids, nil
	}
}

// keepHalted stops the members that were stopped with their account, or their groups would take them for failed.
func keepHalted(ctx context.Context, tx store.Tx, replaced string) (ids []string, _ error) {
	members, err := asg.Members.All(ctx, tx)
	if len(members) == 0 {
		return nil, err
	}
	newer, _ := store.ReadReplacedRows(ec2.Instances, replaced)
	for _, m := range members {
		if !asg.Halted(new(newer[m.ID])) {
			continue
		}
		i, _, err := ec2.Instances.Find(ctx, tx, m.ID)
		if i.State == cloud.Running && i.Boot <= newer[m.ID].Boot {
			ids, err = append(ids, m.ID), ec2.StopInstance(ctx, tx, &i, false, new(asg.SuspensionReason))
		}
		if err != nil {
			return nil, err
		}
	}
	return ids, err
}

// keepDetached removes the members that have left their groups alive.
func keepDetached(ctx context.Context, tx store.Tx, replaced string) (ids []string, _ error) {
	newer, damage := store.ReadReplacedRows(asg.Members, replaced)
	members, err := asg.Members.All(ctx, tx)
	if damage != nil || len(members) == 0 { // after damage, a missing row proves nothing
		return nil, err
	}
	instances, _ := store.ReadReplacedRows(ec2.Instances, replaced)
	for _, m := range members {
		if i, known := instances[m.ID]; !known || i.Ending() || newer[m.ID].Group == m.Group {
			continue
		}
		if err := asg.Members.Delete(ctx, tx, m); err != nil {
			return nil, err
		}
		if err := tx.DeleteTag(ctx, m.AccountID, m.ID, asg.GroupNameTag); err != nil {
			return nil, err
		}
		ids = append(ids, m.ID)
	}
	return ids, err
}
