package sim_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"eucad/roles/node/lend"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

func TestWorkstationStaysAwakeUntilReclaimed(t *testing.T) {
	inFarm(t, "Mon-Sun", 0, func(t *testing.T, f *farm) {
		var awake atomic.Bool
		l := &lend.Options{Dir: t.TempDir(), Inhibit: func(ctx context.Context, _ func()) error {
			awake.Store(true)
			<-ctx.Done()
			awake.Store(false)
			return nil
		}}
		l.Windows, _ = lend.ParseWindows("Mon")
		f.add(sim.HostOptions{Node: cloud.Node{Name: "desk"}, Lend: l})
		for _, reclaimed := range []bool{false, true, false} {
			f.check(lend.SetReclaimed(l.Dir, reclaimed))
			if time.Sleep(10 * time.Second); awake.Load() == reclaimed {
				t.Errorf("reclaimed: %t, kept awake: %t", reclaimed, awake.Load())
			}
		}
	})
}
