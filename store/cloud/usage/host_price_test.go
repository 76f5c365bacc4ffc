package usage

import (
	"testing"

	"eucad/store/base/textfile"
)

func TestInstanceIsFreeOnlyOnPricedHost(t *testing.T) {
	t.Parallel()
	hosted := Kind{What: Instance, Type: "m5.large", Zone: "a", State: Running, Market: DedicatedHost}
	for entry, want := range map[string]float64{
		`{"What": "host", "Type": "m5", "Zone": "a", "Price": 9}`: 0,
		`{"What": "host", "Price": 0}`:                            0,
		`{"What": "host", "Type": "c5", "Price": 9}`:              2,
		`{"What": "host", "Zone": "b", "Price": 9}`:               2,
		`{"What": "host", "State": "idle", "Price": 9}`:           2,
	} {
		p, err := parsePrices(textfile.File{Text: `{"Prices": [{"What": "instance", "Price": 2}, ` + entry + "]}"})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Of(hosted); got != want {
			t.Errorf("with %s, the instance costs %v, want %v", entry, got, want)
		}
	}
}
