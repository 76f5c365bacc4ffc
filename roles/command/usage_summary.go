package command

import (
	"slices"

	"eucad/api/admin"
	"eucad/store/cloud/usage"
)

// summaryColumns each add up some rows of a report, which have the same unit.
var summaryColumns = []struct {
	heading, state string // "" is any state
	what           []string
}{
	{"instance-hours", usage.Running, []string{usage.Instance}},
	{"vcpu-hours", "", []string{usage.VCPU}},
	{"memory GiB-hours", "", []string{usage.Memory}},
	{"storage GiB-hours", "", []string{usage.Volume, usage.Snapshot, usage.S3Storage, usage.LogStorage}},
	{"traffic GiB", "", []string{usage.Traffic, usage.S3Traffic}},
}

// summaryRows returns a heading, and one row for each account of a report by account. The cost is that of all of the
// account's usage, also of what has no column.
func summaryRows(r admin.UsageReport) [][]string {
	heading := []string{"account"}
	for _, column := range summaryColumns {
		heading = append(heading, column.heading)
	}
	if r.Currency != "" {
		heading = append(heading, "cost "+r.Currency)
	}
	var accounts []string
	sums := map[string][]float64{}
	for _, row := range r.Rows {
		account := row.Keys[0]
		if account == "" { // borrowed nodes
			continue
		}
		if sums[account] == nil {
			accounts, sums[account] = append(accounts, account), make([]float64, len(summaryColumns)+1)
		}
		for n, column := range summaryColumns {
			if slices.Contains(column.what, row.What) && (column.state == "" || column.state == row.State) {
				sums[account][n] += row.Amount
			}
		}
		sums[account][len(summaryColumns)] += row.Cost
	}
	rows := [][]string{heading}
	for _, account := range accounts {
		row := []string{account}
		if name := r.DeletedAccounts[account]; name != "" {
			row[0] += " (was " + name + ")"
		}
		for _, sum := range sums[account][:len(heading)-1] {
			row = append(row, decimal(sum, 4))
		}
		rows = append(rows, row)
	}
	return rows
}
