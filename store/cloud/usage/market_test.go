package usage

import (
	"errors"
	"testing"
	"time"
)

// The types in this test are the stored ones of 0.7.0.
func TestRecordsWithoutMarketsAreOnDemand(t *testing.T) {
	t.Parallel()
	type (
		Kind struct {
			What, Type, Zone, State string
			CPUs, MemoryMiB         int
			Unsure                  bool
		}
		Series struct {
			Kind
			Tags Tags
		}
		line struct {
			Series
			Hours [24]float64
		}
		item struct {
			Account  string
			Kind     Kind
			N, Since int64
		}
	)
	kind := Kind{What: Instance, State: Running}
	var sheet Sheet
	var ledger Ledger
	oldSheet, err := Pack(struct{ Lines []*line }{[]*line{{Series{Kind: kind}, [24]float64{5: float64(hourMS)}}}})
	oldLedger, ledgerErr := Pack(struct{ Items map[string]*item }{map[string]*item{"i-1": {"a", kind, 1, 0}}})
	if err := errors.Join(err, ledgerErr, Unpack(oldSheet, &sheet), Unpack(oldLedger, &ledger)); err != nil {
		t.Fatal(err)
	}
	ledger.Pass(Moment{At: hourMS, Wall: hourMS})
	sheet.Add(ledger.Close()[Day{"a", 0}])
	r, _ := NewReport([]string{"market"}, &Prices{Prices: []Price{{What: Instance, Price: new(3.0)}}})
	sheet.Each(Day{"a", 0}, time.Time{}, time.UnixMilli(dayMS), r.Add)
	if r.Sort(); r.Rows[0].Keys[0] != OnDemand || r.Rows[0].Amount != 2 || r.Rows[0].Cost != 6 {
		t.Errorf("got %+v, want 2 on-demand hours for 6", r.Rows[0])
	}
}
