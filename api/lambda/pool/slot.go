package pool

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"eucad/api/lambda/worker"
	"eucad/store/base/clock"
)

// graceTime is how much longer than its timeout a guest may take for a call. It includes the initialization.
const graceTime = 3 * time.Minute

// ErrStopped says that the front end is stopping.
var ErrStopped = errors.New("the front end is stopping")

// A slot has at most one process.
type slot struct {
	busy    bool
	process worker.Process
	started time.Time
	used    time.Time // zero until its first call has ended
}

// A Lease is the use of a slot for one call. Its holder must Release it.
type Lease struct {
	pool  *Pool
	group *group
	host  *host
	slot  *slot
}

// Acquire waits for a free slot. If there is no capacity for long, it returns the Fault of serviceguest.
func (p *Pool) Acquire(ctx context.Context, f *Function) (*Lease, error) {
	l, err := p.await(ctx, f)
	if err != nil {
		return nil, err
	}
	s := l.slot
	if s.started.IsZero() || clock.Since(p.clock, s.started) > processTime {
		if s.process.Credentials, err = f.Credentials(ctx); err != nil {
			l.Release()
			return nil, err
		}
		var id [16]byte
		rand.Read(id[:])
		s.started = p.clock.Now()
		s.process.LogStream = fmt.Sprintf("%s/[%s]%x", p.clock.Wall().Format("2006/01/02"), f.Version, id)
	}
	return l, nil
}

func (p *Pool) await(ctx context.Context, f *Function) (*Lease, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.groupOf(f)
	g.waiting++
	defer func() {
		g.waiting--
		p.tidy(g)
	}()
	for since, failures := p.clock.Now(), g.failures; ; {
		if err := cmp.Or(ctx.Err(), p.stopped()); err != nil {
			return nil, err
		}
		if l := p.take(g); l != nil {
			return l, nil
		}
		late := clock.Since(p.clock, since) > waitTime
		if g.failures > failures && (!g.serves() || late) || late && g.blocked > 0 && g.blocked == g.starting {
			return nil, g.failure
		}
		for ; g.starting < maxStarting && g.starting*g.slots < g.waiting; g.starting++ {
			p.spawn(func() { p.grow(g) })
		}
		changed := g.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-p.life.Done():
		}
		p.mu.Lock()
	}
}

// Backlogged reports whether calls of a revision wait for a slot.
func (p *Pool) Backlogged(arn, revision string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.groups[groupKey{arn, revision}]
	return g != nil && g.waiting > 0
}

func (p *Pool) stopped() error {
	if p.life.Err() != nil {
		return ErrStopped
	}
	return nil
}

// take returns the free slot that was used last, so that surplus guests become idle. It returns nil if there is none.
func (p *Pool) take(g *group) *Lease {
	l := Lease{pool: p, group: g}
	for _, h := range g.hosts {
		if h.busy == len(h.slots) || h.leaving() {
			continue
		}
		for n := range h.slots {
			if s := &h.slots[n]; !s.busy && (l.slot == nil || s.used.After(l.slot.used)) {
				s.process.Slot, l.host, l.slot = n, h, s
			}
		}
	}
	if l.slot == nil {
		return nil
	}
	l.slot.busy = true
	l.host.busy++
	return &l
}

// LogStream returns that of the slot's process.
func (l *Lease) LogStream() string { return l.slot.process.LogStream }

// Invoke makes the call, which continues even if its client leaves. An error means that the guest has failed.
func (l *Lease) Invoke(c worker.Call, log func(string)) (worker.Result, error) {
	ctx, cancel := context.WithTimeout(l.pool.life, c.Timeout+graceTime) // in real time, as the worker's limits are
	defer cancel()
	c.Process = l.slot.process
	r, err := l.host.worker.Invoke(ctx, c, log)
	if err != nil {
		l.host.guest.End("a call has failed: " + err.Error())
		return r, cmp.Or(l.pool.stopped(), fmt.Errorf("service guest %s: %w", l.host.guest.ID, l.host.guest.Err()))
	}
	return r, nil
}

// Release frees the slot. After a cold start it also replaces the spare, which would have slowed the call.
func (l *Lease) Release() {
	p, g := l.pool, l.group
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	l.slot.busy, l.slot.used, l.host.used = false, now, now
	l.host.busy--
	if g.waiting > 0 {
		g.broadcast()
	} else if g.cold && !g.retired {
		g.cold = false
		p.prepare(g.Function)
	}
	p.tidy(g)
}
