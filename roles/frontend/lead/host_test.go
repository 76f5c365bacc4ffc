package lead

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/net/guard"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// A cluster is three front ends in virtual time. Pipes replace their network, but PostgreSQL is real.
type cluster struct {
	*site
	mu    sync.Mutex
	hosts map[string]*host
}

var names = []string{"a", "b", "c"}

// backgroundCloseTime is how long pgx may take to close a broken connection. It does so in a goroutine that outlives
// the front end, and first dials the server to cancel the query.
const backgroundCloseTime = 15 * time.Second

// A host is one life of a front end's process.
type host struct {
	*member
	database *pgtest.Link
	api      *pushListener
	stop     func() error // as SIGTERM does

	loseAnswer atomic.Bool  // of the next call that is forwarded to it
	rejects    atomic.Bool  // a firewall refuses connections to it
	latency    atomic.Int64 // of all that it receives

	mu     sync.Mutex
	dead   bool
	frozen bool
	cutOff chan struct{} // nil if packets pass; closed when they do again
	conns  []net.Conn
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{site: newSite(t), hosts: map[string]*host{}}
	t.Cleanup(func() {
		for _, h := range c.hosts {
			h.heal()
			if err := h.stop(); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(backgroundCloseTime) // virtual time stops when the test ends, and a sleeper then fails it
	})
	c.start("a")
	c.awaitLeader("a")
	c.start("b")
	c.start("c")
	c.expect(c.client("b").s3("PUT", "/bucket", nil), 200, "")
	time.Sleep(2 * beatEvery) // all know each other
	return c
}

func (c *cluster) host(name string) *host {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hosts[name]
}

func (c *cluster) start(name string, change ...func(*Options)) {
	db, err := postgres.Parse(c.url, "")
	c.must(err)
	h := &host{api: newPushListener()}
	h.database = pgtest.NewLink(db.Through(h.attachDatabase))
	o := c.options(name)
	o.FrontEnd.Silent = true
	for _, f := range change {
		f(&o)
	}
	h.member = newMember(c.config(name), o, h.database.Database)
	h.address = name
	h.dial = func(ctx context.Context, l postgres.Leader) (net.Conn, error) {
		leader := c.host(l.Address)
		if err := leader.accept(ctx); err != nil {
			return nil, err
		}
		near, far := net.Pipe()
		near, err1 := h.attach(near)
		far, err2 := leader.attach(far)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		leader.links.add(lossyConn{far, &leader.loseAnswer})
		return near, nil
	}
	server := guard.New().Server(h.handler(apiService))
	go server.Serve(h.api)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- h.run(ctx) }()
	h.stop = sync.OnceValue(func() error {
		cancel()
		return errors.Join(<-done, server.Shutdown(context.Background()))
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts[name] = h
}

// client uses a new connection for each call. Those are on the host itself, and so never cut off.
func (c *cluster) client(name string) client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		c.host(name).api.push(far)
		return near, nil
	}
	return client{c.site, &http.Client{Timeout: 20 * time.Second,
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}, "http://localhost"}
}

// admin calls the admin API of a front end, and reads a successful answer into v.
func (c *cluster) admin(name, method, path string, v any) answer {
	w := httptest.NewRecorder()
	c.host(name).adminHandler().ServeHTTP(w, httptest.NewRequest(method, path, nil))
	if w.Code == http.StatusOK && v != nil {
		c.must(json.Unmarshal(w.Body.Bytes(), v))
	}
	return answer{w.Code, w.Header(), w.Body.String()}
}

// awaitLeader returns the leader once a front end gets its answer.
func (c *cluster) awaitLeader(through string, not ...string) admin.FrontEnd {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(10 * time.Millisecond) {
		var all []admin.FrontEnd
		c.admin(through, "GET", "/front-ends", &all)
		for _, f := range all {
			if f.Leader && (not == nil || f.Name != not[0]) {
				return f
			}
		}
	}
	c.t.Fatalf("nobody leads; troubles of %s: %v", through, c.admin(through, "GET", "/troubles", nil))
	return admin.FrontEnd{}
}

// handOver makes a front end the leader, and returns how long that took.
func (c *cluster) handOver(to string) time.Duration {
	c.t.Helper()
	began, was := time.Now(), c.awaitLeader(to).Name
	if was == to {
		return 0
	}
	c.expect(c.admin(to, "POST", "/front-ends/handover?to="+to, nil), 200, "")
	if got := c.awaitLeader(was, was).Name; got != to {
		c.t.Fatalf("%s leads after a handover to %s", got, to)
	}
	return time.Since(began)
}

// accept returns the error of a connection to the host's peer API.
func (h *host) accept(ctx context.Context) error {
	h.mu.Lock()
	dead := h.dead
	h.mu.Unlock()
	switch {
	case dead || h.rejects.Load():
		return syscall.ECONNREFUSED
	case h.isCutOff():
		sleep(ctx, 2*time.Second, nil)
		return syscall.ETIMEDOUT
	case h.serving() == nil: // only a leader listens
		return syscall.ECONNREFUSED
	}
	return nil
}

// serving returns the host's term, even if its lease has run out.
func (h *host) serving() *term {
	h.router.mu.Lock()
	defer h.router.mu.Unlock()
	return h.router.route.term
}

// sql runs a script in the schema of the election.
func (s *site) sql(script string) {
	s.t.Helper()
	db, err := postgres.Parse(s.url, "")
	s.must(err)
	conn, err := db.Connect(context.Background(), postgres.Control)
	s.must(err)
	defer conn.Close()
	s.must(conn.Script(script))
}

// endSession ends the leader's election session at the server. It waits for that, which takes no virtual time.
func (s *site) endSession() {
	s.t.Helper()
	s.sql(`SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND mode = 'ExclusiveLock'
		AND granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
	s.awaitSessionEnd()
}

func (s *site) awaitSessionEnd() {
	s.t.Helper()
	s.sql(`SET lock_timeout = '1min'; SELECT pg_advisory_xact_lock_shared(8773, term::int) FROM leader`)
}

// kill breaks all connections before the process can say anything.
func (h *host) kill() {
	h.mu.Lock()
	h.dead = true
	for _, c := range h.conns {
		c.Close()
	}
	h.mu.Unlock()
	h.api.Close()
}

// cut drops all packets until heal.
func (h *host) cut() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cutOff = make(chan struct{})
}

// freeze is cut for a process that notices nothing: no timeout ends a wait, and its term does not end.
func (h *host) freeze() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.cutOff, h.frozen = make(chan struct{}), true
	if t := h.serving(); t != nil {
		t.watchdog.Stop()
	}
}

func (h *host) heal() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cutOff != nil {
		close(h.cutOff)
	}
	h.cutOff, h.frozen = nil, false
}

// attach subjects a new connection to the host's faults.
func (h *host) attach(c net.Conn) (net.Conn, error) {
	h.mu.Lock()
	dead, cutOff := h.dead, h.cutOff != nil
	h.conns = append(h.conns, c)
	h.mu.Unlock()
	if cutOff {
		time.Sleep(2 * time.Second)
	}
	if dead || cutOff {
		return nil, errors.Join(errors.New("the host is unreachable"), c.Close())
	}
	f := &faultyConn{Conn: c, host: h, closed: make(chan struct{})}
	f.close = sync.OnceFunc(func() { close(f.closed) })
	return f, nil
}

// attachDatabase is attach for a connection whose writes must not wait. If one does, pgx starts a background read,
// which stops virtual time. The next read sends them.
func (h *host) attachDatabase(c net.Conn) (net.Conn, error) {
	c, err := h.attach(c)
	if err == nil {
		c.(*faultyConn).buffers = true
	}
	return c, err
}

func (h *host) isCutOff() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cutOff != nil
}

type faultyConn struct {
	net.Conn
	host     *host
	closed   chan struct{}
	close    func()
	deadline atomic.Pointer[time.Time]

	buffers bool // see attachDatabase
	unsent  []byte
}

// wait blocks while no packets pass.
func (c *faultyConn) wait() error {
	for {
		c.host.mu.Lock()
		cutOff, frozen := c.host.cutOff, c.host.frozen
		c.host.mu.Unlock()
		if cutOff == nil {
			return nil
		}
		if frozen {
			<-cutOff
			continue
		}
		if d := c.deadline.Load(); d != nil && !d.IsZero() && time.Now().After(*d) {
			return os.ErrDeadlineExceeded
		}
		select {
		case <-cutOff:
		case <-time.After(100 * time.Millisecond):
		case <-c.closed:
			return net.ErrClosed
		}
	}
}

func (c *faultyConn) Write(b []byte) (int, error) {
	if c.buffers && c.host.isCutOff() {
		c.unsent = append(c.unsent, b...)
		return len(b), nil
	}
	if err := c.wait(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *faultyConn) Read(b []byte) (int, error) {
	if err := c.wait(); err != nil {
		return 0, err
	}
	if unsent := c.unsent; unsent != nil {
		c.unsent = nil
		if _, err := c.Conn.Write(unsent); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(b)
	if err == nil {
		time.Sleep(time.Duration(c.host.latency.Load()))
		err = c.wait()
	}
	return n, err
}

func (c *faultyConn) SetDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetDeadline(t)
}

func (c *faultyConn) Close() error {
	c.close()
	return c.Conn.Close()
}

// A lossyConn breaks instead of delivering the next answer, if lose is set.
type lossyConn struct {
	net.Conn
	lose *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.lose.CompareAndSwap(true, false) {
		return 0, errors.Join(errors.New("the answer was lost"), c.Close())
	}
	return c.Conn.Write(b)
}

// A slowUpload sends the last byte of each body after a delay.
type slowUpload struct {
	http.RoundTripper
	delay time.Duration
}

func (s slowUpload) RoundTrip(r *http.Request) (*http.Response, error) {
	body := r.Body
	out, in := io.Pipe()
	go func() {
		io.CopyN(in, body, r.ContentLength-1)
		time.Sleep(s.delay)
		io.Copy(in, body)
		in.Close()
	}()
	r.Body = out
	return s.RoundTripper.RoundTrip(r)
}
