package usage

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// Prices are a site's price list. With the zero value everything is free.
type Prices struct {
	Currency string
	Prices   []Price // the first one that matches counts

	doc     *textfile.Document  // nil without a file
	lines   []textfile.Position // of Prices
	refusal error               // of a newer file; see PriceFile.Load
}

// A Price is that of one Unit of What. The other texts are patterns, such as "t3.*". Left out they
// match all, but instances cost only while they run, and reserved slots only while they are idle.
type Price struct {
	What, Type, Zone, State, Market string
	Price                           *float64 // never nil
}

// LoadPrices reads a JSON file of Prices; "" has none.
func LoadPrices(path string) (*Prices, error) {
	if path == "" {
		return &Prices{}, nil
	}
	f, err := textfile.ReadRegular(path)
	var p *Prices
	if err == nil {
		p, err = parsePrices(f)
	}
	if err != nil {
		return nil, fmt.Errorf("--prices: %w", err)
	}
	return p, nil
}

// maxLists bounds the work for a file of many lists.
const maxLists = 100

// parsePrices joins the lists of a file, which has several if it was made with cat or >>.
func parsePrices(f textfile.File) (*Prices, error) {
	p, rest, err := parseList(f, "USD")
	if err != nil {
		return nil, err
	}
	for n := 1; strings.TrimSpace(rest.Text) != ""; n++ {
		next, after, err := parseList(rest, p.Currency)
		if err != nil {
			return nil, err
		}
		if next.Currency != p.Currency || n == maxLists {
			return nil, next.doc.At("Prices").Errorf("a file can have at most %d lists, all in one currency", maxLists)
		}
		p.Prices, p.lines, rest = append(p.Prices, next.Prices...), append(p.lines, next.lines...), after
	}
	return p, nil
}

// parseList reads the first JSON value of a file.
func parseList(f textfile.File, currency string) (p *Prices, rest textfile.File, err error) {
	p = &Prices{Currency: currency}
	if p.doc, rest, err = f.NextJSON(p); err != nil {
		return nil, rest,
			fmt.Errorf(`%w (example file: {"Currency": "EUR", "Prices": [{"What": "vcpu", "Price": 0.01}]})`, err)
	}
	return p, rest, p.normalize()
}

// normalize checks the entries, and fills in their defaults.
func (p *Prices) normalize() error {
	for i := range p.Prices {
		x, at := &p.Prices[i], p.doc.At("Prices", i)
		p.lines, x.Zone = append(p.lines, at), textfile.Trim(x.Zone)
		for _, name := range []*string{&x.What, &x.Type, &x.State, &x.Market} {
			*name = strings.ToLower(textfile.Trim(*name))
		}
		_, err := path.Match(x.Type+"/"+x.Zone+"/"+x.State, "")
		_, marketErr := path.Match(x.Market, "")
		switch {
		case Unit(x.What) == "":
			return at.Errorf("What must be one of %s, not %q", strings.Join(slices.Sorted(maps.Keys(units)), ", "), x.What)
		case err != nil:
			return at.Errorf("Type, Zone or State: %w", err)
		case marketErr != nil:
			return at.Errorf("Market: %w", marketErr)
		case x.Price == nil:
			return at.Errorf(`Price is missing or null; write "Price": 0 if this %s usage is free`, x.What)
		case *x.Price < 0:
			return at.Errorf("the price of %s is negative", x.What)
		case x.What == Instance:
			x.State = cmp.Or(x.State, Running)
		case x.What == Reservation:
			x.State = cmp.Or(x.State, Idle)
		}
	}
	return nil
}

func matches(pattern, s string) bool {
	ok, _ := path.Match(cmp.Or(pattern, "*"), s) // parsePrices has checked the syntax
	return ok
}

func (x Price) matches(k Kind) bool {
	return x.What == k.What && matches(x.Type, k.Type) && matches(x.Zone, k.Zone) && matches(x.State, k.State) &&
		matches(x.Market, k.MarketName())
}

// listed returns the price of one Unit in the first entry that matches, and whether there is one.
func (p *Prices) listed(k Kind) (price float64, ok bool) {
	i := slices.IndexFunc(p.Prices, func(x Price) bool { return x.matches(k) })
	if i >= 0 {
		price = *p.Prices[i].Price
	}
	return price, i >= 0
}

// dimensions are the values that usage of one sort can have. Nil means that it has no such dimension.
type dimensions struct{ types, zones, states, markets []string }

func dimensionsOf(what string, instanceTypes, zones []string) dimensions {
	markets := []string{OnDemand, Spot, CapacityReservation, CapacityBlock, DedicatedHost}
	volumeTypes := []string{"gp2", "gp3", "io1", "io2", "sc1", "st1", "standard", "instance-store", "hibernation"}
	return map[string]dimensions{
		Instance:    {instanceTypes, zones, []string{"pending", Running, "stopping", "stopped", "shutting-down"}, markets},
		VCPU:        {instanceTypes, zones, []string{Running}, markets},
		Memory:      {instanceTypes, zones, []string{Running}, markets},
		Device:      {instanceTypes, zones, []string{Running}, markets},
		Reservation: {instanceTypes, zones, []string{InUse, Idle}, []string{CapacityReservation}},
		Host:        {families(instanceTypes), zones, []string{InUse, Idle}, []string{DedicatedHost}},
		Volume:      {volumeTypes, zones, nil, nil},
		Address:     {states: []string{InUse, Idle}},
		Traffic:     {nil, zones, []string{"public-in", "public-out", "zones-in", "zones-out"}, nil},
		S3Requests:  {states: []string{"read", "write"}},
		S3Traffic:   {states: []string{"in", "out"}},

		LoadBalancer: {types: []string{"application", "classic", "network"}},
	}[what]
}

// families returns the families of instance types. A family is the Type of a Dedicated Host.
func families(instanceTypes []string) []string {
	all := []string{}
	for _, name := range instanceTypes {
		family, _, _ := strings.Cut(name, ".")
		all = append(all, family)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Warnings describes the parts of the file that have no effect in a cloud with these instance types and
// zones. They are not errors: a type or zone may have existed earlier.
func (p *Prices) Warnings(instanceTypes, zones []string) (all []string) {
	if p.doc == nil {
		return nil
	}
	warn := func(at textfile.Position, format string, args ...any) {
		all = append(all, at.Errorf(format, args...).Error())
	}
	if p.refusal != nil {
		return []string{p.refusal.Error()} // the others would name lines of a file that is gone
	}
	if len(p.Prices) == 0 {
		warn(p.doc.At("Prices"), "there are no Prices, so everything is free")
	}
	if p.Currency == "" {
		warn(p.doc.At("Currency"), "Currency is empty or null, so reports omit the cost column")
	}
	first := map[Kind]int{} // the index of the entry that applies
	for i, x := range p.Prices {
		at := p.lines[i]
		kinds, err := x.kinds(dimensionsOf(x.What, instanceTypes, append([]string{}, zones...)))
		applies := false
		for _, k := range kinds {
			if _, taken := first[k]; !taken {
				first[k], applies = i, true
			}
		}
		switch {
		case err != nil:
			warn(at, "this price has no effect: %w", err)
		case x.Market == Spot && (x.What != Instance || x.State == Running):
			warn(at, "this price has no effect: running Spot instances pay the Spot price, which the policy sets")
		case !applies:
			warn(at, "this price has no effect: the first match counts, and line %d comes first",
				p.lines[first[kinds[0]]].Line)
		}
	}
	return all
}

// kinds returns the kinds of usage that x matches, or an error that names the pattern that matches nothing.
func (x Price) kinds(d dimensions) (kinds []Kind, err error) {
	matching := func(field, pattern string, values []string) []string {
		found := slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !matches(pattern, v) })
		switch {
		case matches(pattern, "") && (values == nil || field == "Type" || field == "Zone"):
			return append(found, "") // also stands for types and zones that are added later
		case values == nil:
			err = cmp.Or(err, fmt.Errorf("%s usage has no %s", x.What, field))
		case len(found) == 0 && len(values) > 10:
			err = cmp.Or(err, fmt.Errorf("%s %q matches no %s (names are lower case)", field, pattern, strings.ToLower(field)))
		case len(found) == 0:
			err = cmp.Or(err, fmt.Errorf("%s %q matches none of: %s", field, pattern, strings.Join(values, ", ")))
		}
		return found
	}
	types, zones, states := matching("Type", x.Type, d.types), matching("Zone", x.Zone, d.zones),
		matching("State", x.State, d.states)
	markets := matching("Market", x.Market, d.markets)
	for _, t := range types {
		for _, z := range zones {
			for _, s := range states {
				for _, m := range markets {
					kinds = append(kinds, Kind{What: x.What, Type: t, Zone: z, State: s, Market: m})
				}
			}
		}
	}
	return kinds, err
}
