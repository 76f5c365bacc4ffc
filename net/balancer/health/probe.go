package health

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"

	"eucad/net/balancer"
	"eucad/net/balancer/proxy"
)

// maxResponse limits what is read of a response's header, and of its body.
const maxResponse = 64 << 10

// A probe is all that decides how a target is checked.
type probe struct {
	balancer.HealthCheck
	kind          balancer.Kind
	version       string
	addr          netip.AddrPort
	proxyProtocol int
	function      function // zero for a target with an address
}

type function struct {
	key
	multiValue bool
}

func newProbe(n *balancer.Node, g *balancer.TargetGroup, t balancer.Target) probe {
	if g.IsLambda() {
		return probe{HealthCheck: g.Check, kind: n.Kind, function: function{key{g.ID, t.ID}, g.MultiValue}}
	}
	return probe{HealthCheck: g.Check, kind: n.Kind, version: g.Version, proxyProtocol: g.ProxyProtocol,
		addr: netip.AddrPortFrom(t.Addr.Addr(), cmp.Or(g.Check.Port, t.Addr.Port()))}
}

func (p *probe) grpc() bool  { return p.version == "GRPC" }
func (p *probe) http2() bool { return p.version == "HTTP2" || p.grpc() }

// call checks a function once.
func (p *probe) call(ctx context.Context, invoke balancer.Invoker) error {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	g := &balancer.TargetGroup{ID: p.function.group, MultiValue: p.function.multiValue, Check: p.HealthCheck}
	code, err := proxy.CheckFunction(ctx, invoke, g, p.function.target)
	if err != nil && ctx.Err() != nil {
		return errNoResponse
	}
	return cmp.Or(err, p.checkCode(code))
}

func (p *probe) checkCode(code int) error {
	if !matches(cmp.Or(p.Codes, "200"), code) {
		return codeError(code)
	}
	return nil
}

// run checks the target once.
func (p *probe) run(ctx context.Context, dial dialFunc) error {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", p.addr.String())
	if os.IsTimeout(err) {
		return errNoConnection
	}
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if err = p.exchange(ctx, conn); err != nil && ctx.Err() != nil {
		return errNoResponse
	}
	return err
}

func (p *probe) exchange(ctx context.Context, conn net.Conn) error {
	if p.proxyProtocol != 0 {
		var src, dst netip.AddrPort // version 2 can say that there is no client
		if local, ok := conn.LocalAddr().(*net.TCPAddr); ok && p.proxyProtocol == 1 {
			src, dst = local.AddrPort(), p.addr
		}
		if _, err := conn.Write(proxy.Header(p.proxyProtocol, src, dst)); err != nil {
			return err
		}
	}
	if p.Protocol == balancer.HTTPS || p.Protocol == balancer.TLS {
		// As on AWS, any certificate will do: the VPC's network guarantees who has an address.
		config := balancer.TargetTLS()
		if p.http2() {
			config.NextProtos = []string{"h2"}
		}
		secure := tls.Client(conn, config)
		if err := secure.Handshake(); err != nil {
			return errHandshake
		}
		defer secure.Close()
		if p.http2() && secure.ConnectionState().NegotiatedProtocol != "h2" {
			return errNoHTTP2
		}
		conn = secure
	}
	if p.Protocol != balancer.HTTP && p.Protocol != balancer.HTTPS {
		return nil
	}
	code, err := p.roundTrip(ctx, conn)
	return cmp.Or(err, p.checkCode(code))
}

// roundTrip returns the target's HTTP or gRPC status. It follows no redirect.
func (p *probe) roundTrip(ctx context.Context, conn net.Conn) (int, error) {
	dialed := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	transport := &http.Transport{DialContext: dialed, DialTLSContext: dialed, Protocols: new(http.Protocols),
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxResponse}
	transport.Protocols.SetHTTP1(!p.http2())
	transport.Protocols.SetHTTP2(p.http2())
	transport.Protocols.SetUnencryptedHTTP2(p.http2())
	resp, err := transport.RoundTrip(p.request().WithContext(ctx))
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	// Trailers follow the body, and closing with unread data would fill the target's log with resets.
	_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, maxResponse))
	if err != nil || !p.grpc() {
		return resp.StatusCode, err
	}
	code, err := strconv.Atoi(cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status")))
	if err != nil {
		return 0, errNoGRPC
	}
	return code, nil
}

func (p *probe) request() *http.Request {
	u, err := url.ParseRequestURI(p.Path)
	if err != nil {
		u = &url.URL{Path: p.Path}
	}
	u.Scheme, u.Host = "http", strings.TrimSuffix(p.addr.String(), ":80")
	if p.Protocol == balancer.HTTPS {
		u.Scheme, u.Host = "https", strings.TrimSuffix(p.addr.String(), ":443")
	}
	req := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{"User-Agent": {"ELB-HealthChecker/2.0"}}}
	if p.kind == balancer.Classic {
		req.Header.Set("User-Agent", "ELB-HealthChecker/1.0")
	}
	if p.grpc() {
		const emptyMessage = "\x00\x00\x00\x00\x00"
		req.Method, req.ContentLength = http.MethodPost, int64(len(emptyMessage))
		req.Body = io.NopCloser(strings.NewReader(emptyMessage))
		req.Header.Set("Content-Type", "application/grpc")
		req.Header.Set("Te", "trailers")
	}
	return req
}

// matches reports whether a list such as "200,300-399" includes code.
func matches(list string, code int) bool {
	for item := range strings.SplitSeq(list, ",") {
		first, last, _ := strings.Cut(strings.TrimSpace(item), "-")
		low, lowErr := strconv.Atoi(first)
		high, highErr := strconv.Atoi(cmp.Or(last, first))
		if lowErr == nil && highErr == nil && low <= code && code <= high {
			return true
		}
	}
	return false
}
