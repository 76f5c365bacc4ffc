// Package capacity measures what can run out, forecasts when it will, and warns before full storage stalls anybody.
//
// Each source is measured on its own goroutine, and never twice at once. So a hung disk or host delays no other source,
// and blocks only one goroutine.
package capacity

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/share"
	"eucad/roles/loop"
	"eucad/store/base/clock"
)

const (
	minInterval    = 5 * time.Second
	maxInterval    = time.Minute
	costlyInterval = 5 * time.Minute
	measureTimeout = 30 * time.Second // Ceph takes a while to measure many volumes

	// Costly measurements, and counts of who holds the space, get one part in so many of the time.
	restFactor = 100

	listTimeout = time.Second // in a request, so that a store that hangs leaves time for the rest
)

// A Monitor measures a cloud's capacity. It implements admin.Capacities.
type Monitor struct {
	opt   Options
	clock clock.Clock
	work  sync.WaitGroup

	// Changed gets a value when a finding appears, worsens or ends.
	Changed loop.Signal

	mu     sync.Mutex
	life   context.Context // of the measurements; nil unless Run is running
	gauges []*gauge
}

// New returns a Monitor, which measures nothing before Run.
func New(o Options) *Monitor {
	return &Monitor{opt: o, clock: o.DB.Clock(), Changed: make(loop.Signal, 1)}
}

// Run measures until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	m.setLife(ctx)
	defer m.work.Wait()
	defer m.stop()
	var listed time.Time
	return loop.New(m.clock, m.opt.DB.Troubles(), "capacity", minInterval, func(ctx context.Context) error {
		now := m.clock.Now()
		if listed.IsZero() || now.Sub(listed) >= maxInterval {
			m.followSources(ctx)
			listed = now
		}
		m.start(func(g *gauge) bool { return !now.Before(g.due) })
		return nil
	}).Run(ctx)
}

func (m *Monitor) setLife(ctx context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.life = ctx
}

// stop lets no further measurement begin.
func (m *Monitor) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.life = nil
}

// followSources gives each source a gauge. While the store does not answer, the known ones stay.
func (m *Monitor) followSources(ctx context.Context) {
	sources, err := m.opt.sources(ctx)
	if err != nil {
		slog.Debug("cannot list the volume pools", "err", err)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	gauges := make([]*gauge, len(sources))
	for i, s := range sources {
		gauges[i] = &gauge{source: s, severity: admin.OK}
		if at := slices.IndexFunc(m.gauges, func(g *gauge) bool { return g.key() == s.key() }); at >= 0 {
			gauges[i] = m.gauges[at]
		}
	}
	m.gauges = gauges
}

// start begins to measure the wanted gauges, and returns a channel for each that closes when it has been measured.
func (m *Monitor) start(wanted func(*gauge) bool) (running []chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.gauges {
		if m.life == nil || !wanted(g) {
			continue
		}
		if ctx := m.life; g.running == nil {
			g.running, g.begun = make(chan struct{}), m.clock.Now()
			m.work.Go(func() { m.update(ctx, g) })
		}
		running = append(running, g.running)
	}
	return running
}

// update measures one gauge.
func (m *Monitor) update(ctx context.Context, g *gauge) {
	ctx, cancel := m.clock.WithTimeout(ctx, measureTimeout)
	defer cancel()
	begun := m.clock.Now()
	used, size, err := g.measure(ctx)
	now := m.clock.Now()

	m.mu.Lock()
	if err == nil { // otherwise the last finding stays
		g.used, g.size, g.measured = used, size, now
		g.trend = g.trend.add(sample{now, used})
	}
	g.err = err
	g.due = now.Add(g.interval(now.Sub(begun)))
	severity := g.judge()
	tight := severity != admin.OK || g.held.Reclaimable > 0
	warns := severity != admin.OK && g.severity == admin.OK
	count := err == nil && g.holders != nil && tight && (severity != g.severity || !now.Before(g.countDue))
	m.mu.Unlock()

	if count { // before the finding appears, because a notification is not repeated
		m.countHolders(ctx, g)
	}
	if warns && g.kind == admin.KindState { // the finding of a pool on this disk takes the place of its own
		waiting, cancel := m.clock.WithTimeout(ctx, minInterval)
		defer cancel()
		m.measure(waiting, func(g *gauge) bool { return g.kind == admin.KindPool })
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if severity = g.judge(); severity != g.severity {
		g.severity = severity
		m.Changed.Wake()
	}
	close(g.running)
	g.running = nil
}

func (m *Monitor) countHolders(ctx context.Context, g *gauge) {
	begun := m.clock.Now()
	held, err := g.holders(ctx)
	var name string
	if err != nil { // the warning matters more than the name in it
		held = share.Holders{}
	} else if held.Largest != "" {
		name = m.opt.Shares.NameOf(ctx, held.Largest)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	g.held, g.account, g.countErr = held, name, err
	g.countDue = begun.Add(max(minInterval, restFactor*clock.Since(m.clock, begun)))
}

// Refresh measures again what is cheap to measure, and waits for that until ctx ends.
func (m *Monitor) Refresh(ctx context.Context) {
	listing, cancel := context.WithTimeout(ctx, listTimeout)
	m.followSources(listing)
	cancel()
	m.measure(ctx, func(g *gauge) bool { return g.measured.IsZero() || g.err != nil || !g.isCostly() })
}

// measure measures the wanted gauges, and waits for that until ctx ends.
func (m *Monitor) measure(ctx context.Context, wanted func(*gauge) bool) {
	for _, done := range m.start(wanted) {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// All returns the last measurements.
func (m *Monitor) All() (all []admin.Capacity) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.gauges {
		all = append(all, g.capacity(m.clock.Now(), m.clock.Wall()))
	}
	return all
}

// Findings returns one finding for each disk or database that is short of space.
func (m *Monitor) Findings() (found []admin.Finding) {
	m.mu.Lock()
	defer m.mu.Unlock()
	poolHasState := slices.ContainsFunc(m.gauges, func(g *gauge) bool { return g.held.SharesState })
	poolIsCounted := !slices.ContainsFunc(m.gauges, func(g *gauge) bool {
		return g.kind == admin.KindPool && g.running != nil && g.severity == admin.OK && g.judge() != admin.OK
	})
	for _, g := range m.gauges {
		if g.severity != admin.OK && (g.kind != admin.KindState || !poolHasState && poolIsCounted) {
			found = append(found, g.finding(m.clock.Now()))
		}
	}
	return found
}

// Undecided reports whether a finding, by its identity, could still hold although Findings lacks it. After a restart,
// the storage may not answer, or its growth may not show yet.
func (m *Monitor) Undecided(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.gauges, func(g *gauge) bool {
		return admin.Finding{Key: g.key()}.Identity() == id && g.isUndecided()
	})
}
