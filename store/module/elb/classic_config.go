package elb

import (
	"context"
	"strconv"

	"eucad/net/balancer"
	"eucad/store"
)

// classicConfig adds the settings of a Classic Load Balancer. A group that has its ARN checks the instances. Each
// listener has another group, because ports, protocols and stickiness are set by listener.
func classicConfig(ctx context.Context, rx store.Rx, lb *LoadBalancer, config *balancer.Config) error {
	instances, err := Resolve(ctx, rx, lb, lb.ARN, false)
	if err != nil {
		return err
	}
	c, targets := lb.Classic, func(port uint16) []balancer.Target { return Usable(instances, port) }
	config.IdleTimeout = c.IdleTimeout
	config.HTTP = balancer.HTTPOptions{DesyncMitigation: c.DesyncMitigation, PreserveHost: true, ForwardedFor: "append"}
	if c.Logs.Enabled {
		config.AccessLogs = c.Logs.Interval
	}
	config.Groups = []balancer.TargetGroup{{ID: config.ARN, Protocol: c.Check.Protocol, Targets: targets(c.Check.Port),
		Check: c.Check, CrossZone: c.CrossZone, ProxyProtocol: c.ProxyProtocol(c.Check.Port)}}
	for _, l := range c.Listeners {
		g := balancer.TargetGroup{ID: config.ARN + ":" + strconv.Itoa(int(l.Port)), Protocol: l.InstanceProtocol,
			Targets: targets(l.InstancePort), HealthFrom: config.ARN, CrossZone: c.CrossZone, Algorithm: "round_robin",
			ProxyProtocol: c.ProxyProtocol(l.InstancePort), CloseDeregistered: true, CloseUnhealthy: !c.Draining}
		if l.IsHTTP() {
			g.Version, g.Algorithm = "HTTP1", "least_outstanding_requests"
		}
		listener := balancer.Listener{Protocol: l.Protocol, Port: l.Port,
			Default: balancer.Action{Forward: &balancer.Forward{Groups: []balancer.WeightedGroup{{ID: g.ID, Weight: 1}}}}}
		if l.Certificate != "" {
			listener.Certificates = []string{l.Certificate}
			listener.Security, _ = balancer.FindSecurityPolicy(balancer.Classic, balancer.DefaultSecurityPolicy)
		}
		for _, name := range l.Policies {
			if p := c.Policy(name); p.Stickiness.Type != "" {
				g.Stickiness = p.Stickiness
			} else {
				listener.Security = p.Security
			}
		}
		config.Groups, config.Listeners = append(config.Groups, g), append(config.Listeners, listener)
	}
	return nil
}
