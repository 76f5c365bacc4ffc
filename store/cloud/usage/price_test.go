package usage

import (
	"fmt"
	"strings"
	"testing"

	"eucad/store/base/textfile"
)

func TestPricesWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	for entries, want := range map[string]string{
		`{"What": "instance", "Type": "t3.*", "Price": 1}, {"What": "instance", "Price": 0}`: "",
		`{"What": "volume", "Zone": "a", "Price": 1}, {"What": "volume", "Price": 2}`:        "",

		`{"What": "instance", "Type": "t4.*", "Price": 1}`: `Type "t4.*" matches none of: t2.nano, t3.nano`,
		`{"What": "volume", "Zone": "b", "Price": 1}`:      `Zone "b" matches none of: a`,
		`{"What": "traffic", "State": "out", "Price": 1}`:  `State "out" matches none of: public-in`,
		`{"What": "vcpu", "State": "stopped", "Price": 1}`: `State "stopped" matches none of: running`,
		`{"What": "snapshot", "Type": "gp3", "Price": 1}`:  "snapshot usage has no Type",
		``: "there are no Prices",

		`{"What": "vcpu", "Market": "res*", "Price": 1}, {"What": "vcpu", "Price": 2}`:    "",
		`{"What": "host", "Type": "t3", "Price": 1}, {"What": "reservation", "Price": 2}`: "",

		`{"What": "vcpu", "Market": "reserved", "Price": 1}`: `Market "reserved" matches none of: on-demand`,
		`{"What": "volume", "Market": "spot", "Price": 1}`:   "volume usage has no Market",
		`{"What": "instance", "Market": "spot", "Price": 1}`: "pay the Spot price",

		"{\"What\": \"vcpu\", \"Price\": 1},\n{\"What\": \"vcpu\", \"Type\": \"t3.*\", \"Price\": 2}": "line 3: this price " +
			"has no effect: the first match counts, and line 2 comes first",
	} {
		p, err := parsePrices(textfile.File{Name: "f", Text: "{\"Prices\": [\n" + entries + "]}"})
		if err != nil {
			t.Fatalf("%s: %v", entries, err)
		}
		got := p.Warnings([]string{"t2.nano", "t3.nano"}, []string{"a"})
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s: got %q, want %q", entries, got, want)
		}
	}
}

func TestPartlyReadableFilesAreRefused(t *testing.T) {
	t.Parallel()
	const list = `{"Currency": "EUR", "Prices": [{"What": "instance", "Price": 1}]}` + "\n"
	for text, want := range map[string]string{
		`{"Prices": [{"What": "instance", "Price": 1}], "Prices": []}`: `"Prices" appears twice`,
		`{"Prices": [{"What": "instance", "Price": 1, "price": 0}]}`:   `"price" appears twice`,
		list + `{"Prices": [{"What": "vcpu", "Prise": 1}]}`:            `line 2, column 30: unknown field "Prise"`,
		list + `{"Currency": "USD", "Prices": []}`:                     "line 2: a file can have at most 100 lists",
		`{"Prices": [{"What": "instance", "Price": null}]}`:            "line 1: Price is missing or null",
		list + "EOF": "line 2, column 1: invalid character 'E'",
	} {
		if _, err := parsePrices(textfile.File{Text: text}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestPricesOfMarkets(t *testing.T) {
	t.Parallel()
	const running = `{"What": "instance", "Price": 2}, {"What": "memory", "Price": 1}`
	for _, tt := range []struct {
		name, entries string
		kind          Kind
		want          float64
	}{
		{"instance on a host without a price", running, Kind{What: Instance, State: Running, Market: DedicatedHost}, 2},
		{"Spot without a price history", running, Kind{What: Instance, State: Running, Market: Spot}, 2},
		{"idle slot", running, Kind{What: Reservation, State: Idle, Market: CapacityReservation, MemoryMiB: 512}, 2.5},
		{"idle slot with its own price", running + `, {"What": "reservation", "Price": 0}`,
			Kind{What: Reservation, State: Idle, Market: CapacityReservation}, 0},
		{"used slot", `{"What": "reservation", "Price": 1}`,
			Kind{What: Reservation, State: InUse, Market: CapacityReservation}, 0},
		{"on-demand by name", `{"What": "vcpu", "Market": "on-demand", "Price": 3}`, Kind{What: VCPU, State: Running}, 3},
	} {
		p, err := parsePrices(textfile.File{Text: `{"Prices": [` + tt.entries + "]}"})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Of(tt.kind); got != tt.want {
			t.Errorf("%s costs %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestPricesAreReadAsMeant(t *testing.T) {
	t.Parallel()
	p, err := parsePrices(textfile.File{Text: `{"Currency": "EUR", "Prices": [{"What": "snapshot", "Price": 1}]}
		{"Prices": [{"What": "Instance", "Type": "T3.* ", "State": "Running", "Price": 2}]}`})
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := p.listed(Kind{What: Instance, Type: "t3.nano", State: Running}); got != 2 || len(p.Prices) != 2 {
		t.Errorf("an instance costs %v with %d prices, want 2 with 2", got, len(p.Prices))
	}
}
