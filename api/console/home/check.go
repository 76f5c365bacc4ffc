package home

import (
	"cmp"
	"strings"
	"time"

	cloudformation "eucad/api/cloudformation/wire"
	cloudwatch "eucad/api/cloudwatch/wire"
	"eucad/api/console/alarm"
	"eucad/api/console/cache"
	"eucad/api/console/certificate"
	"eucad/api/console/page"
	"eucad/api/console/quota"
	"eucad/api/console/stack"
	"eucad/api/console/ui"
	"eucad/api/query"
)

// enough is the page size that shows whether there are more than maxShown.
const enough int64 = maxShown + 1

func (s Sources) balancers(r *page.Request) (found findings, err error) {
	ailing, unexamined, err := s.Balancers.NeedAttention(r)
	for _, lb := range ailing {
		found.add(lb.Link, ui.Badge(lb.Health.Text, lb.Health.Tone), lb.Health.Note)
	}
	found.unexamined = unexamined
	return found, err
}

// alarms leaves out those with which target tracking scales in, because they are in ALARM whenever a group is idle.
func alarms(r *page.Request) (findings, error) {
	in := &cloudwatch.DescribeAlarmsInput{StateValue: new("ALARM"), MaxRecords: new(int64(100)),
		AlarmTypes: []string{"MetricAlarm", "CompositeAlarm"}}
	problems, _, err := r.First(int(enough), in, func(out *cloudwatch.DescribeAlarmsOutput) []problem {
		var found findings
		add := func(name, reason *string) {
			if !strings.HasPrefix(*name, "TargetTracking-") || !strings.Contains(*name, "-AlarmLow-") {
				found.add(alarm.Link(*name), ui.Badge("In alarm", ui.Bad), query.Val(reason))
			}
		}
		for _, a := range out.CompositeAlarms {
			add(a.AlarmName, a.StateReason)
		}
		for _, a := range out.MetricAlarms {
			add(a.AlarmName, a.StateReason)
		}
		return found.problems
	})
	return findings{problems: problems}, err
}

const (
	rolledBack = "UPDATE_ROLLBACK_COMPLETE"

	// rolledBackTime is how long a rollback of an update is shown. The stack works, and keeps that status until its
	// next update.
	rolledBackTime = 3 * 24 * time.Hour
)

var failedStatuses = []string{"CREATE_FAILED", "DELETE_FAILED", "UPDATE_FAILED", "ROLLBACK_IN_PROGRESS",
	"ROLLBACK_FAILED", "ROLLBACK_COMPLETE", "UPDATE_ROLLBACK_IN_PROGRESS", "UPDATE_ROLLBACK_FAILED",
	"UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS", rolledBack}

func stacks(r *page.Request) (findings, error) {
	in := &cloudformation.ListStacksInput{StackStatusFilter: failedStatuses}
	problems, _, err := r.First(int(enough), in, func(out *cloudformation.ListStacksOutput) []problem {
		var found findings
		for _, s := range out.StackSummaries {
			status, tone := *s.StackStatus, ui.Bad
			if status == rolledBack {
				if tone = ui.Warning; r.Now().Sub(query.Val(s.LastUpdatedTime)) > rolledBackTime {
					continue
				}
			}
			found.add(stack.Link(*s.StackId), ui.Badge(status, tone),
				cmp.Or(query.Val(s.StackStatusReason), "An operation failed. The stack's page shows the first error."))
		}
		return found.problems
	})
	return findings{problems: problems}, err
}

// expiryWarning is shorter than the time at which ACM renews, so a requested certificate is shown only if that failed.
const expiryWarning = 30 * 24 * time.Hour

func certificates(r *page.Request) (findings, error) {
	return page.Cached(r, "expiring certificates", cache.Tables("acm_certificate"),
		func() (findings, error) { return expiring(r) })
}

func expiring(r *page.Request) (found findings, _ error) {
	all, err := certificate.List(r)
	ui.SortFunc(all, func(a, b certificate.Summary) int { return cmp.Compare(a.NotAfter, b.NotAfter) })
	for _, c := range all {
		fix := "It has not been renewed. Its page says why."
		if c.Type == "IMPORTED" {
			fix = "Import a new one in its place."
		}
		end := time.Unix(int64(c.NotAfter), 0)
		r.ValidUntil(end.Add(-expiryWarning))
		switch {
		case c.Status == "EXPIRED":
			found.add(c.Link(), ui.Badge("expired", ui.Bad), "It expired on "+ui.Time(end).Text+". "+fix)
		case c.Status == "ISSUED" && end.Sub(r.Now()) < expiryWarning:
			found.add(c.Link(), ui.Badge("expires soon", ui.Warning), "It expires on "+ui.Time(end).Text+". "+fix)
		}
	}
	return found, err
}

// nearlyUsed returns the quotas whose meters warn.
func nearlyUsed(uses []quota.Use) (found findings) {
	for _, u := range uses {
		if tone := u.Amount.Tone; tone == ui.Warning || tone == ui.Bad {
			found.add(u.Link, ui.Badge(u.Amount.Text, tone),
				"Release what you do not need, or ask the operator to raise the quota "+u.Kind+".")
		}
	}
	return found
}
