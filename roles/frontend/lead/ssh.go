package lead

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"eucad/net/guard"
	"eucad/roles/peer"
)

// serveSSH passes the connections of --serial-ssh to the leader's SSH server, until ctx ends.
func (m *member) serveSSH(ctx context.Context, l net.Listener) error {
	// The leader's SSH server limits its connections itself, and knows which have logged in. Only the others need a
	// limit here.
	others := newPushListener()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var conns sync.WaitGroup
	defer conns.Wait()
	defer others.Close()
	conns.Go(func() {
		for limited := guard.New().Listen(others, guard.Source); ; {
			c, err := limited.Accept()
			if err != nil {
				return
			}
			conns.Go(func() { m.routeSSH(ctx, c) })
		}
	})
	for ctx.Err() == nil {
		c, err := l.Accept()
		switch t := m.router.current().term; {
		case err != nil: // the process may be out of file descriptors for a moment
			slog.Debug("cannot accept an SSH connection", "err", err)
			sleep(ctx, retryEvery, nil)
		case t != nil:
			t.frontEnd.Sockets.ServeSerialSSH(c)
		default:
			others.push(c)
		}
	}
	return nil
}

func (m *member) routeSSH(ctx context.Context, c net.Conn) {
	_, ok := m.await(func(rt route, leave func()) bool {
		if rt.term == nil {
			return rt.leader.forwardSSH(ctx, c)
		}
		leave()
		rt.term.frontEnd.Sockets.ServeSerialSSH(c)
		return true
	})
	if !ok {
		c.Close()
	}
}

// forwardSSH returns false, and has read nothing from c, if the leader does not accept the connection.
func (r *remote) forwardSSH(ctx context.Context, c net.Conn) bool {
	l, err := r.take()
	if err != nil {
		return false
	}
	defer r.release(l, false)
	o := origin{service: sshService, source: c.RemoteAddr().String()}
	if _, err := fmt.Fprintf(l, "GET / HTTP/1.1\r\nHost: eucad\r\n%s: %s\r\n\r\n", originHeader, o); err != nil {
		return false
	}
	if res, err := http.ReadResponse(l.in, nil); err != nil || res.StatusCode != http.StatusSwitchingProtocols {
		return false
	}
	peer.Splice(ctx, c, bufferedConn{l, l.in})
	return true
}

// acceptSSH turns a link into a connection to the SSH server.
func (t *term) acceptSSH(w http.ResponseWriter, o origin) {
	source, err := netip.ParseAddrPort(o.source)
	if err != nil || o.service != sshService {
		http.Error(w, "the leader cannot serve this forwarded call", http.StatusBadRequest)
		return
	}
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	if _, err := io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\n\r\n"); err != nil {
		c.Close()
		return
	}
	t.frontEnd.Sockets.ServeSerialSSH(sourcedConn{c, net.TCPAddrFromAddrPort(source)})
}

// A sourcedConn has the address of the client behind a standby.
type sourcedConn struct {
	net.Conn
	source net.Addr
}

func (c sourcedConn) RemoteAddr() net.Addr { return c.source }
