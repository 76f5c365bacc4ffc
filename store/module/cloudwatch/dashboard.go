package cloudwatch

import (
	"time"

	"eucad/store"
	"eucad/store/cloud/usage"
)

// A Dashboard is a page of widgets.
type Dashboard struct {
	ARN       string
	AccountID string
	Name      string
	Body      string // JSON
	Modified  time.Time
	Tags      map[string]string `json:",omitempty"`
}

// Dashboards holds the dashboards by ARN.
var Dashboards = store.BuildTable(
	store.Noun{Kind: "cloudwatch_dashboard", Uses: []store.Use{{Kind: "'" + QuotaDashboards + "'", N: "1"}}},
	func(d *Dashboard) (id, account string) { return d.ARN, d.AccountID },
).MeteredWithTags(
	func(*Dashboard) usage.Event { return usage.Event{Kind: usage.Kind{What: usage.Dashboard}, N: 1} },
	func(d *Dashboard) map[string]string { return d.Tags },
).Table()
