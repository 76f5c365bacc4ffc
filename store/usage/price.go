package usage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// Prices are what a site asks. The zero value asks nothing.
type Prices struct {
	Currency string
	Prices   []Price // the first one that matches counts
}

// A Price is that of one Unit of What. The other texts are patterns, such as "t3.*". Left out they
// match all, but instances cost only while they run.
type Price struct {
	What, Type, Zone, State string
	Price                   float64
}

// LoadPrices reads a JSON file of Prices; "" has none.
func LoadPrices(file string) (*Prices, error) {
	if file == "" {
		return &Prices{}, nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("prices: %w", err)
	}
	p, err := parsePrices(b)
	if err != nil {
		return nil, fmt.Errorf("prices in %s: %w", file, err)
	}
	return p, nil
}

func parsePrices(b []byte) (*Prices, error) {
	p := &Prices{Currency: "USD"}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(p); err != nil {
		return nil, fmt.Errorf(`it is not like {"Currency": "EUR", "Prices": [{"What": "vcpu", "Price": 0.01}]}: %w`, err)
	}
	for i := range p.Prices {
		x := &p.Prices[i]
		_, err := path.Match(x.Type+"/"+x.Zone+"/"+x.State, "")
		switch {
		case Unit(x.What) == "":
			return nil, fmt.Errorf("%q is none of %s", x.What, strings.Join(slices.Sorted(maps.Keys(units)), ", "))
		case err != nil:
			return nil, fmt.Errorf("a price of %s: %w", x.What, err)
		case x.Price < 0:
			return nil, fmt.Errorf("a price of %s is below 0", x.What)
		case x.What == Instance:
			x.State = cmp.Or(x.State, Running)
		}
	}
	return p, nil
}

// Of returns the price of one Unit.
func (p *Prices) Of(k Kind) float64 {
	matches := func(pattern, s string) bool {
		ok, _ := path.Match(cmp.Or(pattern, "*"), s) // it was checked
		return ok
	}
	for _, x := range p.Prices {
		if x.What == k.What && matches(x.Type, k.Type) && matches(x.Zone, k.Zone) && matches(x.State, k.State) {
			return x.Price
		}
	}
	return 0
}
