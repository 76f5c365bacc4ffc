package elb

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"eucad/api/elb/wire"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func (s *server) configureHealthCheck(
	ctx context.Context, tx store.Tx, in *wire.ConfigureHealthCheckInput,
) (*wire.ConfigureHealthCheckOutput, error) {
	h := in.HealthCheck
	err := s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		check, ok := parseCheckTarget(*h.Target)
		switch {
		case !ok:
			return cloud.Faultf(invalid, "The health check's Target must be TCP:port, SSL:port, HTTP:port/path or "+
				"HTTPS:port/path.")
		case *h.Timeout >= *h.Interval:
			return cloud.Faultf(invalid, "HealthCheck timeout must be less than interval")
		}
		check.Interval, check.Timeout = fromSeconds(*h.Interval), fromSeconds(*h.Timeout)
		check.HealthyThreshold, check.UnhealthyThreshold = int(*h.HealthyThreshold), int(*h.UnhealthyThreshold)
		lb.Classic.Check, lb.Classic.CheckTarget = check, *h.Target
		return nil
	})
	return &wire.ConfigureHealthCheckOutput{HealthCheck: h}, err
}

// parseCheckTarget reads a target such as "HTTP:80/health".
func parseCheckTarget(target string) (c balancer.HealthCheck, ok bool) {
	name, rest, _ := strings.Cut(target, ":")
	digits, _, _ := strings.Cut(rest, "/")
	port, err := strconv.ParseUint(digits, 10, 16)
	c = balancer.HealthCheck{Protocol: parseProtocol(name), Port: uint16(port), Path: rest[len(digits):]}
	switch {
	case err != nil || port == 0 || c.Protocol == "":
		return c, false
	case c.Protocol == balancer.TCP || c.Protocol == balancer.TLS:
		return c, c.Path == ""
	}
	c.Codes = "200"
	_, err = url.ParseRequestURI(c.Path)
	return c, err == nil && !strings.ContainsAny(c.Path, " #")
}

func describeCheck(c *elb.Classic) *wire.HealthCheck {
	return &wire.HealthCheck{Target: &c.CheckTarget,
		Interval: seconds(c.Check.Interval), Timeout: seconds(c.Check.Timeout),
		HealthyThreshold: new(int64(c.Check.HealthyThreshold)), UnhealthyThreshold: new(int64(c.Check.UnhealthyThreshold))}
}

func seconds(d time.Duration) *int64    { return new(int64(d / time.Second)) }
func fromSeconds(n int64) time.Duration { return time.Duration(n) * time.Second }
