package runner

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
)

const (
	clockCheck = time.Minute
	maxDrift   = time.Second // between two checks
)

// watchClock wakes the controllers when the wall clock has been set, which their timers do not notice. It does so again
// when the store has recorded that the clock went back, because only then can they plan again.
func watchClock(ctx context.Context, db *store.DB, controllers []*controller) error {
	var setBack time.Time
	for {
		begun, wall := db.Clock().Now(), db.Now()
		if !clock.Sleep(ctx, db.Clock(), clockCheck) {
			return nil
		}
		drift := db.Now().Sub(wall) - clock.Since(db.Clock(), begun)
		var gate deletion.State
		err := db.Read(ctx, func(rx store.Rx) (err error) {
			gate, err = deletion.Load(ctx, rx)
			return err
		})
		if err == nil && drift.Abs() < maxDrift && gate.SetBack.Equal(setBack) {
			continue
		}
		setBack = gate.SetBack
		for _, c := range controllers { // their passes report a failure of the store
			c.loop.Wake()
		}
	}
}
