// Package lead runs a front end whose cloud lives in PostgreSQL, alone or as one of several.
//
// The process owns the sockets of the API, the web console, serial SSH, metrics and the admin API for all its life.
// It takes part in an election (election.go). When it wins a term it opens a frontend.FrontEnd, exactly as a start
// on SQLite does, and closes that when the term ends (term.go). In between it is a standby, and forwards calls to
// the leader (call.go, forward.go).
//
// The database fences writes. Reads may come from caches, so the leader checks its lease on each call.
//
// Each term also raises the epoch of plans, so hosts refuse a former leader. A leader resigns if it loses its writing
// connection or the answer to a COMMIT, or cannot open the cloud, which it retries within 30 seconds if nobody else
// leads. It hands over after five failed probes of external S3, 5 seconds apart, if a standby's probes succeeded. Two
// failed probes mark a standby as failed, but it still takes over from a stopped leader.
//
// In a handover, the leader holds new calls, finishes running ones, resigns, and forwards those that it held. If a
// running call takes over 0.75 seconds, it resumes service and tries again later.
//
// Only the leader listens at --peer-listen. Standbys forward calls there over mutual TLS, and never resend one that
// may have run. Signatures stay valid, and policies, request limits and the audit trail see the client's address and
// whether it used TLS.
//
// Each host saves the addresses of all front ends and of its zone's heads. When a host's call fails or takes two
// seconds, it probes them all every second, and uses the first route to the leader. A node prefers the kind of host
// that it joined.
package lead

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/listen"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/store/base/trouble"
	"eucad/store/sql/postgres"
)

// Options are what a front end works with beside the settings of its process.
type Options struct {
	// FrontEnd is passed to frontend.Open in each term. Its Orphans and Gauges are served by a standby too.
	FrontEnd frontend.Options

	// Admit, if not nil, returns why this front end must not lead. It is called before each takeover, and now and
	// then on a standby. config.ErrRestart ends Run.
	Admit func(context.Context) error

	// Start, if not nil, is called in each term before the first call is served. Its stop is called before f closes.
	Start func(ctx context.Context, f *frontend.FrontEnd) (stop func() error, err error)

	// Alone, if not nil, is told again and again whether this is the cloud's only front end.
	Alone func(bool)

	Deny     *peer.DenyList // hosts that a standby does not forward to; may be nil
	Troubles *trouble.List  // of this process, for eucad doctor; may be nil
}

// A member is one front end, through all its terms and the times between them.
type member struct {
	cfg       config.Config
	opt       Options
	name      string
	address   string // of the peer API; the election finds it
	db        *postgres.Database
	troubles  *trouble.List
	listeners *listen.Listeners // nil if the front end is silent
	dial      func(context.Context, postgres.Leader) (net.Conn, error)

	poll   loop.Signal // asks the election to read the leader row soon
	router router
	roster roster
	links  linkServer

	backendProblem atomic.Pointer[error] // see watchBackend
}

// Run runs a front end on c.Database until ctx ends, and then hands over if it leads. It keeps running while the
// database is unreachable.
func Run(ctx context.Context, c config.Config, o Options) error {
	db, err := postgres.Parse(c.Database, c.DatabasePasswordFile)
	if err != nil {
		return err
	}
	m := newMember(c, o, db)
	if m.listeners, err = listen.Listen(ctx, c, o.FrontEnd.Sources); err != nil {
		return err
	}
	defer m.listeners.Close()
	return m.run(ctx)
}

func newMember(c config.Config, o Options, db *postgres.Database) *member {
	m := &member{cfg: c, opt: o, name: o.FrontEnd.Name, db: db, troubles: cmp.Or(o.Troubles, &trouble.List{}),
		poll: make(loop.Signal, 1)}
	m.dial = m.dialPeer
	m.roster.changed = make(loop.Signal, 1)
	m.links.init(http.HandlerFunc(m.serveForwarded))
	return m
}

// run shuts down in stages, each of which needs those after it: the term ends, the held calls are forwarded, the
// standbys leave, and only then does the election stop.
func (m *member) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	electing, stopElecting := context.WithCancel(context.WithoutCancel(ctx))

	e := newElection(m)
	var background sync.WaitGroup
	background.Go(func() { e.run(electing, ctx, stop) })
	background.Go(m.links.serve)
	background.Go(func() { m.reportOutages(ctx) })
	if probe := backendProbe(m.cfg.Objects); probe != nil {
		background.Go(func() { m.watchBackend(ctx, probe) })
	}
	var servers errgroup.Group
	if m.listeners != nil {
		servers.Go(func() error {
			defer stop()
			return m.listeners.Serve(serving, m.handler(apiService), m.handler(consoleService), m.adminHandler())
		})
		servers.Go(func() error { return listen.ServeMetrics(serving, m.cfg.Metrics, m.troubles, m.metricsHandler()) })
		if m.listeners.SSH != nil {
			servers.Go(func() error { return m.serveSSH(serving, m.listeners.SSH) })
		}
	}

	<-e.retired
	stopServing()
	err := servers.Wait()
	m.links.close()
	stopElecting()
	background.Wait()
	m.router.follow(nil)
	return cmp.Or(e.fatal, err)
}

// sleep waits for d, or until wake has a value or is closed, or ctx ends.
func sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}
