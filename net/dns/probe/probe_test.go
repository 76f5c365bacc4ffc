package probe

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"eucad/net/dns/record"
)

func TestProbe(t *testing.T) {
	var forbidden atomic.Bool
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/forbidden", http.StatusFound)
		case "/forbidden":
			forbidden.Store(true)
		case "/error":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/hang":
			<-r.Context().Done()
		case "/headers":
			w.Header().Set("Long", strings.Repeat("x", maxResponse))
		case "/sni":
			fmt.Fprintf(w, "<%s>", r.TLS.ServerName)
		default:
			fmt.Fprint(w, r.URL.RawQuery, r.Host, strings.Repeat(" ", searchBytes), "late")
		}
	})
	plain, secure := httptest.NewServer(handler), httptest.NewTLSServer(handler)
	defer plain.Close()
	defer secure.Close()
	type check = record.HealthCheck
	for _, tt := range []struct {
		check check
		want  string
	}{
		{check{Type: record.TCP}, "Success"},
		{check{Type: record.HTTP, Path: "/redirect"}, "Success: HTTP Status Code 302"},
		{check{Type: record.HTTP, Path: "/error"}, "Failure: HTTP Status Code 503"},
		{check{Type: record.HTTP, Path: "/hang"}, "Failure: Connection timed out"},
		{check{Type: record.HTTP, Path: "/headers"}, "Failure: The endpoint sent no valid"},
		{check{Type: record.HTTP, Path: "/\r\nGET /forbidden"}, "Failure: The resource path"},
		{check{Type: record.HTTP, Path: "/forbidden"}, "Failure: Health checkers may not"},
		{check{Type: record.HTTPMatch, Path: "?q=", Search: "q=web.test:"}, "Success"},
		{check{Type: record.HTTPMatch, Search: "late"}, "Failure: HTTP Status Code 200"},
		{check{Type: record.HTTPSMatch, Path: "/sni", Search: "<web.test>", SNI: true}, "Success"},
		{check{Type: record.HTTPSMatch, Path: "/sni", Search: "<>"}, "Success"},
	} {
		server := plain
		if tt.check.Type == record.HTTPSMatch {
			server = secure
		}
		at := netip.MustParseAddrPort(server.Listener.Addr().String())
		tt.check.Host, tt.check.Port = "web.test", at.Port()
		p := Prober{Resolve: func(context.Context, string) (netip.Addr, error) { return at.Addr(), nil }}
		if tt.check.Path != "/forbidden" {
			p.Reach.Opened = []netip.Prefix{netip.PrefixFrom(at.Addr(), 32)}
		}
		got := p.Probe(t.Context(), tt.check)
		if p.Reach.Allows(at.Addr()) && got.Source != at.Addr() {
			t.Errorf("%+v: source = %v, want %v", tt.check, got.Source, at.Addr())
		}
		if !strings.HasPrefix(got.Status, tt.want) || got.Healthy != strings.HasPrefix(tt.want, "Success") ||
			forbidden.Load() {
			t.Errorf("%+v: got %+v, want %q; forbidden request: %v", tt.check, got, tt.want, forbidden.Load())
		}
	}
}
