// Package cost serves GetCostAndUsage of AWS Cost Explorer: what the caller's account has used, and
// what the site asks for it.
package cost

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/cost/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// New returns Cost Explorer. Its loops record the usage that it reports.
func New(d service.Deps, prices *usage.PriceFile, loops ...service.Loop) service.Service {
	s := &server{db: d.DB, region: d.Site.Region, prices: prices, turn: make(chan struct{}, 1)}
	actions := service.Table[*server]{"GetCostAndUsage": service.Handle((*server).getCostAndUsage)}
	return service.Service{Model: wire.Model, Title: "Cost Explorer", Actions: service.Bind(s, actions),
		Loops: loops, Permissions: authz.Declarations{"GetCostAndUsage": authz.OnAny("ce:GetCostAndUsage")}}
}

type server struct {
	db     *store.DB
	region string
	prices *usage.PriceFile
	turn   chan struct{} // one sum at a time: it takes a reader of the store, and memory
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

const (
	periodsMost = 1000
	sumsMost    = 100_000 // in one answer, which has no pages
	keysMost    = 2       // to group by, as at AWS
)

// A period is a result while it is summed up.
type period struct {
	from, to time.Time
	sums     map[[keysMost]string]*sum
	unsure   bool
}

// A sum of amounts that have different units has none.
type sum struct {
	amount, cost float64
	unit         string
}

const noUnit = "N/A"

func (s *server) getCostAndUsage(
	ctx context.Context, in *wire.GetCostAndUsageInput,
) (*wire.GetCostAndUsageOutput, error) {
	primary := "arn:aws:billing::" + service.Account(ctx) + ":billingview/primary"
	if cmp.Or(query.Val(in.BillingViewArn), primary) != primary {
		return nil, cloud.Faultf("ResourceNotFoundException", "The account's only billing view is %s.", primary)
	}
	periods, form, err := periodsOf(in)
	keys, kerr := s.keys(in.GroupBy)
	wanted, ferr := s.filter(in.Filter, new(int))
	if err := cmp.Or(err, kerr, ferr, check(in)); err != nil {
		return nil, err
	}
	prices, err := s.prices.Load()
	if err != nil {
		return nil, err
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, cloud.Faultf("LimitExceededException", "Too many concurrent usage requests. Try again.")
	}
	sums := 0
	add := func(u usage.Use, cost float64) {
		if sums <= sumsMost && wanted(u) {
			p := &periods[sort.Search(len(periods), func(n int) bool { return u.Hour.Before(periods[n].to) })]
			sums += p.add(keys(u), u, cost)
		}
	}
	err = s.db.Usage(ctx, query.FromContext(ctx).Account, periods[0].from, periods[len(periods)-1].to, func(u usage.Use) {
		// AWS has no such lines, and sums of hours would count an instance several times.
		beside := u.What == usage.VCPU || u.What == usage.Memory || u.What == usage.Device ||
			u.What == usage.Instance && u.State != usage.Running
		cost := prices.Cost(u)
		if beside && cost == 0 {
			return
		}
		if u.What == usage.Reservation && u.Market == usage.CapacityReservation && u.State == usage.Idle {
			reserved := u // AWS lists all reserved hours, and the unused ones a second time
			reserved.State = usage.InUse
			add(reserved, 0)
		}
		add(u, cost)
	})
	if sums > sumsMost {
		return nil, invalid("The response would have more than %d groups; use a shorter TimePeriod.", sumsMost)
	}
	out := &wire.GetCostAndUsageOutput{GroupDefinitions: in.GroupBy,
		DimensionValueAttributes: []wire.DimensionValuesWithAttributes{}}
	for _, p := range periods {
		r := p.result(in, cmp.Or(prices.Currency, "USD"))
		r.TimePeriod = &wire.DateInterval{Start: new(p.from.Format(form)), End: new(p.to.Format(form))}
		r.Estimated = new(p.unsure || p.to.After(s.db.Now()))
		out.ResultsByTime = append(out.ResultsByTime, r)
	}
	return out, err
}

// add adds a use to its sum, and returns 1 if that is a new one.
func (p *period) add(keys [keysMost]string, u usage.Use, cost float64) (fresh int) {
	amount, unit := quantity(u)
	s := p.sums[keys]
	if s == nil {
		s, fresh = &sum{unit: unit}, 1
		p.sums[keys] = s
	}
	if s.unit != unit {
		s.unit = noUnit
	}
	s.amount += amount
	s.cost += cost
	p.unsure = p.unsure || u.Unsure
	return fresh
}

func (p *period) result(in *wire.GetCostAndUsageInput, currency string) wire.ResultByTime {
	values := func(s *sum) map[string]wire.MetricValue {
		all := map[string]wire.MetricValue{}
		for _, name := range in.Metrics {
			n, unit := s.cost, currency
			if name == "UsageQuantity" {
				n, unit = s.amount, s.unit
			}
			all[name] = wire.MetricValue{Amount: new(strconv.FormatFloat(math.Round(n*1e10)/1e10, 'f', -1, 64)), Unit: &unit}
		}
		return all
	}
	r := wire.ResultByTime{Total: map[string]wire.MetricValue{}, Groups: []wire.Group{}}
	if len(in.GroupBy) == 0 || len(p.sums) == 0 {
		r.Total = values(cmp.Or(p.sums[[keysMost]string{}], &sum{unit: noUnit}))
		return r
	}
	for keys, s := range p.sums {
		r.Groups = append(r.Groups, wire.Group{Keys: keys[:len(in.GroupBy)], Metrics: values(s)})
	}
	slices.SortFunc(r.Groups, func(a, b wire.Group) int { return slices.Compare(a.Keys, b.Keys) })
	return r
}

// metrics are those that there are. Without discounts and upfront fees, all costs are the same.
var metrics = []string{"AmortizedCost", "BlendedCost", "NetAmortizedCost", "NetUnblendedCost", "UnblendedCost",
	"UsageQuantity"}

// check checks what is left of a request, and spells its metrics as answers do: AWS takes UNBLENDED_COST, too.
func check(in *wire.GetCostAndUsageInput) error {
	if query.Val(in.NextPageToken) != "" {
		return cloud.Faultf("InvalidNextTokenException", "The NextPageToken is invalid.")
	}
	if len(in.Metrics) == 0 || len(in.Metrics) > len(metrics) {
		return invalid("Metrics must contain one or more of %s.", strings.Join(metrics, ", "))
	}
	for n, name := range in.Metrics {
		name = strings.ReplaceAll(name, "_", "")
		at := slices.IndexFunc(metrics, func(m string) bool { return strings.EqualFold(m, name) })
		if at < 0 {
			return invalid("The metric %s is invalid. Valid values: %s.", cloud.Clip(name), strings.Join(metrics, ", "))
		}
		in.Metrics[n] = metrics[at]
	}
	return nil
}

// periodsOf returns those that are asked for, and the form of their times.
func periodsOf(in *wire.GetCostAndUsageInput) (all []period, form string, err error) {
	var next func(time.Time) time.Time
	switch form = time.DateOnly; *in.Granularity {
	case "HOURLY":
		form, next = "2006-01-02T15:04:05Z", func(t time.Time) time.Time { return t.Add(time.Hour) }
	case "DAILY":
		next = func(t time.Time) time.Time { return t.AddDate(0, 0, 1) }
	case "MONTHLY":
		next = func(t time.Time) time.Time { return t.AddDate(0, 1, 1-t.Day()) }
	}
	from, ferr := time.Parse(form, *in.TimePeriod.Start)
	to, terr := time.Parse(form, *in.TimePeriod.End)
	if from, to = from.Truncate(time.Hour), to.Truncate(time.Hour); ferr != nil || terr != nil || !from.Before(to) {
		return nil, "", invalid("With granularity %s, TimePeriod needs a Start and a later End in the format %s.",
			*in.Granularity, form)
	}
	for ; from.Before(to); from = next(from) {
		if len(all) == periodsMost {
			return nil, "", invalid("The TimePeriod has more than %d intervals; use a shorter one.", periodsMost)
		}
		all = append(all, period{from: from, to: next(from), sums: map[[keysMost]string]*sum{}})
	}
	all[len(all)-1].to = to
	return all, form, nil
}
