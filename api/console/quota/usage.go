package quota

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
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
	used, err := utilization(r)
	limits := map[string]float64{}
	for code, e := range used {
		limits[code] = e.AppliedValue
	}
	for _, q := range rowsOf(limits, used) {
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
