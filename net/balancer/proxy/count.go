package proxy

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"eucad/net/balancer/stats"
)

// Traffic returns what the proxy has served since the last call.
func (p *Proxy) Traffic() stats.Traffic {
	if n := p.relayed.Swap(0); n > 0 {
		p.stats.Count(stats.Bytes, n)
	}
	return p.stats.Take()
}

// count records the exchange once. A WebSocket counts when it opens, and its tunnel then counts the bytes.
func (x *exchange) count() {
	if x.counted {
		return
	}
	x.counted = true
	var group string
	if x.target != nil { // as on AWS, a request belongs to a group only if it got a target
		group = x.group.ID
	}
	x.session.proxy.stats.Update(group, func(c *stats.Counts) {
		c.N[stats.Requests]++
		c.N[stats.Bytes] += uint64(x.received.Load() + x.sent)
		x.countTraits(c)
		if !x.answered.IsZero() && !x.forwarded.IsZero() {
			c.Times.Observe(x.answered.Sub(x.forwarded))
		}
		if class := x.targetStatus / 100; class >= 2 && class <= 5 {
			c.N[stats.Target2XX+stats.Counter(class-2)]++
		}
		if x.response.status != x.targetStatus {
			x.countOwnResponse(c)
		}
	})
}

func (x *exchange) countTraits(c *stats.Counts) {
	switch {
	case x.failure == nil:
	case dialFailed(x.failure):
		c.N[stats.TargetConnectionErrors]++
	case errors.Is(x.failure, errGreeting) && x.target.tls:
		c.N[stats.TargetTLSErrors]++
	}
	if x.session.remote.Addr().Is6() {
		c.N[stats.IPv6Requests]++
		c.N[stats.IPv6Bytes] += uint64(x.received.Load() + x.sent)
	}
	if x.target != nil && x.group.Version == "GRPC" {
		c.N[stats.GRPCRequests]++
	}
	if x.target != nil && x.group.Stickiness.Type != "" && x.affinity != bound {
		c.N[stats.NonStickyRequests]++
	}
	if x.violation != nil {
		c.N[stats.NonCompliantRequests]++
	}
	if x.target != nil && x.group.IsLambda() {
		x.countFunction(c)
	}
}

func (x *exchange) countFunction(c *stats.Counts) {
	c.N[stats.LambdaBytes] += uint64(x.received.Load() + x.sent)
	if f := x.functionFailure(); f.IsInternal() {
		c.N[stats.LambdaInternalErrors]++
	} else if f != "" {
		c.N[stats.LambdaUserErrors]++
	}
}

// countOpen counts the open connections once in each minute. It waits for the middle, so that the count cannot slip
// into the report of another minute.
func (p *Proxy) countOpen(now time.Time) {
	if minute := now.Unix() / 60; now.Second()/20 == 1 && p.countedMinute.Swap(minute) != minute {
		p.stats.Count(stats.OpenConnections, p.budget.connections())
	}
}

func (x *exchange) countOwnResponse(c *stats.Counts) {
	status := x.response.status
	if class := status / 100; class >= 3 && class <= 5 {
		c.N[stats.Own3XX+stats.Counter(class-3)]++
	}
	if status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout {
		c.N[stats.Own502+stats.Counter(status-http.StatusBadGateway)]++
	}
	switch {
	case x.action == nil:
	case x.action.Redirect != nil:
		c.N[stats.Redirects]++
	case x.action.Fixed != nil:
		c.N[stats.FixedResponses]++
	}
}

// count records the attempt to connect to a target, which a Classic Load Balancer reports as a request.
func (t *tunnel) count(g *group, err error) {
	t.proxy.stats.Update(g.ID, func(c *stats.Counts) {
		if errors.Is(err, errGreeting) && t.target.tls {
			c.N[stats.TargetTLSErrors]++
		}
		if err != nil {
			c.N[stats.TargetConnectionErrors]++
			return
		}
		c.N[stats.Requests]++
		c.Times.Observe(time.Since(t.forwarded))
	})
}

// dialFailed reports whether err says that no connection to the target was established.
func dialFailed(err error) bool {
	e, ok := errors.AsType[*net.OpError](err)
	return ok && e.Op == "dial" && !errors.Is(err, context.Canceled)
}
