package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"eucad/net/guard"
	"eucad/roles/config"
)

// Listeners are the sockets of a front end that has a database. They stay open for the life of the process, while
// each term has a FrontEnd of its own; see roles/frontend/lead.
type Listeners struct {
	SSH      net.Listener // nil without --serial-ssh
	CABundle string       // see admin.Credentials

	proxies             guard.Proxies
	api, console, admin net.Listener // console is nil without --console
	apiTLS, consoleTLS  atomic.Pointer[tls.Config]
}

// Listen claims the addresses of the API, the web console and serial SSH, and the admin socket. It needs no database.
func Listen(ctx context.Context, cfg config.Config, opt Sources) (_ *Listeners, err error) {
	s, l := &Sockets{Config: cfg, opt: opt}, &Listeners{proxies: cfg.TrustedProxies}
	defer func() {
		if err != nil {
			s.Close()
			l.Close()
		}
	}()
	if err := s.listen(ctx); err != nil {
		return nil, err
	}
	l.api, l.console, l.CABundle = s.API, s.console, s.CABundle
	l.UseCertificates(s)
	if cfg.SerialSSH != "" {
		if l.SSH, err = net.Listen("tcp", cfg.SerialSSH); err != nil {
			return nil, fmt.Errorf("listen for --serial-ssh: %w", err)
		}
	}
	if l.admin, err = Unix(filepath.Join(cfg.Dir, "eucad.sock")); err != nil {
		return nil, fmt.Errorf("listen on the admin socket: %w", err)
	}
	slog.Info("listening", "endpoint", s.Config.Endpoint, "console", s.Config.ConsoleURL)
	return l, nil
}

// APIAddr returns where guests reach the API of this host, whose peer API is at peers. It is zero if they cannot.
func (l *Listeners) APIAddr(peers string) netip.AddrPort { return ownAPIAddr(l.api.Addr(), peers) }

// Ports returns the ports of the API and of the console, which must be enabled.
func (l *Listeners) Ports() (api, console int) {
	return l.api.Addr().(*net.TCPAddr).Port, l.console.Addr().(*net.TCPAddr).Port
}

// UseCertificates makes new connections use the certificates of s.
func (l *Listeners) UseCertificates(s *Sockets) {
	l.apiTLS.Store(s.tls)
	l.consoleTLS.Store(s.consoleTLS)
}

// Serve serves HTTP until ctx ends, and then lets the calls under way finish.
func (l *Listeners) Serve(ctx context.Context, api, console, admin http.Handler) error {
	g, ctx := errgroup.WithContext(ctx)
	public := func(socket net.Listener, current *atomic.Pointer[tls.Config], h http.Handler) {
		var secure *tls.Config
		if current.Load() != nil {
			secure = &tls.Config{MinVersion: tls.VersionTLS12,
				GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }}
		}
		g.Go(func() error { return servePublic(ctx, socket, secure, l.proxies.Handler(h)) })
	}
	public(l.api, &l.apiTLS, api)
	if l.console != nil {
		public(l.console, &l.consoleTLS, console)
	}
	g.Go(func() error { return Serve(ctx, &http.Server{Handler: admin, ReadHeaderTimeout: headerTime}, l.admin) })
	return g.Wait()
}

// Close closes the sockets.
func (l *Listeners) Close() {
	for _, socket := range []net.Listener{l.api, l.console, l.admin, l.SSH} {
		if socket != nil {
			socket.Close() // Serve may have closed it already
		}
	}
}

// claim listens at addr. If the process owns the sockets, it returns a listener that has the address of the one that
// pick returns, and that accepts only the connections which it is handed.
func (s *Sockets) claim(addr string, pick func(*Listeners) net.Listener) (net.Listener, error) {
	if s.opt.Listeners == nil {
		if s.opt.ListenAPI != nil && s.API == nil { // the API's address is the first
			return s.opt.ListenAPI(addr)
		}
		return net.Listen("tcp", addr)
	}
	socket := pick(s.opt.Listeners)
	if socket == nil {
		return nil, errors.New("the process does not listen there")
	}
	return NewHanded(socket.Addr(), make(chan net.Conn)), nil
}

// Handed is a listener whose connections others have accepted.
type Handed struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewHanded returns a listener that claims to be at addr, and accepts what is sent to conns.
func NewHanded(addr net.Addr, conns chan net.Conn) *Handed {
	return &Handed{addr: addr, conns: conns, closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *Handed) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Handed) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *Handed) Addr() net.Addr { return l.addr }

// ServeSerialSSH passes a connection of Listeners.SSH, of this or another front end, to the SSH server.
func (s *Sockets) ServeSerialSSH(c net.Conn) {
	if l, ok := s.SSH.(*Handed); ok {
		select {
		case l.conns <- c:
			return
		case <-l.closed:
		}
	}
	c.Close()
}
