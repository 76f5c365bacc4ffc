package lead

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"eucad/net/stale"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/sql/postgres"
)

const (
	// linkProtocol is HTTP/1.1 with an originHeader, inside an upgraded connection to the leader's peer API.
	linkProtocol = "eucad-forward"

	linkBuffer   = 32 << 10 // also bounds the header of a response
	maxIdleLinks = 128
	dialTime     = 3 * time.Second

	// linkLife keeps a link from being reused near the end of the certificate that opened it.
	linkLife = time.Hour

	// graceTime is how long a former leader may be silent on a link that has a call.
	graceTime = 2 * time.Second
)

// A remote is the leader of one term, as a standby reaches it.
type remote struct {
	postgres.Leader
	dial func(context.Context, postgres.Leader) (net.Conn, error)

	retired atomic.Bool
	clock   stale.RemoteClock

	mu   sync.Mutex
	idle []*link
	busy map[*link]struct{}

	dialErr                error // of the last dial
	failingSince, failedAt time.Time
}

// A link is a connection to the leader. It carries one call at a time.
type link struct {
	net.Conn
	remote *remote
	opened time.Time
	in     *bufio.Reader
}

func newRemote(l postgres.Leader, dial func(context.Context, postgres.Leader) (net.Conn, error)) *remote {
	return &remote{Leader: l, dial: dial, busy: map[*link]struct{}{}}
}

// dialPeer opens a link by peer TLS. Every front end has the cloud's CA, so it issues its own certificate.
func (m *member) dialPeer(ctx context.Context, leader postgres.Leader) (net.Conn, error) {
	dir := filepath.Join(m.cfg.Dir, "ca")
	if _, err := os.Stat(dir); err != nil { // OpenCA would create the CA of another cloud
		return nil, err
	}
	ca, err := peer.OpenCA(dir)
	if err != nil {
		return nil, err
	}
	creds, err := (&peer.Authority{CA: ca, Deny: m.opt.Deny}).Credentials(ctx, m.name)
	if err != nil {
		return nil, err
	}
	client := peer.NewClient(peer.ClientOptions{Address: leader.Address, Credentials: creds,
		Peer: peer.Identity{Role: peer.FrontEnd, Name: leader.Holder}, Version: m.opt.FrontEnd.Version})
	defer client.Close()
	return client.Connect(ctx, plan.ForwardPath, linkProtocol)
}

// take returns a link for one call. The caller passes it to release.
func (r *remote) take() (*link, error) {
	r.mu.Lock()
	var l *link
	if n := len(r.idle); n > 0 {
		l, r.idle = r.idle[n-1], r.idle[:n-1]
	}
	r.mu.Unlock()
	if l != nil && time.Since(l.opened) > linkLife {
		l.Close()
		return r.take()
	}
	if l == nil {
		ctx, cancel := context.WithTimeout(context.Background(), dialTime)
		defer cancel()
		conn, err := r.dial(ctx, r.Leader)
		if r.noteDial(err); err != nil {
			return nil, err
		}
		l = &link{Conn: conn, remote: r, opened: time.Now()}
		l.in = bufio.NewReaderSize(l, linkBuffer)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.busy[l] = struct{}{}
	return l, nil
}

// noteDial records the result of a dial.
func (r *remote) noteDial(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dialErr == nil {
		r.failingSince = time.Now()
	}
	r.failedAt, r.dialErr = time.Now(), err
}

// problem returns why a leader cannot be reached although it has had time to open. r may be nil.
func (r *remote) problem() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dialErr == nil || r.failedAt.Sub(r.failingSince) < holdTime-2*retryEvery {
		return nil
	}
	return fmt.Errorf("cannot forward calls to %s: %w", r.Holder, r.dialErr)
}

// release keeps a link for the next call, or closes it.
func (r *remote) release(l *link, reuse bool) {
	r.mu.Lock()
	delete(r.busy, l)
	if reuse = reuse && !r.retired.Load() && len(r.idle) < maxIdleLinks; reuse {
		r.idle = append(r.idle, l)
	}
	r.mu.Unlock()
	if !reuse {
		l.Close()
	}
}

// closeIdle closes the links that have no call.
func (r *remote) closeIdle() {
	r.mu.Lock()
	idle := r.idle
	r.idle = nil
	r.mu.Unlock()
	for _, l := range idle {
		l.Close()
	}
}

// retire is called when the leader's term is over. Responses that are still arriving may finish.
func (r *remote) retire() {
	r.mu.Lock()
	r.retired.Store(true)
	for l := range r.busy {
		l.bound()
	}
	r.mu.Unlock()
	r.closeIdle()
}

func (l *link) bound() {
	if l.remote.retired.Load() {
		l.SetDeadline(time.Now().Add(graceTime))
	}
}

func (l *link) Read(b []byte) (int, error) {
	l.bound()
	return l.Conn.Read(b)
}

func (l *link) Write(b []byte) (int, error) {
	l.bound()
	return l.Conn.Write(b)
}
