package quota

import (
	"cmp"
	"math"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/quotas"
	"eucad/api/quotas/wire"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/elb"
	"eucad/store/module/route53"
)

// UsagePermission is the IAM action that Usage needs.
const UsagePermission = "servicequotas:GetQuotaUtilizationReport"

// A Use is how much of a quota the account has taken.
type Use struct {
	Link   ui.Value // to the quota's row
	Kind   string   // the name by which the operator raises it
	Amount ui.Value // a ui.Meter, unless there is no limit
}

// Usage returns the vCPUs, and then the other quotas that are in use, the fullest first. The store keeps the counts,
// so its cost does not depend on them.
func Usage(r *page.Request) (all []Use, _ error) {
	rows, err := utilization(r)
	for _, q := range rows {
		if q.used == 0 && q.kind != cloud.QuotaVCPUs {
			continue
		}
		u := Use{ui.Link(q.label, page.URL("/quotas", "q", q.kind)), q.kind, q.use()}
		if q.limit >= unlimited {
			u.Amount.Note = "No limit"
		}
		all = append(all, u)
	}
	if len(all) > 0 { // the vCPUs are the first of cloud.Quotas
		ui.SortFunc(all[1:], func(a, b Use) int { return cmp.Compare(b.Amount.Order, a.Amount.Order) })
	}
	return all, err
}

// utilization returns the quotas whose use Service Quotas reports.
func utilization(r *page.Request) (rows []row, _ error) {
	all, err := r.All(&wire.GetQuotaUtilizationReportInput{ReportId: new(quotas.CurrentReport)},
		func(out *wire.GetQuotaUtilizationReportOutput) []wire.QuotaUtilizationInfo { return out.Quotas })
	for _, q := range slices.Concat(cloud.Quotas(), elb.Module.Quotas, acm.Module.Quotas, route53.Module.Quotas) {
		at := slices.IndexFunc(all, func(u wire.QuotaUtilizationInfo) bool { return *u.QuotaCode == q.Code })
		if at < 0 {
			continue
		}
		limit, percent := *all[at].AppliedValue, *all[at].Utilization
		scale := func(v float64) int64 { return int64(math.Round(v * float64(q.Scale()))) }
		next := row{label: label(q.Unit, q.Per), kind: q.Kind, limit: scale(limit),
			used: scale(percent / 100 * limit), counted: true}
		if limit == quotas.Unlimited {
			next.limit = unlimited
		}
		rows = append(rows, next)
	}
	return rows, err
}
