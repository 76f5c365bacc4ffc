package gossip

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/store/base/clock"
)

// searchTime is how long a paused node gossips after it last looked for a host. One that has moved calls its former
// peers every rejoinEvery.
const searchTime = 3 * rejoinEvery

// SetPaused makes a node leave its zone's pool, or join it again. Membership wakes a host about ten times a second,
// and a node needs it only to find a host that has moved. Find therefore ends a pause for searchTime.
func (p *Pools) SetPaused(paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paused = paused
	p.pauseChanged.Wake()
}

func (p *Pools) noteSearch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.searchEnd = time.Now().Add(searchTime)
	p.pauseChanged.Wake()
}

// runPausable gossips in a node's zone except during pauses, until ctx ends.
func (p *Pools) runPausable(ctx context.Context) error {
	for {
		if err := p.runUntilPause(ctx, p.lan.gossip); err != nil || ctx.Err() != nil {
			return err
		}
		p.mu.Lock()
		p.lan.gossip, p.lan.opened = nil, make(chan struct{})
		p.mu.Unlock()
		for {
			if !p.awaitPause(ctx, false) {
				return nil
			}
			err := p.OpenLate(p.opt.Addr.Addr())
			if err == nil {
				break
			}
			slog.Warn("cannot rejoin the zone's gossip pool; will retry", "err", err)
			loop.Pause(ctx, clock.System, rejoinEvery)
		}
	}
}

func (p *Pools) runUntilPause(ctx context.Context, g *Gossip) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	watcher.Go(func() {
		defer leave()
		if !p.awaitPause(ctx, true) {
			return
		}
		meta := g.opt.Meta
		meta.Pausing = true
		if err := g.SetMeta(meta); err != nil {
			slog.Debug("cannot announce a pause of gossip", "err", err)
		}
	})
	return g.Run(ctx)
}

// awaitPause waits until a pause is in effect or, for false, is not. It returns false if ctx ends first.
func (p *Pools) awaitPause(ctx context.Context, want bool) bool {
	for ctx.Err() == nil {
		p.mu.Lock()
		paused, search := p.paused, time.Until(p.searchEnd)
		p.mu.Unlock()
		if want == (paused && search <= 0) {
			return true
		}
		var searched <-chan time.Time
		if search > 0 {
			searched = time.After(search)
		}
		select {
		case <-ctx.Done():
		case <-p.pauseChanged:
		case <-searched:
		}
	}
	return false
}
