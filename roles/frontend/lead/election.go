package lead

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/roles/peer"
	"eucad/store/base/backoff"
	"eucad/store/sql/postgres"
)

const (
	beatEvery  = time.Second            // each front end renews its registration
	renewEvery = 500 * time.Millisecond // the leader writes a heartbeat

	// leaseTime is how long after sending a successful heartbeat the leader answers. takeoverTime is how long a
	// standby must see no heartbeat. The difference allows for clocks that run at different rates.
	leaseTime    = 6 * time.Second
	takeoverTime = 10 * time.Second

	// These are the same for a heartbeat that asks for a short lease, and a leader that has crashed (crash.go). When a
	// short lease runs out, the leader holds calls, and still keeps its term until leaseTime.
	shortLeaseTime    = 1750 * time.Millisecond
	crashTakeoverTime = 2 * time.Second

	// A heartbeat asks for a short lease only if the last successful one was sent within promptTime. A slow database
	// could not renew it in time.
	promptTime = 750 * time.Millisecond

	// successorTime is how long the others leave the lead to the front end that a handover named.
	successorTime = 3 * time.Second

	pollEvery    = 250 * time.Millisecond // a standby reads the leader row
	minPollEvery = 25 * time.Millisecond  // while calls wait for a leader
	queryTime    = 5 * time.Second        // enough to skip two dead database hosts
	admitEvery   = 10 * time.Second

	// failureTime is how long a failed term keeps handovers away from a front end. The cause may have passed.
	failureTime = 10 * time.Minute
)

// An election is a member's part in choosing the leader. Its state belongs to the goroutine of run.
type election struct {
	*member
	conn *postgres.Election

	retired chan struct{} // closed once the member is stopping and no longer leads
	fatal   error

	seen    postgres.Leader
	since   time.Time // when seen was first read; zero before the first read
	crashed bool      // as of the last read; see hasCrashed

	rollback rollbackWatch

	term     *term // until it is completely closed
	lastTerm int64 // the last that this process held

	registered  time.Time
	announced   postgres.Member
	unreachable error // it has no address, so no handover may choose it

	admitted time.Time // when Options.Admit was last called
	refusal  error     // and its result

	failure  error // of the last term
	failedAt time.Time
	backoff  time.Duration
}

func newElection(m *member) *election {
	return &election{member: m, conn: m.db.Election(), retired: make(chan struct{})}
}

// run takes part until ctx ends. Once candidate ends it hands over and only follows the leader. It calls stop after
// a fatal error.
func (e *election) run(ctx, candidate context.Context, stop func()) {
	defer e.conn.Close()
	defer context.AfterFunc(candidate, e.poll.Wake)()
	for retired := false; ctx.Err() == nil; {
		began := time.Now()
		e.noteEndOfTerm()
		if e.fatal != nil {
			stop()
		}
		retiring := candidate.Err() != nil && (e.term == nil || e.term.hasResigned())
		err := e.step(ctx, candidate)
		if retiring && !retired { // after a step that has registered it as stopped, so that no handover chooses it
			retired = true
			close(e.retired)
		}
		if ctx.Err() != nil {
			break
		}
		e.noteDatabase(err)
		e.noteProblem()
		period := e.period(began, err)
		sleep(ctx, minPollEvery-time.Since(began), nil)
		sleep(ctx, period-time.Since(began), e.poll)
	}
	if e.term != nil {
		<-e.term.closed
	}
}

// period returns the time from a step that began then, and ended with err, to the next.
func (e *election) period(began time.Time, err error) time.Duration {
	switch {
	case e.leads():
		return renewEvery
	case err != nil:
		return beatEvery
	}
	if left := crashTakeoverTime - began.Sub(e.since); left > 0 {
		return min(left, pollEvery)
	}
	return pollEvery
}

func (e *election) leads() bool { return e.term != nil && e.term.Context().Err() == nil }

// step does one round of a leader or of a standby.
func (e *election) step(ctx, candidate context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	stopping := candidate.Err() != nil
	if e.leads() {
		if err := e.beat(ctx); err != nil {
			return err
		}
		return e.register(ctx, stopping)
	}
	err := e.observe(ctx)
	e.followLeader()
	if err != nil {
		return err
	}
	turn := !stopping && e.term == nil && e.hasTurn()
	// A front end that Admit refuses must not ask at every poll while nobody leads.
	if due := time.Since(e.admitted); !stopping && (due >= admitEvery || turn && (e.refusal == nil || due >= beatEvery)) {
		if err := e.admit(ctx); err != nil {
			return err
		}
	}
	if err := e.register(ctx, stopping); err != nil || !turn || e.refusal != nil {
		return err
	}
	return e.takeOver(ctx, candidate)
}

func (e *election) beat(ctx context.Context) error {
	sent := time.Now()
	short := e.term.shorten(sent)
	beats, err := e.conn.Beat(ctx, e.term.Term, short)
	switch {
	case err == nil:
		e.rollback.observe(postgres.Leader{Term: e.term.Number, Beats: beats})
		e.rollback.confirm()
		e.term.renew(lease{sent, short})
		e.router.wake()
	case errors.Is(err, postgres.ErrTermEnded):
		return nil
	}
	return err
}

func (e *election) observe(ctx context.Context) error {
	now, err := e.conn.Leader(ctx)
	if err != nil {
		return err
	}
	e.rollback.observe(now)
	if now != e.seen || e.since.IsZero() {
		e.seen, e.since = now, time.Now()
	}
	e.crashed, err = e.hasCrashed(ctx)
	return err
}

// followLeader forwards calls to the leader, as long as its heartbeats are seen.
func (e *election) followLeader() {
	l := e.seen
	if l.Holder == "" || l.Holder == e.name || l.Address == "" || time.Since(e.since) > leaseTime {
		e.router.follow(nil)
		return
	}
	if r := e.router.current().leader; r == nil || r.Term != l.Term {
		slog.Info("forwarding to the leader", "leader", l.Holder, "term", l.Term)
		e.router.follow(newRemote(l, e.dial))
	}
}

// hasTurn reports whether this front end may take over from the leader that it has seen.
func (e *election) hasTurn() bool {
	l, silence := e.seen, time.Since(e.since)
	switch {
	case l.Moved != "" || time.Since(e.failedAt) < e.backoff:
		return false
	case l.Holder == "":
		return l.Successor == "" || l.Successor == e.name || silence >= successorTime
	case l.Term == e.lastTerm && l.Holder == e.name: // its resignation did not reach the database
		return true
	case l.Holder == e.name && l.Address == e.address: // the lock on the state directory proves that process dead
		return silence >= crashTakeoverTime
	}
	return silence >= takeoverTime || e.crashed
}

// admit returns only errors of the database.
func (e *election) admit(ctx context.Context) error {
	if e.opt.Admit == nil {
		return nil
	}
	err := e.opt.Admit(ctx)
	if postgres.Unavailable(err) || err != nil && ctx.Err() != nil {
		return err
	}
	if e.admitted, e.refusal = time.Now(), err; errors.Is(err, config.ErrRestart) {
		e.fatal = err
	}
	return nil
}

func (e *election) takeOver(ctx, candidate context.Context) error {
	sent := time.Now()
	won, err := e.conn.TakeOver(ctx, e.seen, e.name, e.address)
	if errors.Is(err, postgres.ErrNotElected) {
		e.poll.Wake()
		return nil
	}
	if err != nil {
		return fmt.Errorf("take over: %w", err)
	}
	slog.Info("taking over as the leader", "term", won.Number, "previous", e.seen.Holder, "crashed", e.crashed)
	e.rollback.confirm()
	e.router.follow(nil)
	e.term, e.lastTerm = newTerm(e.member, won, sent), won.Number
	go e.term.run(candidate)
	return nil
}

// noteEndOfTerm forgets a failure once a term serves, and the term once it is closed.
func (e *election) noteEndOfTerm() {
	t := e.term
	if t == nil {
		return
	}
	if t.serving.Load() {
		e.failure = nil
	}
	select {
	case <-t.closed:
	default:
		return
	}
	e.term = nil
	e.conn.Close() // which releases the term's lock
	switch {
	case errors.Is(t.failure, config.ErrRestart):
		e.fatal = t.failure
	case t.failure == nil:
		e.backoff = 0
	case postgres.Unavailable(t.failure): // it is not this front end's fault
		e.failedAt, e.backoff = time.Now(), loop.RetryMin
	default: // the others get their turn meanwhile
		e.failure, e.failedAt = t.failure, time.Now()
		e.backoff = backoff.Next(e.backoff, loop.RetryMin, loop.RetryMax)
	}
}

// problem returns why this front end cannot lead, or nil.
func (e *election) problem() error {
	if e.seen.Moved != "" {
		return postgres.ErrMoved
	}
	if time.Since(e.failedAt) > failureTime {
		e.failure = nil
	}
	return cmp.Or(e.refusal, e.failure)
}

// register renews this front end's registration and reads the others', once a second and after each change.
func (e *election) register(ctx context.Context, stopping bool) error {
	own := postgres.Member{Name: e.name, Address: e.ownAddress(), Version: e.opt.FrontEnd.Version, Stopped: stopping}
	if e.listeners != nil && e.listeners.APIAddr(own.Address).IsValid() {
		own.API = e.listeners.APIAddr(own.Address).String()
	}
	if err := cmp.Or(e.problem(), e.unreachable, e.backendErr()); err != nil {
		own.Problem = err.Error()
	}
	if own == e.announced && time.Since(e.registered) < beatEvery-minPollEvery {
		return nil
	}
	sent := time.Now()
	if err := e.conn.Register(ctx, own); err != nil {
		return fmt.Errorf("register: %w", err)
	}
	all, err := e.conn.Members(ctx)
	if err != nil {
		return err
	}
	e.announced, e.registered = own, sent
	e.roster.update(all)
	if e.opt.Alone != nil {
		e.opt.Alone(len(all) == 1)
	}
	if e.unreachable = nil; e.ownAddress() == "" && len(all) > 1 {
		e.unreachable = errors.New("the other front ends do not know where to reach it")
	}
	e.troubles.Note("this front end's address", e.unreachable,
		"set --peer-listen to this host's address, such as 10.0.0.1:8774")
	return nil
}

// ownAddress returns where other hosts reach this one. If it listens on all addresses, that is the one from which it
// reaches the database, or else another front end: the database may be behind a proxy on loopback.
func (e *election) ownAddress() string {
	if e.address != "" {
		return e.address
	}
	at, err := netip.ParseAddrPort(e.cfg.PeerListen)
	switch local := e.conn.LocalAddr(); {
	case err != nil || !at.Addr().IsUnspecified():
		e.address = e.cfg.PeerListen
	case local.IsGlobalUnicast():
		e.address = netip.AddrPortFrom(local, at.Port()).String()
	case !e.leads(): // the leader row keeps the address with which the term began
		if local := e.addrTowardOthers(); local.IsGlobalUnicast() {
			e.address = netip.AddrPortFrom(local, at.Port()).String()
		}
	}
	return e.address
}

func (e *election) addrTowardOthers() netip.Addr {
	for _, f := range e.roster.list("", 0) {
		if _, err := netip.ParseAddrPort(f.Address); err != nil || f.Name == e.name {
			continue
		}
		if local, err := peer.AddrToward(f.Address); err == nil {
			return local
		}
	}
	return netip.Addr{}
}

func (e *election) noteDatabase(err error) {
	e.troubles.Note("the database", err, "check that "+e.db.String()+" has a primary server that this host can reach, "+
		"and check the password; API calls fail until then, and guests keep running")
	e.router.setOutage(err)
}

func (e *election) noteProblem() {
	e.troubles.Note("this front end's ability to lead", e.problem(), "fix the cause, then run: systemctl restart eucad")
	e.troubles.Note("this front end's access to objects", e.backendErr(),
		"check the S3 service that AWS_ENDPOINT_URL_S3 names on this host, and the credentials")
	e.troubles.Note("the content of the database", e.rollback.lost, "find out why the failover lost commits, and see "+
		"docs/reference/failures.md#if-the-database-loses-commits; a restart of eucad clears this")
	e.troubles.Note("the connection to the leader", e.router.current().leader.problem(),
		"check that this host can reach the leader's --peer-listen address, and that it has joined the cloud")
}
