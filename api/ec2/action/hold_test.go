package action

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/storetest"
)

// A call is held for its caller's time, in a cloud that goes slowly or fast too:
// else the client gives up first, or has to come again.
func TestHoldIsOfTheCaller(t *testing.T) {
	for name, speed := range map[string]float64{"slow": clock.MinSpeed, "as ours": 1, "fast": clock.MaxSpeed} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				db, err := storetest.Open(t, filepath.Join(dir, "db"),
					store.WithClock(clock.Scaled(clock.System, speed)))
				if err != nil {
					t.Fatal(err)
				}
				defer db.Close()
				e := &Env{DB: db}
				start := time.Now()
				err = e.Hold(t.Context(), func() (bool, error) { return false, nil })
				if took := time.Since(start); err != nil || took != holdTime {
					t.Errorf("held for %v, %v; want %v", took, err, holdTime)
				}
			})
		})
	}
}
