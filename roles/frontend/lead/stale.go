package lead

import (
	"io"
	"net"
	"net/http"
	"time"

	"eucad/net/stale"
)

const (
	// refusedLate is the value of refusedHeader for a call that may be stale. The standby checks its client, and sends
	// the call again at once.
	refusedLate = "late"

	// silentBodyTime is longer than a standby waits for its client, so it ends only the uploads of a standby that hangs.
	silentBodyTime = 15 * time.Second
)

// refuseForwarded tells a standby that its call was not started.
func refuseForwarded(w http.ResponseWriter, reason string) {
	w.Header().Set(refusedHeader, reason)
	w.Header().Set("Content-Length", "0")
	w.WriteHeader(http.StatusMisdirectedRequest)
}

// inTime reports whether a forwarded call has met its deadline. The first of a term has not: the standby learns the
// leader's clock from the refusal.
func inTime(w http.ResponseWriter, r *http.Request) bool {
	text := r.Header.Get(stale.DeadlineHeader)
	if text == "" {
		return true
	}
	delete(r.Header, stale.DeadlineHeader)
	w.Header().Set(stale.ClockHeader, stale.Now().String())
	deadline := stale.ParseTime(text)
	return deadline.Local() && !deadline.Passed()
}

// A confirmedBody withholds the end of a request's body from the leader if the client has gone.
type confirmedBody struct{ r *http.Request }

func (b confirmedBody) Read(p []byte) (int, error) {
	n, err := b.r.Body.Read(p)
	if err == io.EOF || b.r.ContentLength < 0 { // only a body of known length returns EOF with its last bytes
		if err := stale.Confirm(b.r.Context()); err != nil {
			return 0, err
		}
	}
	return n, err
}

// A timelyBody is a forwarded body that fails after a silence of silentBodyTime.
type timelyBody struct{ io.ReadCloser }

func (b timelyBody) Read(p []byte) (int, error) {
	began := time.Now()
	n, err := b.ReadCloser.Read(p)
	if time.Since(began) > silentBodyTime {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

// abort closes a link so that the leader does not start its call.
func (l *link) abort() { stale.Abort(l.Conn) }

// NetConn is for net/stale.
func (c *watchedConn) NetConn() net.Conn { return c.Conn }
