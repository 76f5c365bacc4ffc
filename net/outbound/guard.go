package outbound

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"eucad/store/base/clock"
)

// ErrClosed marks a destination that the Reach does not allow. Its text is for the operator.
var ErrClosed = errors.New("closed to tenants; see --guests-reach and --sns-reach")

// Dial connects to an address that a tenant has chosen, if r allows it. The name that resolved to it, which may be
// empty, only selects whether to bypass the proxy.
func (r Reach) Dial(ctx context.Context, name string, to netip.AddrPort, timeout time.Duration) (net.Conn, error) {
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if !r.Allows(to.Addr()) {
		return nil, fmt.Errorf("%s is %w", to.Addr(), ErrClosed)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// At the proxy, a local address would mean another machine than the one that was checked.
	if p := current.Load(); p != nil && to.Addr().IsGlobalUnicast() && !contains(r.Public, to.Addr()) {
		proxy, err := p.route(to.String(), net.JoinHostPort(name, fmt.Sprint(to.Port())))
		if err != nil {
			return nil, noteProxy(err)
		}
		if proxy != nil {
			return tunnel(ctx, proxy, to.String())
		}
	}
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

// A Guard makes the HTTP connections whose URL a tenant has chosen. It resolves a host once, and connects to an address
// that it has checked, so a name cannot change in between.
type Guard struct {
	// Reach returns the current rule. While the cloud's addresses are unknown, it returns an error with the operator's
	// part of the rule.
	Reach func() (Reach, error)

	resolve func(ctx context.Context, network, host string) ([]netip.Addr, error) // nil: the host's resolver
}

// maxHeader bounds what a tenant's server can make eucad hold.
const maxHeader = 64 << 10

// Transport returns a transport with a connection for each request. Connecting and the TLS handshake can each take
// the timeout. config may be nil.
func (g Guard) Transport(config *tls.Config, timeout time.Duration) http.RoundTripper {
	return &http.Transport{TLSClientConfig: config, TLSHandshakeTimeout: timeout, DisableKeepAlives: true,
		MaxResponseHeaderBytes: maxHeader,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, timeout) // the transport lets a dial outlive its request
			defer cancel()
			return g.dial(ctx, address, timeout/3) // leaves time for other addresses
		}}
}

func (g Guard) dial(ctx context.Context, address string, timeout time.Duration) (conn net.Conn, err error) {
	host, service, _ := net.SplitHostPort(address)
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	if g.resolve == nil {
		g.resolve = net.DefaultResolver.LookupNetIP
	}
	all, err := g.resolve(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	r, err := g.Reach()
	// A new front end needs a moment to learn its hosts. That must not fail a login, or use up a delivery's retries.
	for err != nil && clock.Sleep(ctx, clock.System, 50*time.Millisecond) {
		r, err = g.Reach()
	}
	if err != nil {
		return nil, err
	}
	// IPv4 goes first: many sites have an IPv6 route that leads nowhere, whereas a missing IPv4 route fails at once.
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return a.Unmap().BitLen() - b.Unmap().BitLen() })
	err = fmt.Errorf("%s is %w", host, ErrClosed)
	for _, addr := range all {
		if r.Allows(addr) {
			if conn, err = r.Dial(ctx, host, netip.AddrPortFrom(addr, uint16(port)), timeout); err == nil {
				break
			}
		}
	}
	return conn, err
}

// Closes reports whether a URL's host is closed for certain. It gives early errors, and resolves no name.
func (g Guard) Closes(host string) bool {
	if host == "localhost" {
		return g.Closes("127.0.0.1") && g.Closes("::1")
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	r, err := g.Reach()
	if err != nil { // any address may turn out to be an instance's
		r.Public = prefixes("0.0.0.0/0", "::/0")
	}
	return !r.Allows(addr)
}
