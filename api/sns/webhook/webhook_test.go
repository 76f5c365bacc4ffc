package webhook

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"eucad/net/dns/probe"
)

// Names and addresses are only data here: each connection goes to the test's own server.
func TestGuard(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "password" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
		}
	}))
	defer server.Close()
	reach := probe.Reach{Hosts: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}
	starting := errors.New("the hosts are not known yet")
	current := func() (_ func(netip.Addr) bool, err error) {
		err, starting = starting, nil
		return reach.Allows, err
	}
	for _, tt := range []struct {
		name, path, resolved, dialled string
		want                          error
	}{
		{"public", "/", "192.0.2.2", "192.0.2.2:443", nil},
		{"host", "/", "192.0.2.1 ::ffff:192.0.2.1", "", ErrRefused},
		{"loopback", "/", "127.0.0.1 ::1 0.0.0.0", "", ErrRefused},
		{"link-local", "/", "169.254.0.1 fe80::1", "", ErrRefused},
		{"mixed", "/", "127.0.0.1 192.0.2.2", "192.0.2.2:443", nil},
		{"opened", "/", "127.0.0.1 ::ffff:127.0.0.9", "127.0.0.9:443", nil},
		{"redirect", "/moved", "192.0.2.2", "192.0.2.2:443", ErrRefused},
	} {
		c := New(current, []netip.Prefix{netip.MustParsePrefix("127.0.0.9/32")})
		c.transport.TLSClientConfig = server.Client().Transport.(*http.Transport).TLSClientConfig
		c.resolve = func(context.Context, string, string) (all []netip.Addr, _ error) {
			for addr := range strings.FieldsSeq(tt.resolved) {
				all = append(all, netip.MustParseAddr(addr))
			}
			return all, nil
		}
		var dialled string
		c.dial = func(_ context.Context, _, address string, _ time.Duration) (net.Conn, error) {
			dialled += address
			return net.Dial("tcp", server.Listener.Addr().String())
		}
		err := c.Post(t.Context(), "https://user:password@example.com"+tt.path, http.Header{}, "")
		if !errors.Is(err, tt.want) || dialled != tt.dialled {
			t.Errorf("%s: Post = %v after dialling %q, want %v and %q", tt.name, err, dialled, tt.want, tt.dialled)
		}
	}
}
