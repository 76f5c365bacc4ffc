package rds

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// systemUpdate is the only maintenance action: it applies newer packs to a whole database.
const systemUpdate = "system-update"

// optedIn reports whether a database's owner has asked for newer packs in the next window.
func optedIn(d *rds.Database) bool {
	return slices.ContainsFunc(d.Members, func(m rds.Member) bool { return m.Pending.Upgrade })
}

func beginUpgrade(d *rds.Database) {
	d.Upgrade = true
	if d.Cluster != nil {
		begin(&d.Cluster.Status, rds.Upgrading)
	}
	for _, m := range staying(d) {
		begin(&m.Status, rds.Upgrading)
	}
}

func isOutdated(d *rds.Database) bool { return d.Outdated != "" && len(staying(d)) > 0 }

func pendingActions(d *rds.Database, now time.Time) wire.ResourcePendingMaintenanceActions {
	action := wire.PendingMaintenanceAction{Action: new(systemUpdate),
		Description: new("Newer software is available, with version " + d.Outdated + " of the engine.")}
	window := d.Maintenance.Last(now, rds.Week).Add(rds.Week)
	if d.Writer().AutoUpgrade {
		action.AutoAppliedAfterDate, action.CurrentApplyDate = &window, &window
	}
	switch {
	case d.Upgrade:
		action.OptInStatus, action.CurrentApplyDate = new(immediate), &now
	case optedIn(d):
		action.OptInStatus, action.CurrentApplyDate = new("next-maintenance"), &window
	}
	return wire.ResourcePendingMaintenanceActions{ResourceIdentifier: new(d.ARN()),
		PendingMaintenanceActionDetails: []wire.PendingMaintenanceAction{action}}
}

// openMaintained returns the database of an instance's or a cluster's ARN.
func (s *server) openMaintained(ctx context.Context, rx store.Rx, arn string) (*rds.Database, error) {
	r, err := s.referToARN(ctx, arn)
	if err != nil {
		return nil, err
	}
	_, d, err := s.openRow(ctx, rx, r)
	if err == nil && d == nil || cloud.FaultCode(err) == resourceTypes[r.resourceType].notFound {
		return nil, cloud.Faultf("ResourceNotFoundFault", "There is no DB instance or cluster %s.", cloud.Clip(arn))
	}
	return d, err
}

func (s *server) describeMaintenance(
	ctx context.Context, rx store.Rx, in *wire.DescribePendingMaintenanceActionsInput,
) (*wire.DescribePendingMaintenanceActionsOutput, error) {
	var named *rds.Database
	var err error
	if in.ResourceIdentifier != nil {
		named, err = s.openMaintained(ctx, rx, *in.ResourceIdentifier)
	} else {
		err = authorize(ctx, s.refer(ctx, rds.TypeInstance, "*").arn)
	}
	f, filterErr := parseFilters(in.Filters, "db-cluster-id", "db-instance-id")
	if err := cmp.Or(err, filterErr); err != nil {
		return nil, err
	}
	all := store.Select(rds.Databases, service.Account(ctx), "id")
	all.Keep(func(d *rds.Database) bool {
		return isOutdated(d) && cmp.Or(named, d).ID == d.ID &&
			(f["db-cluster-id"] == nil || d.Cluster != nil && f.match("db-cluster-id", d.Cluster.Name, d.ARN())) &&
			slices.ContainsFunc(d.Members, func(m rds.Member) bool {
				return f.match("db-instance-id", m.Name, d.MemberARN(&m))
			})
	})
	page, err := service.PageFrom(ctx, rx, all)
	return &wire.DescribePendingMaintenanceActionsOutput{PendingMaintenanceActions: service.Convert(page,
		func(d *rds.Database) wire.ResourcePendingMaintenanceActions { return pendingActions(d, rx.Now()) })}, err
}

func (s *server) applyMaintenance(
	ctx context.Context, tx store.Tx, in *wire.ApplyPendingMaintenanceActionInput,
) (*wire.ApplyPendingMaintenanceActionOutput, error) {
	d, err := s.openMaintained(ctx, tx.Rx, *in.ResourceIdentifier)
	if err != nil {
		return nil, err
	}
	// It restarts all instances of the database, so the permission on a reader is not enough.
	switch _, err := s.openMaintained(ctx, tx.Rx, d.ARN()); {
	case err != nil:
		return nil, err
	case !isOutdated(d) || *in.ApplyAction != systemUpdate:
		return nil, conflicting("There is no pending %s action for %s.", cloud.Clip(*in.ApplyAction), d.Identifier())
	case *in.OptInType == immediate && d.Stopped:
		return nil, instanceUnavailable(d.Writer())
	case *in.OptInType == immediate:
		beginUpgrade(d)
	}
	for _, m := range staying(d) {
		m.Pending.Upgrade = m == d.Writer() && *in.OptInType == "next-maintenance"
	}
	return &wire.ApplyPendingMaintenanceActionOutput{ResourcePendingMaintenanceActions: new(pendingActions(d, tx.Now()))},
		d.Save(ctx, tx)
}
