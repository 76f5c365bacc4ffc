package lead

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/store/sql/postgres"
)

const (
	// pauseTime is how long a handover holds new calls for those under way. If some take longer, it serves new calls
	// again until those have finished, and then tries again.
	pauseTime = 750 * time.Millisecond

	// drainTime bounds those attempts. stopTime replaces it if no standby could take over anyway.
	drainTime = 30 * time.Second
	stopTime  = 5 * time.Second
)

var errLeaseExpired = fmt.Errorf("the database confirmed no heartbeat for %v", leaseTime)

// A term is a member's time as the leader. It is the hosts.Group of its front end.
type term struct {
	*postgres.Term
	m *member

	lease    atomic.Pointer[lease] // only the election changes it
	watchdog *time.Timer
	handover chan string // the successor that an operator has named

	// These are set before the router gets the term.
	frontEnd *frontend.FrontEnd
	handlers map[service]http.Handler

	serving  atomic.Bool
	resigned chan struct{}
	closed   chan struct{}
	failure  error // why it could not serve; valid once closed is
}

// A lease is that of the last successful heartbeat.
type lease struct {
	sent  time.Time
	short bool
}

func newTerm(m *member, won *postgres.Term, sent time.Time) *term {
	t := &term{Term: won, m: m, handover: make(chan string, 1),
		resigned: make(chan struct{}), closed: make(chan struct{})}
	t.lease.Store(&lease{sent: sent})
	t.watchdog = time.AfterFunc(leaseTime-time.Since(sent), func() { t.End(errLeaseExpired) })
	return t
}

// shorten reports whether a heartbeat that is sent now asks for a short lease. If so, the current lease becomes short
// first: standbys may see a heartbeat whose answer is lost.
func (t *term) shorten(now time.Time) bool {
	sent := t.lease.Load().sent
	if now.Sub(sent) >= promptTime {
		return false
	}
	t.lease.Store(&lease{sent, true})
	return true
}

// renew replaces the lease after a successful heartbeat.
func (t *term) renew(l lease) {
	t.lease.Store(&l)
	t.watchdog.Reset(leaseTime - time.Since(l.sent))
}

// Leads does not rely on the watchdog, which may run after a call when a frozen process wakes. It also reads the wall
// clock, because the monotonic one stops while a host is suspended.
func (t *term) Leads() bool {
	l, limit, now := t.lease.Load(), leaseTime, time.Now()
	if l.short {
		limit = shortLeaseTime
	}
	return now.Sub(l.sent) < limit && now.Round(0).Sub(l.sent.Round(0)) < limit && t.Context().Err() == nil
}

// AwaitLease implements hosts.Group.
func (t *term) AwaitLease(ctx context.Context) bool {
	for !t.Leads() {
		if ctx.Err() != nil || t.Context().Err() != nil {
			return false
		}
		sleep(ctx, retryEvery, t.Context().Done())
	}
	return true
}

func (t *term) hasResigned() bool {
	select {
	case <-t.resigned:
		return true
	default:
		return false
	}
}

// run serves until the term ends, a handover is requested or candidate ends. It then resigns.
func (t *term) run(candidate context.Context) {
	var gossip sync.WaitGroup
	successor, err := t.serve(candidate, &gossip)
	if t.failure = err; errors.Is(err, config.ErrRestart) {
		slog.Info("the store has moved; resigning", "term", t.Number)
	} else if err != nil {
		slog.Error("cannot lead; resigning", "term", t.Number, "err", err)
	} else if cause := context.Cause(t.Context()); cause != nil {
		slog.Warn("lost the lead", "term", t.Number, "err", cause)
	}
	t.resign(successor)
	close(t.resigned)
	t.m.poll.Wake()
	gossip.Wait()
	t.watchdog.Stop()
	close(t.closed)
	t.m.poll.Wake()
}

// serve opens the front end, runs it, and closes it again.
func (t *term) serve(candidate context.Context, gossip *sync.WaitGroup) (successor string, err error) {
	m := t.m
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := m.opt.FrontEnd
	o.Term, o.Group, o.Listeners, o.Forwarded = t.Term, t, m.listeners, http.HandlerFunc(t.acceptLink)
	f, err := frontend.Open(ctx, m.cfg, o)
	if err != nil {
		return "", errors.Join(err, context.Cause(t.Context()))
	}
	defer func() {
		if err := f.Close(); err != nil && t.Context().Err() == nil {
			slog.Warn("cannot close the stores", "err", err)
		}
	}()
	gossip.Go(func() {
		if err := f.Hosts.Gossip(ctx); err != nil {
			t.End(err)
		}
	})
	f.DB().Troubles().Watch(m.troubles.All)
	if m.opt.Start != nil {
		stop, err := m.opt.Start(ctx, f)
		if err != nil {
			return "", errors.Join(err, context.Cause(t.Context()))
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	stopped := make(chan error, 1)
	go func() { stopped <- f.Run(ctx) }()

	t.frontEnd = f
	t.handlers = map[service]http.Handler{apiService: f.Endpoint(), consoleService: f.WebConsole(),
		adminService: f.Admin()}
	t.serving.Store(true)
	m.router.lead(t)
	select {
	case successor = <-t.handover:
		t.drain(drainTime)
	case <-candidate.Done():
		if slices.ContainsFunc(t.Members(), admin.FrontEnd.CanTakeOver) {
			t.drain(drainTime)
		} else {
			t.drain(stopTime)
		}
	case <-ctx.Done():
	case err := <-stopped:
		stopped <- err
	}
	m.router.pause()
	lost := t.Context().Err() != nil
	t.serving.Store(false)
	cancel()
	if err = <-stopped; lost && !errors.Is(err, config.ErrRestart) {
		return successor, nil // its errors follow from the loss
	}
	return successor, err
}

// drain returns with the router paused and no call under way, or after limit.
func (t *term) drain(limit time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	defer context.AfterFunc(ctx, func() { slog.Warn("the handover interrupts calls that have not finished") })()
	for {
		finished := t.m.router.pause()
		t.frontEnd.EndPolls()
		sleep(t.Context(), pauseTime, finished)
		select {
		case <-finished:
			return
		default:
		}
		if ctx.Err() != nil {
			return
		}
		t.m.router.lead(t)
		sleep(ctx, limit, finished)
	}
}

// resign has a connection of its own, because the election's is in use.
func (t *term) resign(successor string) {
	ctx, cancel := context.WithTimeout(context.Background(), queryTime)
	defer cancel()
	conn := t.m.db.Election()
	defer conn.Close()
	if err := conn.HandOver(ctx, t.Term, successor); err != nil {
		slog.Warn("cannot resign; a standby takes over after its timeout", "term", t.Number, "err", err)
		return
	}
	slog.Info("resigned", "term", t.Number, "successor", successor)
}

func (t *term) Members() []admin.FrontEnd { return t.m.roster.list(t.m.name, t.Number) }
func (t *term) APIs() []netip.AddrPort    { return t.m.roster.apis() }
func (t *term) Changed() <-chan struct{}  { return t.m.roster.changed }

func (t *term) Handover(name string) {
	select {
	case t.handover <- name:
	default: // one is under way
	}
}

func (t *term) Unregister(ctx context.Context, name string) error {
	conn := t.m.db.Election()
	defer conn.Close()
	if err := conn.Unregister(ctx, name); err != nil {
		return err
	}
	t.m.roster.remove(name)
	return nil
}
