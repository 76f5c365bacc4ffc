package quotas

import (
	"context"
	"slices"
	"sort"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// CurrentReport is the ID of the only utilization report. The store counts as resources change, so
// the report is made when it is read, and need not be started.
const CurrentReport = "current"

const maxReportPage = 1000 // as AWS

type (
	reportState struct{ ReportId, Status string }

	reportRequest struct {
		ReportId, NextToken string
		MaxResults          int
	}

	report struct {
		reportState
		GeneratedAt int64 // in Unix seconds
		TotalCount  int
		Quotas      []utilization
		NextToken   string `json:",omitempty"`
	}

	utilization struct {
		ServiceCode, ServiceName, QuotaCode, QuotaName string
		Utilization                                    float64 // in percent of AppliedValue
		DefaultValue, AppliedValue                     float64
		Adjustable                                     bool
	}
)

var completed = reportState{CurrentReport, "COMPLETED"}

func (server) startQuotaUtilizationReport(context.Context, *struct{}) (*reportState, error) {
	return new(completed), nil
}

func (s server) getQuotaUtilizationReport(ctx context.Context, in *reportRequest) (*report, error) {
	if in.ReportId != CurrentReport {
		return nil, cloud.Faultf("NoSuchResourceException",
			"The report '%s' does not exist; see StartQuotaUtilizationReport.", cloud.Clip(in.ReportId))
	}
	if in.MaxResults < 0 || in.MaxResults > maxReportPage {
		return nil, cloud.Faultf("IllegalArgumentException", "MaxResults must be from 1 to %d, not %d.",
			maxReportPage, in.MaxResults)
	}
	all, err := s.utilizations(ctx)
	if err != nil {
		return nil, err
	}
	page, next, err := pageOf(all, &list{NextToken: in.NextToken, MaxResults: min(in.MaxResults, maxPage)},
		func(u *utilization) string { return u.QuotaCode })
	return &report{completed, s.db.Now().Unix(), len(all), page, next}, err
}

// utilizations returns the quotas that are counted for the whole account, the fullest first.
func (s server) utilizations(ctx context.Context) (all []utilization, err error) {
	var limits cloud.Limits
	var used map[string]int64
	err = s.db.Read(ctx, func(rx store.Rx) (err error) {
		account := query.FromContext(ctx).Account
		if limits, err = rx.Limits(ctx, account); err == nil {
			used, err = rx.Used(ctx, account)
		}
		return err
	})
	for _, q := range cloud.Quotas() {
		at := slices.IndexFunc(services, func(v quotaService) bool { return v.ServiceCode == q.Service })
		if at < 0 || !q.Counted() {
			continue
		}
		u := utilization{ServiceCode: q.Service, ServiceName: services[at].ServiceName, QuotaCode: q.Code,
			QuotaName: q.Name, DefaultValue: value(&q, q.Default), AppliedValue: value(&q, limits.Of(q.Kind)),
			Adjustable: true, Utilization: 100} // a quota of 0 is used up
		if u.AppliedValue > 0 {
			u.Utilization = 100 * value(&q, used[q.Kind]) / u.AppliedValue
		}
		all = append(all, u)
	}
	sort.SliceStable(all, func(i, j int) bool { return all[i].Utilization > all[j].Utilization })
	return all, err
}

// value converts an amount to the unit of Service Quotas.
func value(q *cloud.Quota, n int64) float64 {
	if n == cloud.NoLimit {
		return Unlimited
	}
	return float64(n) / float64(q.Scale())
}
