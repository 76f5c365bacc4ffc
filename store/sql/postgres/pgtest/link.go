package pgtest

import (
	"bytes"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"eucad/store/sql/postgres"
)

// A Link is a client's unreliable way to a database. It has no goroutines, so it works in virtual time.
type Link struct {
	Database *postgres.Database // reached through the link

	loseCommit atomic.Bool

	mu    sync.Mutex
	cut   bool
	conns []net.Conn
}

// NewLink returns a link to db that works until it is told otherwise.
func NewLink(db *postgres.Database) *Link {
	l := &Link{}
	l.Database = db.Through(func(c net.Conn) (net.Conn, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.cut {
			return nil, errors.Join(errors.New("the link is cut"), c.Close())
		}
		l.conns = append(l.conns, c)
		return &linkConn{Conn: c, link: l}, nil
	})
	return l
}

// SetCut breaks all connections and refuses new ones, or accepts them again.
func (l *Link) SetCut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut = cut; cut {
		for _, c := range l.conns {
			c.Close()
		}
		l.conns = nil
	}
}

// LoseCommit lets the server execute the next COMMIT, and breaks its connection instead of delivering the answer.
func (l *Link) LoseCommit() { l.loseCommit.Store(true) }

type linkConn struct {
	net.Conn
	link   *Link
	losing atomic.Bool
}

func (c *linkConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("\x00COMMIT\x00")) && c.link.loseCommit.CompareAndSwap(true, false) {
		c.losing.Store(true)
	}
	return c.Conn.Write(b)
}

func (c *linkConn) Read(b []byte) (int, error) {
	var answer []byte
	for {
		n, err := c.Conn.Read(b)
		if !c.losing.Load() || err != nil {
			return n, err
		}
		if answer = append(answer, b[:n]...); bytes.Contains(answer, []byte("Z\x00\x00\x00\x05")) { // ReadyForQuery
			return 0, errors.Join(errors.New("the answer to COMMIT was lost"), c.Close())
		}
	}
}
