// Package probe makes the requests of Route 53's health checks.
//
// A request leaves from the host's own network namespace, which has no route to a VPC's private addresses. A name is
// resolved once, and the address that was allowed is the one that is dialled. There is no redirect.
package probe

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	"eucad/net/balancer"
	"eucad/net/dns/record"
	"eucad/net/outbound"
)

// AWS's limits.
const (
	tcpConnectTime  = 10 * time.Second
	httpConnectTime = 4 * time.Second
	responseTime    = 2 * time.Second // for the status, and again for the body
	searchBytes     = 5120
)

const maxResponse = 64 << 10 // with its headers

// A Prober checks endpoints.
type Prober struct {
	Resolve func(ctx context.Context, name string) (netip.Addr, error)
	Reach   outbound.Reach
}

// Probe checks an endpoint once. The status repeats nothing that the endpoint sent but its status code.
func (p Prober) Probe(ctx context.Context, c record.HealthCheck) record.Observation {
	addr := c.Addr
	if !addr.IsValid() {
		var err error
		if addr, err = p.Resolve(ctx, c.Host); err != nil {
			return failure("DNS resolution failed: " + err.Error())
		}
	}
	if !p.Reach.Allows(addr) {
		return failure("Health checkers may not connect to " + addr.String() + ".")
	}
	to := netip.AddrPortFrom(addr, c.Port)
	o := p.check(ctx, to, c)
	o.Source = sourceFor(to)
	return o
}

// sourceFor returns the host's address on its route to an endpoint, if it has one. It sends no packet, so it also works
// for an endpoint that blocks the check.
func sourceFor(to netip.AddrPort) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

func (p Prober) dial(ctx context.Context, to netip.AddrPort, c record.HealthCheck) (net.Conn, error) {
	timeout := httpConnectTime
	if c.Type == record.TCP {
		timeout = tcpConnectTime
	}
	return p.Reach.Dial(ctx, strings.TrimSuffix(c.Host, "."), to, timeout)
}

func (p Prober) check(ctx context.Context, to netip.AddrPort, c record.HealthCheck) record.Observation {
	conn, err := p.dial(ctx, to, c)
	if err != nil {
		return failure(describe(err, "The endpoint is unreachable."))
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if c.Type == record.TCP {
		return record.Observation{Healthy: true, Status: "Success: Connection established"}
	}
	o, err := get(conn, c)
	if err != nil {
		return failure(describe(err, "The endpoint sent no valid response."))
	}
	return o
}

func get(conn net.Conn, c record.HealthCheck) (o record.Observation, err error) {
	name, usualPort := strings.TrimSuffix(c.Host, "."), ":80"
	if c.Type == record.HTTPS || c.Type == record.HTTPSMatch {
		config := balancer.TargetTLS() // as on AWS, an invalid certificate fails no check
		if c.SNI {
			config.ServerName = name
		}
		conn, usualPort = tls.Client(conn, config), ":443"
	}
	req, err := http.NewRequest("GET", "http://endpoint/"+strings.TrimPrefix(c.Path, "/"), nil)
	if err != nil {
		return failure("The resource path is not valid."), nil
	}
	req.Host = strings.TrimSuffix(net.JoinHostPort(cmp.Or(name, c.Addr.String()), strconv.Itoa(int(c.Port))), usualPort)
	req.Close = true
	req.Header.Set("User-Agent", "Amazon-Route53-Health-Check-Service (eucad)") // log filters match its start
	if err := errors.Join(conn.SetDeadline(time.Now().Add(responseTime)), req.Write(conn)); err != nil {
		return o, err
	}
	in := bufio.NewReader(io.LimitReader(conn, maxResponse))
	resp, err := http.ReadResponse(in, req)
	for err == nil && resp.StatusCode < http.StatusOK {
		resp, err = http.ReadResponse(in, req)
	}
	if err != nil {
		return o, err
	}
	status := fmt.Sprintf("HTTP Status Code %d, %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	if resp.StatusCode >= http.StatusBadRequest {
		return failure(status), nil
	}
	if c.Type == record.HTTPMatch || c.Type == record.HTTPSMatch {
		if err := conn.SetDeadline(time.Now().Add(responseTime)); err != nil {
			return o, err
		}
		body, _ := io.ReadAll(io.LimitReader(resp.Body, searchBytes)) // what arrived in time counts
		if !bytes.Contains(body, []byte(c.Search)) {
			return failure(status + ". The search string was not found in the response body."), nil
		}
	}
	return record.Observation{Healthy: true, Status: "Success: " + status}, nil
}

func failure(why string) record.Observation { return record.Observation{Status: "Failure: " + why} }

// describe explains an error without its text, which has the host's address.
func describe(err error, otherwise string) string {
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return "Connection timed out."
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "Connection refused."
	}
	return otherwise
}
