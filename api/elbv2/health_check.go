package elbv2

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"eucad/api/elbv2/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const (
	trafficPort = "traffic-port"
	grpc        = "GRPC"
)

// configureCheck applies a request to the health check of g, and fills its gaps with AWS's defaults.
func configureCheck(g *elb.TargetGroup, in *wire.ModifyTargetGroupInput) error {
	c, network, usual := &g.Check, g.Kind() == balancer.Network, balancer.HTTP
	if network {
		usual = balancer.TCP
	}
	c.Protocol = cmp.Or(balancer.Protocol(query.Val(in.HealthCheckProtocol)), c.Protocol, usual)
	c.HealthyThreshold = cmp.Or(int(query.Val(in.HealthyThresholdCount)), c.HealthyThreshold, 5)
	c.UnhealthyThreshold = cmp.Or(int(query.Val(in.UnhealthyThresholdCount)), c.UnhealthyThreshold, 2)
	c.Interval = cmp.Or(seconds(in.HealthCheckIntervalSeconds), c.Interval, 30*time.Second)

	timeout, longest := 5*time.Second, c.Interval-time.Second
	if network {
		if timeout, longest = 10*time.Second, c.Interval; c.Protocol == balancer.HTTP {
			timeout = 6 * time.Second
		}
	}
	c.Timeout = cmp.Or(seconds(in.HealthCheckTimeoutSeconds), c.Timeout, min(timeout, longest))

	if port := in.HealthCheckPort; port != nil {
		if c.Port = parsePort(*port); c.Port == 0 && *port != trafficPort {
			return invalid("The health check port must be '%s' or from 1 to 65535.", trafficPort)
		}
	}
	if g.IsLambda() {
		if err := configureLambdaCheck(g, in); err != nil {
			return err
		}
	}
	switch {
	case !valueOr(in.HealthCheckEnabled, true) && !g.IsLambda():
		return invalid("Health check enabled must be true for target groups with target type '%s'", g.TargetType)
	case c.Timeout > longest:
		return invalid("Health check interval must be greater than the timeout.")
	case c.Protocol == balancer.HTTP || c.Protocol == balancer.HTTPS:
		return configureHTTPCheck(g, query.Val(in.HealthCheckPath), query.Val(in.Matcher))
	case c.Protocol != usual:
		return invalid("The health check protocol '%s' is not valid for %s target groups", c.Protocol, g.Protocol)
	case in.HealthCheckPath != nil || in.Matcher != nil:
		return invalid("Health check paths and matchers are not supported for TCP health checks")
	}
	c.Path, c.Codes = "", ""
	return nil
}

func seconds(n *int64) time.Duration { return time.Duration(query.Val(n)) * time.Second }

func configureHTTPCheck(g *elb.TargetGroup, path string, m wire.Matcher) error {
	usualPath, usualCodes, low, high := "/", "200", 200, 499
	codes, other := m.HttpCode, m.GrpcCode
	if g.Version == grpc {
		usualPath, usualCodes, low, high = "/AWS.ALB/healthcheck", "12", 0, 99
		codes, other = other, codes
	} else if g.Kind() == balancer.Network {
		usualCodes, high = "200-399", 599
	}
	c := &g.Check
	c.Path, c.Codes = cmp.Or(path, c.Path, usualPath), cmp.Or(query.Val(codes), c.Codes, usualCodes)
	switch _, err := url.ParseRequestURI(c.Path); {
	case err != nil || !protocol.Matches(`/[!-~]*`, c.Path):
		return invalid("The health check path must begin with / and be URL-encoded.")
	case other != nil:
		return invalid("A matcher must have GrpcCode if the protocol version is GRPC, and HttpCode otherwise.")
	case !validCodes(c.Codes, low, high):
		return invalid("Health check matcher '%s' must have codes or ranges from %d to %d.", cloud.Clip(c.Codes), low, high)
	}
	return nil
}

func validCodes(codes string, low, high int) bool {
	for part := range strings.SplitSeq(codes, ",") {
		from, to, _ := strings.Cut(part, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(cmp.Or(to, from))
		if !protocol.Matches(`\d+(-\d+)?`, part) || first < low || last < first || last > high {
			return false
		}
	}
	return len(codes) <= 1024
}
