package usage

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Use is what resources of an account that are alike have used in one hour.
type Use struct {
	Hour    time.Time
	Account string
	Kind
	Tags   url.Values
	Amount float64 // in the Unit of What
	Charge float64 // at the Spot price, if the Kind is Quoted
}

// Unit returns that of reports.
func Unit(what string) string { return units[what].name }

// Each calls f with each Use of a day whose hour begins at from or later, and before to.
func (h *Sheet) Each(day Day, from, to time.Time, f func(Use)) {
	for _, l := range h.Lines {
		u := Use{Account: day.Account, Kind: l.Kind, Tags: l.Tags.Values()}
		tell := func(what string, n float64) {
			u.What, u.Amount = what, n/float64(units[what].per)
			f(u)
		}
		for hour, n := range l.Hours {
			u.Hour = day.Hour(int64(hour))
			if n == 0 || u.Hour.Before(from) || !u.Hour.Before(to) {
				continue
			}
			u.Charge = l.Charges[int64(hour)]
			if tell(l.What, n); l.What == Instance && l.State == Running {
				u.Charge = 0 // the Spot price includes vCPUs and memory
				tell(VCPU, n*float64(l.CPUs))
				tell(Memory, n*float64(l.MemoryMiB))
				if l.Devices > 0 {
					tell(Device, n*float64(l.Devices))
				}
			} else if l.What == BorrowedNode {
				tell(BorrowedCPU, n*float64(l.CPUs))
			}
		}
	}
}

// A Report sums uses up. What they are of, and in which state, is always told apart.
type Report struct {
	By       []string `json:"by"`
	Currency string   `json:"currency,omitempty"` // "": there are no prices
	Rows     []*Row   `json:"rows"`
	Warnings []string `json:"warnings,omitempty"` // about the price list

	prices  *Prices
	columns []func(Use) string
	index   map[string]*Row
}

// A Row is a sum of a Report.
type Row struct {
	Keys   []string `json:"keys"` // one for each of the report's By
	What   string   `json:"what"`
	State  string   `json:"state,omitempty"`
	Amount float64  `json:"amount"`
	Unit   string   `json:"unit"`
	Unsure float64  `json:"unsure"` // of Amount; see Kind
	Cost   float64  `json:"cost"`
}

// columns are what a report can go by, beside a tag of one key.
var columns = map[string]func(Use) string{
	"account": func(u Use) string { return u.Account },
	"type":    func(u Use) string { return u.Type },
	"zone":    func(u Use) string { return u.Zone },
	"market":  func(u Use) string { return u.MarketName() },
	"hour":    func(u Use) string { return u.Hour.Format("2006-01-02T15") },
	"day":     func(u Use) string { return u.Hour.Format(time.DateOnly) },
	"month":   func(u Use) string { return u.Hour.Format("2006-01") },
	"tag": func(u Use) string { // all of them together, so that nothing counts twice
		var all []string
		for _, key := range slices.Sorted(maps.Keys(u.Tags)) {
			all = append(all, key+"="+u.Tags.Get(key))
		}
		return strings.Join(all, ",")
	},
}

// NewReport returns an empty report by these columns.
func NewReport(by []string, p *Prices) (*Report, error) {
	r := &Report{By: by, Currency: p.Currency, Rows: []*Row{}, prices: p, index: map[string]*Row{}}
	for _, name := range by {
		column := columns[name]
		if key, ok := strings.CutPrefix(name, "tag:"); ok {
			column = func(u Use) string { return u.Tags.Get(key) }
		}
		if column == nil {
			return nil, fmt.Errorf("usage can be grouped by %s or tag:KEY, not by %q",
				strings.Join(slices.Sorted(maps.Keys(columns)), ", "), name)
		}
		r.columns = append(r.columns, column)
	}
	return r, nil
}

// Add adds a use to its row.
func (r *Report) Add(u Use) {
	keys := make([]string, 0, len(r.columns)+2)
	for _, column := range r.columns {
		keys = append(keys, column(u))
	}
	id := strings.Join(append(keys, u.What, u.State), "\x00")
	row := r.index[id]
	if row == nil {
		row = &Row{Keys: keys, What: u.What, State: u.State, Unit: Unit(u.What)}
		r.index[id], r.Rows = row, append(r.Rows, row)
	}
	row.Amount += u.Amount
	row.Cost += r.prices.Cost(u)
	if u.Unsure {
		row.Unsure += u.Amount
	}
}

// Sort puts the rows in order.
func (r *Report) Sort() {
	slices.SortFunc(r.Rows, func(a, b *Row) int {
		return cmp.Or(slices.Compare(a.Keys, b.Keys), cmp.Compare(a.What, b.What), cmp.Compare(a.State, b.State))
	})
}
