// Package quota has the console's page for an account's quotas.
package quota

import (
	"fmt"
	"math"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/quotas"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/elb"
	"eucad/store/module/route53"
)

// Register adds the page.
func Register(o page.Router) { o.Page("/quotas", show) }

const unlimited = math.MaxInt32

// A row is a quota in the unit in which the operator sets it.
type row struct {
	label, kind, service string
	limit, used          int64
	counted              bool // used is known
}

func (q row) cells() []ui.Value {
	limit := ui.Number(q.limit)
	if q.limit >= unlimited {
		limit.Text = "Unlimited"
	}
	return []ui.Value{{Text: q.label, Note: q.kind}, ui.Text(q.service), q.use(), limit}
}

func (q row) use() ui.Value {
	switch {
	case !q.counted:
		return ui.Value{Order: -1}
	case q.limit >= unlimited:
		return ui.Textf("%d", q.used)
	case q.limit == 0: // the API tells the use as a share of the limit
		return ui.Meter(1, 1, "None allowed")
	}
	return ui.Meter(float64(q.used), float64(q.limit), fmt.Sprintf("%d of %d", q.used, q.limit))
}

func show(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Quotas",
		Intro: "To get a quota raised, tell the cloud's operator its short name, such as vcpus, and the new limit."}
	used, useErr := utilization(r)
	rows, limitErr := serviceQuotas(r, used)
	more, iamErr := iamQuotas(r)
	for _, err := range []error{limitErr, useErr, iamErr} {
		if err != nil {
			p.Body = append(p.Body, ui.Failed(err))
		}
	}
	t := ui.Table{Label: "Quotas", Columns: []string{"Quota", "Service", "In use", "Limit"}}
	for _, q := range append(rows, more...) {
		t.Add(q.kind, q.cells()...)
	}
	if t.Rows != nil {
		p.Body = append(p.Body, r.List(t, "Service"), ui.Code{Label: "The operator raises a quota with",
			Text: "eucad account limit " + r.Session.Viewer.AccountName + " vcpus=64"})
	}
	return p, nil
}

// An entry is an item of ListServiceQuotas or of GetQuotaUtilizationReport.
type entry struct {
	QuotaCode                        string
	Value, AppliedValue, Utilization float64
}

// list returns the entries of all pages of an action's answer.
func list(r *page.Request, action string, in map[string]string) (all []entry, err error) {
	for {
		var out struct {
			Quotas    []entry
			NextToken string
		}
		if err := r.JSON("servicequotas:"+action, in, &out); err != nil {
			return nil, err
		}
		if all = append(all, out.Quotas...); out.NextToken == "" {
			return all, nil
		}
		in["NextToken"] = out.NextToken
	}
}

// utilization returns the quotas whose use is counted, by their codes.
func utilization(r *page.Request) (map[string]entry, error) {
	all, err := list(r, "GetQuotaUtilizationReport", map[string]string{"ReportId": quotas.CurrentReport})
	used := map[string]entry{}
	for _, e := range all {
		used[e.QuotaCode] = e
	}
	return used, err
}

var serviceNames = map[string]string{"ec2": "Compute", "ebs": "Storage", "s3": "Storage", "vpc": "Network",
	"elasticloadbalancing": "Network", "acm": "Network", "route53": "Network"}

// serviceQuotas returns all quotas that Service Quotas has.
func serviceQuotas(r *page.Request, used map[string]entry) ([]row, error) {
	limits := map[string]float64{}
	for service := range serviceNames {
		all, err := list(r, "ListServiceQuotas", map[string]string{"ServiceCode": service})
		if err != nil {
			return nil, err
		}
		for _, e := range all {
			limits[e.QuotaCode] = e.Value
		}
	}
	return rowsOf(limits, used), nil
}

// rowsOf labels the quotas as the operator's command does, because AWS's names are long and use other units.
func rowsOf(limits map[string]float64, used map[string]entry) (rows []row) {
	for _, q := range slices.Concat(cloud.Quotas(), elb.Module.Quotas, acm.Module.Quotas, route53.Module.Quotas) {
		limit, ok := limits[q.Code]
		if !ok {
			continue
		}
		scale := func(v float64) int64 { return int64(math.Round(v * float64(q.Scale()))) }
		e, counted := used[q.Code]
		next := row{label(&q), q.Kind, serviceNames[q.Service], scale(limit), scale(e.Utilization / 100 * e.AppliedValue),
			counted}
		if limit == quotas.Unlimited {
			next.limit = unlimited
		}
		rows = append(rows, next)
	}
	return rows
}

func label(q *cloud.Quota) string {
	text := q.Unit
	if q.Per != "account" {
		text += " per " + q.Per
	}
	if q.Kind != cloud.QuotaVCPUs && text[0] >= 'a' {
		text = string(text[0]-'a'+'A') + text[1:]
	}
	return text
}

// iamEntries are the entries of GetAccountSummary that an operator can raise.
var iamEntries = []struct{ label, kind, used, limit string }{
	{"Users", "iam-users", "Users", "UsersQuota"},
	{"Groups", "iam-groups", "Groups", "GroupsQuota"},
	{"Roles", "iam-roles", "Roles", "RolesQuota"},
	{"Instance profiles", "iam-instance-profiles", "InstanceProfiles", "InstanceProfilesQuota"},
	{"Policies", "iam-policies", "Policies", "PoliciesQuota"},
	{"Server certificates", "iam-server-certificates", "ServerCertificates", "ServerCertificatesQuota"},
	{"Policies per user", "iam-policies-per-user", "", "AttachedPoliciesPerUserQuota"},
	{"Policies per group", "iam-policies-per-group", "", "AttachedPoliciesPerGroupQuota"},
	{"Policies per role", "iam-policies-per-role", "", "AttachedPoliciesPerRoleQuota"},
}

func iamQuotas(r *page.Request) (rows []row, err error) {
	out, err := page.Call[wire.GetAccountSummaryOutput](r, "iam:GetAccountSummary", nil)
	if err != nil {
		return nil, err
	}
	for _, e := range iamEntries {
		rows = append(rows, row{e.label, e.kind, "IAM", out.SummaryMap[e.limit], out.SummaryMap[e.used], e.used != ""})
	}
	return rows, nil
}
