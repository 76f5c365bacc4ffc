// Package outbound makes this process's connections to other sites, directly or through an HTTP proxy.
//
// Every connection whose destination a tenant chooses comes from [Reach.Dial], so that tenants cannot borrow a host's
// place in the site's network. It tunnels to the checked address, so that the proxy's own DNS cannot redirect it, and
// never uses the environment's proxy.
//
// Like HTTPS_PROXY, the proxy is for the whole process, so that it also reaches libraries. URLs that the operator
// chooses go to it by name, through http.DefaultTransport or [ProxyFor]. Connections between the cloud's hosts use
// none.
package outbound

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http/httpproxy"

	"eucad/store/base/lazy"
	"eucad/store/base/textfile"
)

// A Proxy is an HTTP proxy with its exceptions.
type Proxy struct {
	choose       func(*url.URL) (*url.URL, error)
	passwordFile string
}

// Options describe a Proxy.
type Options struct {
	URL          string
	PasswordFile string   // read for each connection
	Bypass       []string // domains, addresses and CIDRs; loopback is always direct
}

// domain needs a letter in its last label, so that it matches no mistyped address.
var domain = lazy.Regexp(`^(\*?\.)?([\w-]+\.)*[\w-]*[A-Za-z][\w-]*$`)

// New checks o, without reading its file. It returns nil if o has no URL.
func New(o Options) (*Proxy, error) {
	if o.URL == "" {
		return nil, nil
	}
	u, err := parseURL(o.URL)
	if err != nil {
		return nil, err
	}
	if _, has := u.User.Password(); has {
		return nil, errors.New("--proxy must not contain a password; use --proxy-password-file")
	}
	if (u.User == nil) != (o.PasswordFile == "") {
		return nil, errors.New("--proxy-password-file and a user in --proxy must be given together")
	}
	for _, entry := range o.Bypass {
		_, notPrefix := netip.ParsePrefix(entry)
		if _, notAddr := netip.ParseAddr(entry); notPrefix != nil && notAddr != nil && !domain.MatchString(entry) {
			return nil, fmt.Errorf("--proxy-bypass must list domains, addresses or CIDRs, not %q", entry)
		}
	}
	c := httpproxy.Config{HTTPProxy: u.String(), HTTPSProxy: u.String(), NoProxy: strings.Join(o.Bypass, ",")}
	return &Proxy{choose: c.ProxyFunc(), passwordFile: o.PasswordFile}, nil
}

// CheckPassword reads the password's file, if p is not nil and has one.
func (p *Proxy) CheckPassword() (err error) {
	if p != nil {
		_, err = p.withPassword(&url.URL{})
	}
	return err
}

// parseURL does not quote a malformed URL, which may hold a password.
func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err == nil && u.Scheme == "http" && u.Hostname() != "" && u.RequestURI() == "/" && u.Fragment == "" {
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err == nil && port > 0 {
			return u, nil
		}
	}
	return nil, errors.New("--proxy must be http://HOST:PORT or http://USER@HOST:PORT")
}

func (p *Proxy) withPassword(proxy *url.URL) (*url.URL, error) {
	if proxy == nil || p.passwordFile == "" {
		return proxy, nil
	}
	f, err := textfile.ReadRegular(p.passwordFile)
	if err != nil {
		return nil, fmt.Errorf("--proxy-password-file: %w", err)
	}
	password := strings.TrimRight(f.Text, "\r\n")
	if password == "" || strings.Contains(password, "\n") {
		return nil, fmt.Errorf("--proxy-password-file: %s must have the password on its only line", p.passwordFile)
	}
	u := *proxy
	u.User = url.UserPassword(u.User.Username(), password)
	return &u, nil
}

// route returns the proxy's URL, or nil if any of the destination's names bypasses it.
func (p *Proxy) route(hosts ...string) (proxy *url.URL, err error) {
	for _, host := range hosts {
		if proxy, err = p.choose(&url.URL{Scheme: "https", Host: host}); proxy == nil {
			return nil, err
		}
	}
	return p.withPassword(proxy)
}

var current atomic.Pointer[Proxy]

// Use makes p, which may be nil, the proxy of this process. Call it before the first request.
func Use(p *Proxy) {
	if current.Store(p); p != nil {
		t := http.DefaultTransport.(*http.Transport)
		t.Proxy = ProxyFor
		t.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, r *http.Response) error {
			if err := checkStatus(r.StatusCode); err != nil {
				return fmt.Errorf("connect through the proxy: %w", err)
			}
			return nil
		}
	}
}

// ProxyFor is an http.Transport.Proxy for URLs that the operator chooses. By default it follows the environment.
func ProxyFor(r *http.Request) (*url.URL, error) {
	if p := current.Load(); p != nil {
		return p.route(r.URL.Host)
	}
	return http.ProxyFromEnvironment(r)
}
