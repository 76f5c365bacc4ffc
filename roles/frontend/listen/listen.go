// Package listen opens the front end's sockets, chooses their TLS certificates, and serves HTTP on them.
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
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/acme/autocert"

	"eucad/api/protocol"
	"eucad/net/guard"
	"eucad/net/stale"
	"eucad/roles/config"
	"eucad/roles/frontend/runner"
	"eucad/store/backup"
	"eucad/store/base/crash"
	"eucad/store/base/trouble"
	"eucad/store/sql/sqlite"
)

const (
	shutdownTime = 5 * time.Second  // for answers under way, when the front end ends
	headerTime   = 10 * time.Second // for administrators' requests
)

// Sources say where a front end's sockets and certificates come from.
type Sources struct {
	Silent    bool           // opens no sockets: requests arrive in this process. Nothing else changes.
	Listeners *Listeners     // of a member of a group, which roles/frontend/lead serves; nil: it opens its own
	ACME      autocert.Cache // keeps the account and the certificates of --acme; nil: a directory does

	// ListenAPI opens the API's listener in place of net.Listen, so that it can outlive the process.
	ListenAPI func(address string) (net.Listener, error)
}

// Sockets are those of one front end: its own, or stand-ins for the process's Listeners.
type Sockets struct {
	Config   config.Config // with the URLs and addresses that follow from the sockets
	API, SSH net.Listener  // nil if it is silent; SSH also without --serial-ssh
	CABundle string        // file with the API's CA; "" when clients know it without
	Troubles *trouble.List // must be set before it serves

	opt             Sources
	console         net.Listener // nil without --console
	tls, consoleTLS *tls.Config  // nil: plain HTTP
}

// Open claims the addresses of the API and the web console.
func Open(ctx context.Context, cfg config.Config, opt Sources) (*Sockets, error) {
	s := &Sockets{Config: cfg, opt: opt}
	if opt.Silent {
		return s, nil
	}
	if err := s.listen(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// listen claims the API's address, and derives the endpoint from it unless one is configured.
func (s *Sockets) listen(ctx context.Context) (err error) {
	if s.API, err = s.claim(s.Config.Listen, func(l *Listeners) net.Listener { return l.api }); err != nil {
		return fmt.Errorf("listen for the API: %w", err)
	}
	if s.tls, s.CABundle, err = s.Certificates(s.API.Addr()); err != nil {
		return err
	}
	if s.Config.Endpoint == "" {
		s.Config.Endpoint = endpoint(s.API.Addr(), s.tls != nil)
	}
	s.Config.Site.API = apiAddr(ctx, s.Config.Endpoint, s.Config.PeerListen)
	return s.listenForConsole()
}

// ListenSSH claims the address of --serial-ssh.
func (s *Sockets) ListenSSH() (err error) {
	if s.SSH, err = s.claim(s.Config.SerialSSH, func(l *Listeners) net.Listener { return l.SSH }); err != nil {
		return fmt.Errorf("listen for --serial-ssh: %w", err)
	}
	return nil
}

// Tasks claims the admin socket and returns the servers, unless the process serves its Listeners itself.
func (s *Sockets) Tasks(api, console, admin, metrics http.Handler) ([]runner.Task, error) {
	if s.opt.Silent || s.opt.Listeners != nil {
		return nil, nil
	}
	local, err := Unix(filepath.Join(s.Config.Dir, "eucad.sock"))
	if err != nil {
		return nil, fmt.Errorf("listen on the admin socket: %w", err)
	}
	proxies := guard.Proxies(s.Config.TrustedProxies)
	api, console = proxies.Handler(api), proxies.Handler(console)
	tasks := []runner.Task{
		{Name: "API server", Run: func(ctx context.Context) error { return servePublic(ctx, s.API, s.tls, api) }},
		{Name: "admin server", Run: func(ctx context.Context) error {
			return Serve(ctx, &http.Server{Handler: admin, ReadHeaderTimeout: headerTime}, local)
		}},
		{Name: "metrics server", Run: func(ctx context.Context) error {
			return ServeMetrics(ctx, s.Config.Metrics, s.Troubles, metrics)
		}},
	}
	if s.console == nil {
		return tasks, nil
	}
	return append(tasks, runner.Task{Name: "console server", Run: func(ctx context.Context) error {
		slog.Info("serving the web console; eucad console prints a login link", "url", s.Config.ConsoleURL)
		return servePublic(ctx, s.console, s.consoleTLS, console)
	}}), nil
}

// servePublic gives each socket a guard of its own, so that a flood of one port leaves the other usable.
func servePublic(ctx context.Context, l net.Listener, secure *tls.Config, h http.Handler) error {
	g := guard.New()
	if l = g.Listen(l, guard.Source); secure != nil {
		l = tls.NewListener(l, secure)
	}
	return Serve(ctx, g.Server(h), l)
}

// Close closes the sockets.
func (s *Sockets) Close() error {
	if s.console != nil {
		s.console.Close() // its server may have closed it already
	}
	if s.SSH != nil {
		s.SSH.Close() // its server may have closed it already
	}
	if s.API == nil {
		return nil
	}
	return s.API.Close()
}

// Serve answers on l until ctx ends, and then lets answers under way finish.
func Serve(ctx context.Context, s *http.Server, l net.Listener) error {
	stale.Protect(s, refuseStale)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTime)
	defer cancel()
	if s.Shutdown(ctx) != nil {
		s.Close()
	}
	<-done
	return nil
}

// ServeMetrics serves them to whoever reaches an address, until ctx ends; "" is none. An address that
// can't be had is no reason for guests to be without their eucad.
func ServeMetrics(ctx context.Context, addr string, troubles *trouble.List, metrics http.Handler) error {
	if addr == "" {
		return nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		troubles.Set("the metrics listener", err, "choose another address for --metrics")
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	return servePublic(ctx, l, nil, mux)
}

// Unix listens on the socket name, which only our user may open. A
// socket nobody answers on any more is replaced.
func Unix(name string) (net.Listener, error) {
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(name) > limit {
		return nil, fmt.Errorf("the socket path %s is longer than %d bytes; choose a shorter --dir", name, limit)
	}
	if c, err := net.Dial("unix", name); err == nil {
		c.Close()
		return nil, fmt.Errorf("another eucad is running in %s", filepath.Dir(name))
	}
	os.Remove(name)
	var l net.Listener
	// On XFS, even a socket needs disk space.
	err := sqlite.UsingReserve(backup.Databases(filepath.Dir(name)).Store, func() (err error) {
		l, err = net.Listen("unix", name)
		return err
	})
	if err != nil {
		return nil, err
	}
	crash.After("listen", name)
	return l, os.Chmod(name, 0o600)
}

// endpoint returns the URL for an address that was listened on.
func endpoint(a net.Addr, secure bool) string {
	scheme := "http"
	if secure {
		scheme = "https"
	}
	ap, err := netip.ParseAddrPort(a.String())
	if err == nil && ap.Addr().IsUnspecified() {
		host, err := os.Hostname()
		if err == nil {
			return fmt.Sprintf("%s://%s:%d/", scheme, host, ap.Port())
		}
	}
	return scheme + "://" + a.String() + "/"
}

// refuseStale answers a browser in plain text, and any other client with the retryable error of its service.
func refuseStale(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	if strings.HasPrefix(r.Header.Get("Accept"), "text/html") {
		http.Error(w, stale.Message, http.StatusServiceUnavailable)
		return
	}
	protocol.Unavailable(w, r, stale.Message)
}
