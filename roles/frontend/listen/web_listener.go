package listen

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// listenForConsole claims the address of --console, if there is one. The API's listener must exist.
func (s *Sockets) listenForConsole() error {
	if s.Config.Console == "" {
		if s.Config.ConsoleURL != "" {
			return errors.New("--console-url needs --console, the address to listen on")
		}
		return nil
	}
	l, err := s.claim(s.Config.Console, func(l *Listeners) net.Listener { return l.console })
	if err != nil {
		return fmt.Errorf("listen for --console: %w", err)
	}
	s.console = l
	at := l.Addr().(*net.TCPAddr).AddrPort()
	if s.consoleTLS, err = s.consoleCertificates(at.Addr()); err != nil {
		return err
	}
	s.Config.ConsoleURL, err = s.consoleURL(at, s.consoleTLS != nil)
	return err
}

// consoleCertificates applies the API's rules to the console's address. Nil is plain HTTP.
func (s *Sockets) consoleCertificates(at netip.Addr) (*tls.Config, error) {
	switch own := s.Config.TLSCert == "" && s.Config.ACME == ""; {
	case own && (s.Config.InsecureHTTP || at.IsLoopback()):
		return nil, nil
	case at.IsLoopback() && s.Config.ConsoleURL == "": // the API's certificate is for a name that leads elsewhere
		return nil, nil
	case s.tls != nil:
		return s.tls, nil
	}
	config, _, err := s.ownCertificates()
	return config, err
}

// consoleURL returns the scheme, host and port at which browsers reach a console that listens at an address.
func (s *Sockets) consoleURL(at netip.AddrPort, secure bool) (string, error) {
	if given := s.Config.ConsoleURL; given != "" {
		u, err := url.Parse(given)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
			!strings.EqualFold(strings.TrimSuffix(given, "/"), u.Scheme+"://"+u.Host) {
			return "", fmt.Errorf("--console-url must be a URL without a path, such as https://console.example.com, not %q",
				given)
		}
		if secure && u.Scheme == "http" {
			return "", fmt.Errorf("the console uses TLS at %s: --console-url %s must begin with https:// "+
				"(--insecure-http disables TLS)", at, given)
		}
		return u.Scheme + "://" + u.Host, nil
	}
	u, err := url.Parse(endpoint(net.TCPAddrFromAddrPort(at), secure))
	if err != nil {
		return "", fmt.Errorf("cannot derive the console's URL; set --console-url: %w", err)
	}
	// The endpoint has the name that clients know, and that a certificate of another CA is for.
	api, err := url.Parse(s.Config.Endpoint)
	named := at.Addr().IsUnspecified() || !at.Addr().IsLoopback() && (s.Config.TLSCert != "" || s.Config.ACME != "")
	if err == nil && named && !isLocal(api.Hostname()) {
		u.Host = net.JoinHostPort(api.Hostname(), strconv.Itoa(int(at.Port())))
	}
	return u.Scheme + "://" + u.Host, nil
}

func isLocal(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// consoleNames returns the host name of --console-url, if it has one, for certificates.
func (s *Sockets) consoleNames() []string {
	if u, err := url.Parse(s.Config.ConsoleURL); err == nil && u.Hostname() != "" {
		return []string{u.Hostname()}
	}
	return nil
}
