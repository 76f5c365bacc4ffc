package elb

import (
	"context"
	"fmt"
	"net/textproto"
	"strings"
	"time"

	"eucad/net/balancer"
	"eucad/store"
)

const (
	tcpIdleTimeout = 350 * time.Second
	logInterval    = 5 * time.Minute
)

// Config returns what the nodes of lb do. It contains private keys.
func Config(ctx context.Context, rx store.Rx, lb *LoadBalancer) (c balancer.Config, err error) {
	c = balancer.Config{ARN: lb.ARN, Kind: lb.Kind, Name: lb.FullName(), DNSName: lb.DNSName}
	if c.CookieKey, err = rx.Unseal(lb.CookieKey, lb.ARN); err != nil {
		return c, err
	}
	add := v2Config
	if lb.Classic != nil {
		add = classicConfig
	}
	if err := add(ctx, rx, lb, &c); err != nil {
		return c, err
	}
	c.Drains, err = lb.drains(ctx, rx)
	if err != nil {
		return c, err
	}
	for _, l := range c.Listeners {
		for _, arn := range l.Certificates {
			if _, read := c.Certificates[arn]; read {
				continue
			}
			if c.Certificates == nil {
				c.Certificates = map[string]balancer.Certificate{}
			}
			if c.Certificates[arn], err = ReadCertificate(ctx, rx, lb.AccountID, arn); err != nil {
				return c, fmt.Errorf("listener on port %d: %w", l.Port, err)
			}
		}
	}
	return c, nil
}

// v2Config adds the options, listeners and target groups of an Application or Network Load Balancer.
func v2Config(ctx context.Context, rx store.Rx, lb *LoadBalancer, c *balancer.Config) error {
	a := lb.AllAttributes()
	if c.IdleTimeout = tcpIdleTimeout; lb.Kind == alb {
		c.IdleTimeout = a.seconds("idle_timeout.timeout_seconds")
	}
	if _, _, on := lb.AccessLogs(); on {
		c.AccessLogs = logInterval
	}
	c.HTTP = balancer.HTTPOptions{
		HTTP2:              a.on("routing.http2.enabled"),
		ClientKeepAlive:    a.seconds("client_keep_alive.seconds"),
		DesyncMitigation:   a["routing.http.desync_mitigation_mode"],
		DropInvalidHeaders: a.on("routing.http.drop_invalid_header_fields.enabled"),
		PreserveHost:       a.on("routing.http.preserve_host_header.enabled"),
		TLSHeaders:         a.on("routing.http.x_amzn_tls_version_and_cipher_suite.enabled"),
		ForwardedFor:       a["routing.http.xff_header_processing.mode"],
		ForwardedForPort:   a.on("routing.http.xff_client_port.enabled"),
	}
	listeners, err := ListenersOf(ctx, rx, lb.ARN)
	if err != nil {
		return err
	}
	for _, l := range listeners {
		listener, err := l.config(ctx, rx)
		if err != nil {
			return err
		}
		c.Listeners = append(c.Listeners, listener)
	}
	groups, err := GroupsOf(ctx, rx, lb.ARN)
	for _, g := range groups {
		targets, err := Resolve(ctx, rx, lb, g.ARN, g.IPv6)
		if err != nil {
			return err
		}
		group := g.config(a.on(crossZone))
		if usable := Usable(targets, g.Port); g.IsLambda() {
			group.Functions = usable
		} else {
			group.Targets = usable
		}
		c.Groups = append(c.Groups, group)
	}
	return err
}

func (l *Listener) config(ctx context.Context, rx store.Rx) (balancer.Listener, error) {
	c := balancer.Listener{ID: l.ARN[strings.LastIndexByte(l.ARN, '/')+1:], Protocol: l.Protocol, Port: l.Port,
		Default: l.Default.Action, Certificates: l.AllCertificates(),
		NoServerHeader: l.Attributes[response+"server.enabled"] == "false"}
	c.IdleTimeout = Attributes(l.Attributes).seconds("tcp.idle_timeout.seconds")
	c.ALPN, _ = ALPN(l.ALPNPolicy)
	if l.SecurityPolicy != "" {
		var ok bool
		if c.Security, ok = balancer.FindSecurityPolicy(KindOf(l.Protocol), l.SecurityPolicy); !ok {
			return c, fmt.Errorf("listener on port %d: unknown security policy %s", l.Port, l.SecurityPolicy)
		}
	}
	for name, value := range l.Attributes {
		if header, ok := strings.CutSuffix(strings.TrimPrefix(name, response), ".header_value"); ok && value != "" {
			if c.ResponseHeaders == nil {
				c.ResponseHeaders = map[string]string{}
			}
			c.ResponseHeaders[textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(header, "_", "-"))] = value
		}
	}
	rules, err := l.Rules(ctx, rx)
	for _, r := range rules {
		c.Rules = append(c.Rules, balancer.Rule{Priority: r.Priority, Conditions: r.Conditions, Action: r.Action.Action})
	}
	return c, err
}

// ALPN returns the protocols of an ALPN policy, and whether it exists.
func ALPN(policy string) ([]string, bool) {
	protocols, ok := map[string][]string{
		"None":           nil,
		"HTTP1Only":      {"http/1.1", "http/1.0"},
		"HTTP2Only":      {"h2"},
		"HTTP2Optional":  {"http/1.1", "http/1.0", "h2"},
		"HTTP2Preferred": {"h2", "http/1.1", "http/1.0"},
	}[policy]
	return protocols, ok
}

// config returns g without its targets.
func (g *TargetGroup) config(balancerCrossZone bool) balancer.TargetGroup {
	a := g.AllAttributes()
	c := balancer.TargetGroup{ID: g.ARN, Protocol: g.Protocol, Version: g.Version, Check: g.Check,
		CrossZone:         a.on(crossZone) || balancerCrossZone && a[crossZone] != "false",
		Algorithm:         a["load_balancing.algorithm.type"],
		SlowStart:         a.seconds("slow_start.duration_seconds"),
		PreserveClient:    a.on(preserveClient),
		CloseDeregistered: a.on(closeDrained),
		CloseUnhealthy:    a.on(closeUnhealthy),
		MultiValue:        a.on(multiValue),
	}
	if g.Unchecked {
		c.Check = balancer.HealthCheck{}
	}
	if a.on("proxy_protocol_v2.enabled") {
		c.ProxyProtocol = 2
	}
	if kind := a["stickiness.type"]; a.on("stickiness.enabled") {
		c.Stickiness = balancer.Stickiness{Type: kind, Cookie: a["stickiness."+kind+".cookie_name"],
			Duration: a.seconds("stickiness." + kind + ".duration_seconds")}
	}
	return c
}
