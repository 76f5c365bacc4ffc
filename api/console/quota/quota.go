// Package quota has the console's page for an account's quotas.
package quota

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Register adds the page. It reads from the admin API, because Service Quotas has only the quotas that AWS lists there.
func Register(o page.Router, adminAPI http.Handler) {
	client := admin.NewLocalClient(adminAPI)
	o.Page("/quotas", func(r *page.Request) (*ui.Page, error) { return show(r, client) })
}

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
	case q.limit == 0:
		return ui.Meter(1, 1, "None allowed")
	}
	return ui.Meter(float64(q.used), float64(q.limit), fmt.Sprintf("%d of %d", q.used, q.limit))
}

func show(r *page.Request, client *admin.Client) (*ui.Page, error) {
	if _, err := r.Authorize("servicequotas:ListServiceQuotas"); err != nil {
		return nil, err
	}
	var limits []admin.Limit
	err := client.Call(r.Context(), http.MethodGet, "/accounts/"+r.Session.Identity.Account+"/limits", &limits)
	if err != nil {
		return nil, fmt.Errorf("read the account's limits: %w", err)
	}
	p := &ui.Page{Title: "Quotas",
		Intro: "To get a quota raised, tell the cloud's operator its short name, such as vcpus, and the new limit."}
	_, useErr := r.Authorize(UsagePermission)
	_, iamErr := r.Authorize("iam:GetAccountSummary")
	for _, err := range []error{useErr, iamErr} {
		if err != nil {
			p.Body = append(p.Body, ui.Failed(err))
		}
	}
	t := ui.Table{Label: "Quotas", Columns: []string{"Quota", "Service", "In use", "Limit"}}
	for _, l := range limits {
		q := row{label(l.Unit, l.Per), l.Kind, serviceOf(l), *cmp.Or(l.Limit, new(int64(unlimited))),
			query.Val(l.Used), l.Used != nil && useErr == nil}
		if q.service != "IAM" || iamErr == nil {
			t.Add(q.kind, q.cells()...)
		}
	}
	p.Body = append(p.Body, r.List(t, "Service"), ui.Code{Label: "The operator raises a quota with",
		Text: "eucad account limit " + r.Session.Viewer.AccountName + " vcpus=64"})
	return p, nil
}

func serviceOf(l admin.Limit) string {
	switch {
	case strings.HasPrefix(l.Kind, "iam-"):
		return "IAM"
	case strings.HasPrefix(l.Kind, "lambda-"):
		return "Compute"
	case strings.HasPrefix(l.Kind, "rds-"):
		return "Databases"
	case l.Kind == cloud.QuotaObjects, l.Kind == cloud.QuotaSnapshotGiB:
		return "Storage"
	}
	return cmp.Or(serviceNames[l.Service], "Other")
}

var serviceNames = map[string]string{"ec2": "Compute", "ebs": "Storage", "s3": "Storage", "vpc": "Network",
	"elasticloadbalancing": "Network", "acm": "Network", "route53": "Network"}

// label names a quota as the operator's command does, because AWS's names are long and use other units.
func label(unit, per string) string {
	text := unit
	if per != "account" {
		text += " per " + per
	}
	if !strings.HasPrefix(text, "vCPU") && text[0] >= 'a' {
		text = string(text[0]-'a'+'A') + text[1:]
	}
	return text
}
