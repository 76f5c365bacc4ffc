package guard

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/sys/unix"
)

const (
	headerTime = 10 * time.Second // for a handshake, and for the header of a request
	idleTime   = 2 * time.Minute  // between requests
	maxHeader  = 64 << 10         // a launch with its user data in a GET

	// A body has bodyTime, and more for what has come of it, but is never silent for longer.
	bodyTime = 10 * time.Second
	bodyRate = 8 << 10 // bytes a second

	// maxUnsent limits what the kernel holds for a slow reader. A few hundred full send buffers would use up the
	// host's memory for TCP, which stalls all connections.
	maxUnsent = 128 << 10

	// WriteTime is how long one write may wait for who reads.
	WriteTime = 30 * time.Second
)

// Server returns a server for connections that came by Listen. A request that h
// does not call Trust for has the next one on its connection wait.
func (g *Guard) Server(h http.Handler) *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true) // with HTTP/2 a connection is as many as it likes
	return &http.Server{
		Handler:           bounded(h),
		Protocols:         protocols,
		ReadHeaderTimeout: headerTime,
		IdleTimeout:       idleTime,
		MaxHeaderBytes:    maxHeader,
		ConnContext:       limitUnsent,
		ErrorLog:          slog.NewLogLogger(slog.Default().Handler(), slog.LevelDebug),
	}
}

// limitUnsent is Context, and applies maxUnsent to the connection.
func limitUnsent(ctx context.Context, c net.Conn) context.Context {
	ctx = Context(ctx, c)
	if c, ok := ctx.Value(connKey{}).(*conn); ok && c.raw != nil {
		// This fails only for a closed connection.
		_ = c.raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
		})
	}
	return ctx
}

// bounded bounds the time that whoever sends the request, or reads the answer, takes.
func bounded(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, ok := r.Context().Value(connKey{}).(*conn)
		if ok && !c.wait(r) {
			return
		}
		rc := http.NewResponseController(w)
		if r.ContentLength != 0 {
			b := &body{ReadCloser: r.Body, rc: rc, until: time.Now().Add(bodyTime)}
			rc.SetReadDeadline(b.until) // also for what h does not read
			r.Body = b
		}
		patient := &patientWriter{ResponseWriter: w, rc: rc}
		if h.ServeHTTP(patient, r); patient.hijacked { // the connection may outlive the handler
			return
		}
		rc.SetWriteDeadline(time.Now().Add(WriteTime)) // for the rest; the server takes it back
		if ok {
			c.count()
		}
	})
}

// wait has a request wait whose connection rests. It returns false when that has ended.
func (c *conn) wait(r *http.Request) bool {
	d := time.Until(c.rest)
	if d <= 0 {
		return true
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-r.Context().Done():
		return false
	}
}

// count notes whether somebody vouched for the request that has been served.
func (c *conn) count() {
	c.g.mu.Lock()
	defer c.g.mu.Unlock()
	if c.refused++; c.vouched {
		c.vouched, c.refused = false, 0
	}
	c.rest = time.Now().Add(min(time.Duration(max(0, c.refused-restAfter))*restStep, restMost))
}

// A body has to arrive at a rate.
type body struct {
	io.ReadCloser
	rc    *http.ResponseController
	until time.Time
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.until = b.until.Add(time.Duration(n) * time.Second / bodyRate)
	next := time.Now().Add(bodyTime)
	if b.until.Before(next) {
		next = b.until
	}
	if err != nil { // at its end the server reads on, to learn whether the client is still there
		next = time.Time{}
	}
	b.rc.SetReadDeadline(next)
	return n, err
}

// Patient returns w with a bound on how long each write waits for who reads.
func Patient(w http.ResponseWriter) http.ResponseWriter {
	return &patientWriter{ResponseWriter: w, rc: http.NewResponseController(w)}
}

type patientWriter struct {
	http.ResponseWriter
	rc       *http.ResponseController
	hijacked bool
}

// Hijack implements http.Hijacker.
func (w *patientWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := w.rc.Hijack()
	w.hijacked = err == nil
	return c, buffers, err
}

func (w *patientWriter) Write(b []byte) (n int, err error) {
	err = w.bounded(func() error { n, err = w.ResponseWriter.Write(b); return err })
	return n, err
}

// FlushError is for http.ResponseController.
func (w *patientWriter) FlushError() error { return w.bounded(w.rc.Flush) }

// bounded leaves no deadline behind: what passes may pause.
func (w *patientWriter) bounded(write func() error) error {
	if err := w.rc.SetWriteDeadline(time.Now().Add(WriteTime)); err != nil {
		return err
	}
	err := write()
	return errors.Join(err, w.rc.SetWriteDeadline(time.Time{}))
}

// Unwrap is for http.ResponseController.
func (w *patientWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
