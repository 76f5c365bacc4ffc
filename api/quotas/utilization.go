package quotas

import (
	"cmp"
	"context"
	"sort"
	"time"

	"eucad/api/quotas/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// CurrentReport is the ID of the only utilization report. The store counts as resources change, so
// the report is made when it is read, and need not be started.
const CurrentReport = "current"

func (*server) startQuotaUtilizationReport(
	context.Context, *wire.StartQuotaUtilizationReportInput,
) (*wire.StartQuotaUtilizationReportOutput, error) {
	return &wire.StartQuotaUtilizationReportOutput{ReportId: new(CurrentReport), Status: new("COMPLETED")}, nil
}

func (*server) getQuotaUtilizationReport(
	ctx context.Context, rx store.Rx, in *wire.GetQuotaUtilizationReportInput,
) (*wire.GetQuotaUtilizationReportOutput, error) {
	if *in.ReportId != CurrentReport {
		return nil, cloud.Faultf("NoSuchResourceException",
			"The report '%s' does not exist; see StartQuotaUtilizationReport.", *in.ReportId)
	}
	limits, err1 := rx.Limits(ctx, service.Account(ctx))
	used, err2 := rx.Used(ctx, service.Account(ctx))
	all := utilizations(rx.Quotas(), limits, used)
	page, err3 := pageOf(ctx, all)
	return &wire.GetQuotaUtilizationReportOutput{ReportId: in.ReportId, Status: new("COMPLETED"), Quotas: page,
		GeneratedAt: new(rx.Now().Truncate(time.Second)), TotalCount: new(int64(len(all)))}, cmp.Or(err1, err2, err3)
}

// utilizations returns the quotas that are counted for the whole account, the fullest first.
func utilizations(quotas []cloud.Quota, limits cloud.Limits, used map[string]int64) (all []wire.QuotaUtilizationInfo) {
	for _, q := range quotas {
		if services[q.Service] == "" || !q.Counted() {
			continue
		}
		applied, percent := value(&q, limits.OfQuota(&q)), 100.0 // a quota of 0 is used up
		if applied > 0 {
			percent = 100 * value(&q, used[q.Kind]) / applied
		}
		all = append(all, wire.QuotaUtilizationInfo{ServiceCode: &q.Service, ServiceName: new(services[q.Service]),
			QuotaCode: &q.Code, QuotaName: &q.Name, DefaultValue: new(value(&q, q.Default)), AppliedValue: &applied,
			Adjustable: new(true), Utilization: &percent})
	}
	sort.SliceStable(all, func(i, j int) bool { return *all[i].Utilization > *all[j].Utilization })
	return all
}

// value converts an amount to the unit of Service Quotas.
func value(q *cloud.Quota, n int64) float64 {
	if n == cloud.NoLimit {
		return Unlimited
	}
	return float64(n) / float64(q.Scale())
}
