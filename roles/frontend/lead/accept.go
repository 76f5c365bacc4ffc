package lead

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"eucad/api/admin"
	"eucad/net/guard"
	"eucad/net/stale"
	"eucad/roles/peer"
)

// lingerTime is how long a stopping front end waits for the standbys to close their links.
const lingerTime = 2 * time.Second

// A linkServer serves the links of standbys. It outlives terms, so that a call which arrives after a resignation gets
// a refusal. A closed link would leave the standby unsure whether the call was executed.
type linkServer struct {
	server   *http.Server
	listener *pushListener
	open     sync.WaitGroup
}

func (s *linkServer) init(h http.Handler) {
	s.listener = newPushListener()
	s.server = &http.Server{Handler: h, ErrorLog: slog.NewLogLogger(slog.Default().Handler(), slog.LevelDebug)}
	stale.Protect(s.server, func(w http.ResponseWriter, _ *http.Request) { refuseForwarded(w, refusedLate) })
}

func (s *linkServer) serve() { s.server.Serve(s.listener) }

// add serves a link. The channel is closed when the link is.
func (s *linkServer) add(c net.Conn) <-chan struct{} {
	closed := make(chan struct{})
	s.open.Add(1)
	s.listener.push(&watchedConn{c, sync.OnceFunc(func() {
		close(closed)
		s.open.Done()
	})})
	return closed
}

// close is called after the last term.
func (s *linkServer) close() {
	s.listener.Close()
	left := make(chan struct{})
	go func() {
		s.open.Wait()
		close(left)
	}()
	sleep(context.Background(), lingerTime, left)
	s.server.Close()
}

// acceptLink serves plan.ForwardPath. The peer server has checked that the caller is a front end.
func (t *term) acceptLink(w http.ResponseWriter, r *http.Request) {
	c, err := peer.Upgrade(w, r, linkProtocol)
	if err != nil {
		peer.ServeError(w, r, err)
		return
	}
	select {
	case <-t.m.links.add(c):
	case <-r.Context().Done():
		if t.serving.Load() && t.Context().Err() == nil { // the standby was removed, or its certificate has expired
			c.Close()
		}
	}
}

// serveForwarded answers a call on a link. It never forwards or holds one: the standby tries again.
func (m *member) serveForwarded(w http.ResponseWriter, r *http.Request) {
	o, err := parseOrigin(r.Header.Get(originHeader))
	if err != nil {
		w.Header().Set("Connection", "close")
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	refuse := func(reason string) {
		if o.streamed {
			w.Header().Set("Connection", "close") // or the server would wait for the body
		}
		refuseForwarded(w, reason)
	}
	if !inTime(w, r) {
		refuse(refusedLate)
		return
	}
	rt, leave := m.router.enter()
	if rt.term == nil {
		refuse("true")
		return
	}
	if rt.term.handlers[o.service] == nil {
		leave()
		rt.term.acceptSSH(w, o)
		return
	}
	if o.streamed && !expectsContinue(r) {
		w.WriteHeader(http.StatusContinue)
	}
	answer := &response{ResponseWriter: guard.Patient(w), verdict: &guard.Verdict{}}
	ctx := answer.verdict.Record(r.Context())
	if o.service == adminService { // an operator's pager may stop reading for any time
		answer.ResponseWriter, ctx = w, admin.FromStandby(ctx, admin.Standby{CABundle: o.caBundle})
	}
	r = r.WithContext(ctx)
	if o.streamed && o.service != adminService {
		r.Body = timelyBody{r.Body}
	}
	o.apply(r)
	rt.term.answer(o.service, answer, r, leave)
}

// A pushListener accepts the connections that are pushed to it.
type pushListener struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func newPushListener() *pushListener {
	l := &pushListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() { close(l.closed) })
	return l
}

func (l *pushListener) push(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		c.Close()
	}
}

func (l *pushListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pushListener) Close() error   { l.close(); return nil }
func (l *pushListener) Addr() net.Addr { return &net.TCPAddr{} }

// A watchedConn calls closed after Close.
type watchedConn struct {
	net.Conn
	closed func()
}

func (c *watchedConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// A bufferedConn is a connection that has been read through a buffer.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.in.Read(b) }
