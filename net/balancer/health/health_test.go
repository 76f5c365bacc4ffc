package health

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"eucad/net/balancer"
)

const interval = 10 * time.Second

func tcpNode(targets ...balancer.Target) balancer.Node {
	check := balancer.HealthCheck{Protocol: balancer.TCP, Interval: interval, Timeout: time.Second,
		HealthyThreshold: 3, UnhealthyThreshold: 2}
	return balancer.Node{Zone: "a", Config: balancer.Config{
		Groups: []balancer.TargetGroup{{ID: "g", Check: check, Targets: targets}}}}
}

// scripted returns a Checker whose connections succeed (+), are refused (-) or lack a descriptor (!) or a port (?).
func scripted(t *testing.T, script string) (*Checker, *atomic.Int64) {
	c, dials := New(nil), new(atomic.Int64)
	c.dial = func(context.Context, string, string) (net.Conn, error) {
		conn, _ := net.Pipe()
		errs := map[byte]error{'-': syscall.ECONNREFUSED, '!': syscall.EMFILE, '?': syscall.EADDRNOTAVAIL}
		return conn, errs[script[int(dials.Add(1)-1)%len(script)]]
	}
	t.Cleanup(func() { c.Apply(balancer.Node{}, nil) })
	return c, dials
}

func TestThresholds(t *testing.T) {
	for _, tt := range []struct {
		last         balancer.State
		script, want string // initial, healthy or unhealthy after each check
	}{
		{"", "+", "h"},
		{"", "-+", "ih"},
		{"", "--+++", "iuuuh"},
		{"", "+-+--++-+++", "hhhhuuuuuuh"},
		{"", "+!!!", "hhhh"},
		{"", "+???", "hhhh"},
		{balancer.Healthy, "--", "hu"},
		{balancer.Unhealthy, "+++", "uuh"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := scripted(t, tt.script)
			got := ""
			for i := range tt.script {
				if i > 0 {
					time.Sleep(interval)
				}
				c.Apply(tcpNode(balancer.Target{ID: "t"}), balancer.Health{"g": {"t": {State: tt.last}}})
				synctest.Wait()
				got += string(c.Health()["g"]["t"].State + balancer.Initial)[:1]
			}
			if got != tt.want {
				t.Errorf("%q after %q = %s, want %s", tt.script, tt.last, got, tt.want)
			}
		})
	}
}

func TestManyTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, dials := scripted(t, "+")
		targets := []balancer.Target{{ID: "far", Zone: "b"}, {ID: "draining", Draining: true}}
		for i := range 1000 {
			targets = append(targets, balancer.Target{ID: fmt.Sprint(i)})
		}
		c.Apply(tcpNode(targets...), nil)
		if synctest.Wait(); dials.Load() != 1 {
			t.Errorf("%d checks started at once", dials.Load())
		}
		time.Sleep(interval / 2)
		<-c.Changed()
		time.Sleep(2 * interval)
		if dials.Load() != 3000 || len(c.Changed()) > 0 {
			t.Errorf("three rounds made %d checks and %d later changes", dials.Load(), len(c.Changed()))
		}
		changed := tcpNode(targets[:502]...)
		changed.Groups[0].Check.Port = 81
		c.Apply(changed, nil)
		if n := len(c.Health()["g"]); n != 500 {
			t.Errorf("%d targets kept their health through a new check, want 500", n)
		}
		if time.Sleep(interval - time.Second); dials.Load() != 3500 {
			t.Errorf("%d checks, want 3500", dials.Load())
		}
	})
}

func application(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	isGRPC := r.Method == "POST" && r.Header.Get("Content-Type") == "application/grpc" && len(body) == 5
	switch {
	case r.RequestURI == "/moved":
		http.Redirect(w, r, "/HTTP/1.1?a=b", http.StatusFound)
	case r.RequestURI == "/abort":
		panic(http.ErrAbortHandler)
	case r.RequestURI == "/endless":
		for r.Context().Err() == nil {
			w.Write(make([]byte, 4096))
		}
	case r.RequestURI == "/Health/Check" && isGRPC:
		w.Write(body)
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	case r.RequestURI == "/AWS.ALB/healthcheck" && isGRPC:
		w.Header().Set("Grpc-Status", "12")
	case r.RequestURI != "/"+r.Proto+"?a=b" || r.UserAgent() != "ELB-HealthChecker/2.0":
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestProbes(t *testing.T) {
	serve := func(start func(*httptest.Server), http2 bool) netip.AddrPort {
		s := httptest.NewUnstartedServer(http.HandlerFunc(application))
		s.EnableHTTP2, s.Config.ErrorLog, s.Config.Protocols = http2, log.New(io.Discard, "", 0), new(http.Protocols)
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetHTTP2(http2)
		s.Config.Protocols.SetUnencryptedHTTP2(http2)
		start(s)
		t.Cleanup(s.Close)
		return s.Listener.Addr().(*net.TCPAddr).AddrPort()
	}
	plain, secure := serve((*httptest.Server).Start, true), serve((*httptest.Server).StartTLS, true)
	const mismatch, failed = "Target.ResponseCodeMismatch Health checks failed with these codes: ",
		"Target.FailedHealthChecks Health checks failed "
	for _, tt := range []struct {
		addr                       netip.AddrPort
		protocol                   balancer.Protocol
		version, path, codes, want string
	}{
		{plain, "TCP", "", "", "", ""},
		{secure, "TLS", "", "", "", ""},
		{plain, "TLS", "", "", "", failed + "TLS handshake failed"},
		{plain, "HTTP", "HTTP1", "/HTTP/1.1?a=b", "200", ""},
		{secure, "HTTPS", "HTTP1", "/HTTP/1.1?a=b", "200", ""},
		{plain, "HTTP", "HTTP2", "/HTTP/2.0?a=b", "200", ""},
		{secure, "HTTPS", "HTTP2", "/HTTP/2.0?a=b", "200", ""},
		{plain, "HTTP", "", "/moved", "200", mismatch + "[302]"},
		{plain, "HTTP", "", "/moved", "200,301-399", ""},
		{plain, "HTTP", "", "/%zz \r\n", "200-403", mismatch + "[404]"},
		{plain, "HTTP", "", "/endless", "200", ""},
		{plain, "HTTP", "", "/abort", "200", failed + "the target closed the connection"},
		{plain, "HTTP", "GRPC", "/AWS.ALB/healthcheck", "12", ""},
		{secure, "HTTPS", "GRPC", "/Health/Check", "0", ""},
		{plain, "HTTP", "GRPC", "/Health/Check", "12", mismatch + "[0]"},
		{plain, "HTTP", "GRPC", "/", "0-99", failed + "the response has no gRPC status"},
	} {
		p := newProbe(&balancer.Node{}, &balancer.TargetGroup{Version: tt.version, Check: balancer.HealthCheck{
			Protocol: tt.protocol, Port: tt.addr.Port(), Path: tt.path, Codes: tt.codes, Timeout: time.Minute,
		}}, balancer.Target{Addr: netip.AddrPortFrom(tt.addr.Addr(), 0)})
		h := p.result(p.run(t.Context(), New(nil).dial))
		got := h.Reason + " " + h.Description + " " + h.Cause
		if (h.State == balancer.Healthy) != (tt.want == "") || !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s %s %q = %+v, want %q", tt.protocol, tt.version, tt.path, h, tt.want)
		}
	}
}

func TestTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe{HealthCheck: balancer.HealthCheck{Protocol: balancer.HTTP, Path: "/", Timeout: time.Second},
			addr: netip.MustParseAddrPort("192.0.2.1:80")}
		for cause, dialErr := range map[failure]error{errNoResponse: nil, errNoConnection: os.ErrDeadlineExceeded} {
			h := p.result(p.run(t.Context(), func(context.Context, string, string) (net.Conn, error) {
				silent, _ := net.Pipe()
				return silent, dialErr
			}))
			if h.Reason != "Target.Timeout" || h.Description != "Request timed out" || h.Cause != string(cause) {
				t.Errorf("got %+v, want a timeout with the cause %q", h, cause)
			}
		}
	})
}

func TestProxyHeader(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for version, want := range map[int]string{
		1: "PROXY TCP4 127.0.0.1 127.0.0.1 ",
		2: "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00",
	} {
		p := probe{HealthCheck: balancer.HealthCheck{Protocol: balancer.TCP, Timeout: time.Minute},
			addr: l.Addr().(*net.TCPAddr).AddrPort(), proxyProtocol: version}
		if err := p.run(t.Context(), New(nil).dial); err != nil {
			t.Fatal(err)
		}
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := bufio.NewReader(conn).Peek(len(want)); string(got) != want {
			t.Errorf("version %d sent %q, want %q", version, got, want)
		}
		conn.Close()
	}
}
