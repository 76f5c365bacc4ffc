package host

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"time"

	"eucad/roles/host/resident"
	"eucad/store/base/tick"
)

const (
	dormancyEvery = time.Second      // between checks whether the node is closed and empty
	dormantAfter  = 10 * time.Second // by then it has removed its last guest's disks and network
	trimAfter     = 20 * time.Second // and has left the gossip pool

	// A dormant node trims its memory again if rare work, such as eucad doctor, has left it above dormantBytes.
	trimEvery    = time.Minute
	dormantBytes = 28 << 20
)

// A dormancy keeps a closed, empty node out of its owner's way. The node still renews its leases and follows its plan,
// so it can take a guest as soon as it opens.
type dormancy struct {
	idle       func() bool
	setDormant func(bool)
	trim       func(aboveBytes int)
}

// run works until ctx ends.
func (d dormancy) run(ctx context.Context) {
	ticks, stop := tick.Clock.Tick(dormancyEvery)
	defer stop()
	var idleFor time.Duration
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-ticks:
		}
		was := idleFor >= dormantAfter
		if idleFor += dormancyEvery; ctx.Err() != nil || !d.idle() {
			idleFor = 0
		}
		if is := idleFor >= dormantAfter; is != was {
			d.setDormant(is)
		}
		if idleFor == trimAfter {
			d.trim(0)
		} else if idleFor%trimEvery == trimAfter {
			d.trim(dormantBytes)
		}
	}
}

// runDormancy returns at once unless this host lends itself and has no other role.
func (r *remote) runDormancy(ctx context.Context) {
	if r.host.lender == nil || r.zone != nil || r.half != nil {
		return
	}
	processors := runtime.GOMAXPROCS(0)
	dormancy{idle: r.host.agent.ClosedAndEmpty, trim: trimMemory, setDormant: func(dormant bool) {
		slog.Info("node changed its dormancy", "dormant", dormant)
		r.pools.SetPaused(dormant && r.c.Lend.Batch != nil) // sites monitor their workstations with eucad members
		if dormant {
			runtime.GOMAXPROCS(1) // or each wake-up involves a second thread, and each CPU keeps caches of memory
			return
		}
		if runtime.SetDefaultGOMAXPROCS(); os.Getenv("GOMAXPROCS") != "" {
			runtime.GOMAXPROCS(processors)
		}
		if err := resident.Restore(); err != nil {
			slog.Debug("cannot restore the binary's mappings", "err", err)
		}
	}}.run(ctx)
}

func trimMemory(aboveBytes int) {
	size, err := resident.Size()
	if err == nil && size > aboveBytes {
		err = resident.Trim()
	}
	if err != nil {
		slog.Debug("cannot release memory", "err", err)
	}
}
