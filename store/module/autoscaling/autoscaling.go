// Package autoscaling holds the types and tables of EC2 Auto Scaling.
//
// A Group records what its owner wants, and a Member where one instance is in its lifecycle. Every wait is a deadline
// in one of these rows, so a new front end continues where the last one stopped.
package autoscaling

import (
	"context"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// The kinds of rows in the change feed.
const (
	KindGroup         store.Kind = "autoscaling_group"
	KindConfiguration store.Kind = "autoscaling_configuration"
	KindMember        store.Kind = "autoscaling_member"
	KindActivity      store.Kind = "autoscaling_activity"
	KindRefresh       store.Kind = "autoscaling_refresh"
)

// The kinds of quotas.
const (
	QuotaGroups         = "auto-scaling-groups"
	QuotaConfigurations = "launch-configurations"
)

// Module is Auto Scaling's part of the store.
var Module = store.Module{
	Name:   "autoscaling",
	Tables: []store.AnyTable{Groups, Configurations, Members, Activities, Refreshes, Policies, ScheduledActions},
	Quotas: []cloud.Quota{
		{Kind: QuotaGroups, Service: "autoscaling", Code: "L-CDE20ADC", Name: "Auto Scaling groups per region",
			Default: 500, Unit: "Auto Scaling groups", Per: "account", Fault: "LimitExceeded"},
		{Kind: QuotaConfigurations, Service: "autoscaling", Code: "L-6B80B8FA", Name: "Launch configurations per region",
			Default: 200, Unit: "launch configurations", Per: "account", Fault: "LimitExceeded"},
	},
	Invariants:  []func(context.Context, store.Rx) ([]string, error){checkGroups},
	Migrations:  migrations,
	Bookkeeping: []store.Kind{KindActivity, KindRefresh},
	Restored:    restoreRules,
	Revival:     revival,
	Suspended:   restartDeadlines,
	ARN: func(_, _, id string) string {
		if !strings.HasPrefix(id, "arn:") {
			return ""
		}
		return id
	},
}

func checkGroups(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT id || ' belongs to the missing Auto Scaling group ' || group_id
		FROM (SELECT id, group_id FROM autoscaling_member UNION ALL SELECT id, group_id FROM autoscaling_refresh
			UNION ALL SELECT id, group_id FROM autoscaling_policy
			UNION ALL SELECT id, group_id FROM autoscaling_scheduled_action) part
		WHERE group_id NOT IN (SELECT id FROM autoscaling_group) ORDER BY 1`)
}
