package outbound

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
)

// This only asks the rule, and makes no connection.
func TestReach(t *testing.T) {
	r := Reach{Hosts: []netip.Addr{netip.MustParseAddr("10.1.0.2")}, Internal: prefixes("100.126.0.0/16"),
		Attached: prefixes("192.0.2.1/24", "10.9.0.1/16", "2001:db8::1/64"), Public: prefixes("10.9.0.0/16", "fd01::/48"),
		Allowed: prefixes("10.1.0.0/16", "127.0.0.0/8", "169.254.0.0/16"), Opened: prefixes("127.0.0.9/32")}
	for _, r.All = range []bool{false, true} {
		for list, want := range map[string]bool{
			"203.0.113.1 10.9.0.5 10.1.0.3 fd01::5 2001:db8:1::1 ::ffff:127.0.0.9":   true,
			"10.77.0.2 ::ffff:10.77.0.2 172.31.0.4 192.168.0.1 192.0.2.2 100.64.0.1": r.All,
			"10.1.0.2 ::ffff:10.1.0.2 10.9.0.1 192.0.2.1 100.126.0.1 2001:db8::2":    false,
			"127.0.0.1 ::1 0.0.0.0 0.1.2.3 :: 224.0.0.1 255.255.255.255 fd02::1":     false,
			"169.254.1.1 fd00:ec2::1 fe80::1 64:ff9b::a01:2 2001:db8:1::1%other":     false,
		} {
			for addr := range strings.FieldsSeq(list) {
				if got := r.Allows(netip.MustParseAddr(addr)); got != want {
					t.Errorf("Allows(%s) = %v with All %v", addr, got, r.All)
				}
			}
		}
	}
}

// This makes no connection either.
func TestCloses(t *testing.T) {
	for _, starting := range []error{nil, errors.New("the hosts are not known yet")} {
		g := Guard{Reach: func() (Reach, error) { return Reach{Opened: prefixes("127.0.0.9/32")}, starting }}
		for host, want := range map[string]bool{"localhost": true, "127.0.0.1": true, "127.0.0.9": false,
			"10.77.0.2": starting == nil, "192.0.2.1": false, "printer.test": false} {
			if got := g.Closes(host); got != want {
				t.Errorf("Closes(%s) = %v, want %v; the rule's error is %v", host, got, want, starting)
			}
		}
	}
}

func TestGuard(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	at := server.Listener.Addr().(*net.TCPAddr).AddrPort()
	for _, opened := range [][]netip.Prefix{nil, prefixes("127.0.0.1/32")} {
		starting := errors.New("the hosts are not known yet")
		g := Guard{
			Reach: func() (_ Reach, err error) {
				err, starting = starting, nil
				return Reach{Opened: opened}, err
			},
			resolve: func(context.Context, string, string) ([]netip.Addr, error) {
				return []netip.Addr{netip.AddrFrom16(at.Addr().As16()), at.Addr()}, nil
			},
		}
		client := http.Client{Transport: g.Transport(nil, time.Minute)}
		response, err := client.Get(strings.Replace(server.URL, "127.0.0.1", "hook.test", 1))
		if err == nil {
			response.Body.Close()
		}
		if opened == nil && !errors.Is(err, ErrClosed) || opened != nil && err != nil {
			t.Errorf("Get = %v with %v opened", err, opened)
		}
	}
	if _, err := (Reach{}).Dial(t.Context(), "", at, time.Minute); !errors.Is(err, ErrClosed) {
		t.Errorf("Dial = %v, want %v", err, ErrClosed)
	}
}
