// Package webhook posts to tenants' URLs from the front end, without lending them its place in the network.
//
// Each request resolves its host once, and connects to an address that it has checked, so a name cannot change in
// between. That also holds with a proxy. Redirects are not followed, and the tenant never sees a response.
package webhook

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/net/outbound"
	"eucad/store/base/clock"
)

const (
	timeout     = 15 * time.Second // AWS's
	dialTimeout = 5 * time.Second  // leaves time for another address
)

// ErrRefused marks a failure that a retry would not change.
var ErrRefused = errors.New("refused")

// A Reach returns the current test for addresses that tenants may reach.
type Reach func() (allows func(netip.Addr) bool, err error)

// A Client posts notifications.
type Client struct {
	reach     Reach
	extra     []netip.Prefix
	resolve   func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial      func(ctx context.Context, name, address string, timeout time.Duration) (net.Conn, error)
	transport http.Transport
}

// New returns a Client that connects to what reach allows, and to the extra networks that the operator has opened.
func New(reach Reach, extra []netip.Prefix) *Client {
	c := &Client{reach: reach, extra: extra, resolve: net.DefaultResolver.LookupNetIP, dial: outbound.Dial}
	c.transport = http.Transport{DialContext: c.connect, DisableKeepAlives: true, TLSHandshakeTimeout: timeout,
		MaxResponseHeaderBytes: 64 << 10}
	return c
}

func (c *Client) opened(addr netip.Addr) bool {
	return slices.ContainsFunc(c.extra, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// NeverAllows reports whether a URL's host is closed for certain. It gives early errors, and is not the guard.
func (c *Client) NeverAllows(host string) bool {
	if host == "localhost" {
		return c.NeverAllows("127.0.0.1") && c.NeverAllows("::1")
	}
	addr, err := netip.ParseAddr(host)
	return err == nil && !addr.IsGlobalUnicast() && !c.opened(addr.Unmap())
}

func (c *Client) connect(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout) // the transport lets a dial outlive its request
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	all, err := c.resolve(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	allows, err := c.reach()
	// A new front end needs a moment to learn its hosts. That must not use up the tenant's retries.
	for err != nil && clock.Sleep(ctx, clock.System, 50*time.Millisecond) {
		allows, err = c.reach()
	}
	if err != nil {
		return nil, err
	}
	err = fmt.Errorf("%w: %s has only addresses that need --sns-reach", ErrRefused, host)
	for _, addr := range all {
		if addr = addr.Unmap(); !allows(addr) && !c.opened(addr) {
			continue
		}
		var conn net.Conn
		if conn, err = c.dial(ctx, host, net.JoinHostPort(addr.String(), port), dialTimeout); err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// Post makes one attempt. As on AWS, only the statuses 429 and 5xx are worth a retry.
func (c *Client) Post(ctx context.Context, url string, header http.Header, body string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: the URL is invalid", ErrRefused)
	}
	if r.Header = header; r.URL.User != nil {
		password, _ := r.URL.User.Password()
		r.SetBasicAuth(r.URL.User.Username(), password)
	}
	response, err := c.transport.RoundTrip(r)
	if err != nil {
		return err
	}
	response.Body.Close()
	switch status := response.StatusCode; {
	case status/100 == 2:
		return nil
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
		return fmt.Errorf("the endpoint answered with status %d", status)
	default:
		return fmt.Errorf("%w with status %d", ErrRefused, status)
	}
}
