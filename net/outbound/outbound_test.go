package outbound

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestBadOptions(t *testing.T) {
	for _, tt := range []struct {
		Options
		want string
	}{
		{Options{URL: "proxy:3128"}, "must be http://"},
		{Options{URL: "socks5://proxy:1080"}, "must be http://"},
		{Options{URL: "http://proxy"}, "must be http://"},
		{Options{URL: "http://proxy:80/wpad.dat"}, "must be http://"},
		{Options{URL: "http://u:secret%@proxy:3128"}, "must be http://"},
		{Options{URL: "http://u:secret@proxy:3128"}, "use --proxy-password-file"},
		{Options{URL: "http://u@proxy:3128"}, "together"},
		{Options{URL: "http://u@proxy:3128", PasswordFile: t.TempDir() + "/missing"}, "missing"},
		{Options{URL: "http://proxy:3128", Bypass: []string{"10.0.0.0/33"}}, "10.0.0.0/33"},
		{Options{URL: "http://proxy:3128", Bypass: []string{"10.0.0.1-10.0.0.9"}}, "must list"},
		{Options{URL: "http://u:123#secret@proxy:3128"}, "must be http://"},
		{Options{URL: "http://u@proxy:3128", PasswordFile: "outbound_test.go"}, "only line"},
	} {
		p, err := New(tt.Options)
		err = errors.Join(err, p.CheckPassword())
		if got := fmt.Sprint(err); !strings.Contains(got, tt.want) || strings.Contains(got, "secret") {
			t.Errorf("New(%v) = %v, want %q and no password", tt.Options, err, tt.want)
		}
	}
}

func TestBypass(t *testing.T) {
	p, err := New(Options{URL: "http://proxy:3128", Bypass: []string{"example.edu", "192.0.2.0/25", "2001:db8::1"}})
	if err != nil {
		t.Fatal(err)
	}
	for hosts, direct := range map[string]bool{
		"example.org": false, "notexample.edu": false, "192.0.2.200:80 :80": false, "s3.example.edu:9000": true,
		"localhost:80": true, "[2001:db8::1]:80": true, "192.0.2.1:80 example.org:80": true,
		"192.0.2.200:80 example.edu:80": true,
	} {
		if got, err := p.route(strings.Fields(hosts)...); err != nil || (got == nil) != direct {
			t.Errorf("route(%s) = %v, %v; want direct = %t", hosts, got, err, direct)
		}
	}
}

// The address is only data: the test's proxy connects to nothing.
func TestSilentProxy(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer proxy.Close()
	u, _ := parseURL(proxy.URL)
	if _, err := tunnel(ctx, u, "192.0.2.1:443"); !errors.Is(err, context.Canceled) {
		t.Errorf("tunnel = %v, want it canceled", err)
	}
}
