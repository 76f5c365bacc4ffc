package ec2

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
)

// The history keeps changes only, and of those older than SpotHistory just the one in effect at its start.
func TestSpotPriceHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, ctx := open(t), t.Context()
		var got []float64
		for _, fraction := range []float64{0.1, 0.2, 0.3, 0.3, 0.4} {
			time.Sleep(SpotHistory * 2 / 5)
			err := db.Write(ctx, func(tx store.Tx) error {
				p := SpotPrice{Type: "t3.nano", Zone: "z"}
				p.Set(0.1, fraction)
				if err := SetSpotPrice(ctx, tx, p); err != nil {
					return err
				}
				all, err := SpotPrices(ctx, tx.Rx, p.Type, p.Zone, tx.Now(), 10)
				got = nil
				for _, p := range all {
					got = append(got, p.Price)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if want := []float64{0.04, 0.03, 0.02}; !slices.Equal(got, want) {
			t.Errorf("history = %v, want %v", got, want)
		}
	})
}
