package elb

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/elb/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func (s *server) createListeners(
	ctx context.Context, tx store.Tx, in *wire.CreateLoadBalancerListenersInput,
) (*wire.CreateLoadBalancerListenersOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, protocolKey(in.Listeners), func(lb *elb.LoadBalancer) error {
		return s.addListeners(ctx, tx.Rx, lb, in.Listeners)
	})
}

func (s *server) deleteListeners(
	ctx context.Context, tx store.Tx, in *wire.DeleteLoadBalancerListenersInput,
) (*wire.DeleteLoadBalancerListenersOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		lb.Classic.Listeners = slices.DeleteFunc(lb.Classic.Listeners,
			func(l elb.ClassicListener) bool { return slices.Contains(in.LoadBalancerPorts, int64(l.Port)) })
		return nil
	})
}

func (s *server) setCertificate(
	ctx context.Context, tx store.Tx, in *wire.SetLoadBalancerListenerSSLCertificateInput,
) (*wire.SetLoadBalancerListenerSSLCertificateOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		l, err := findListener(lb, *in.LoadBalancerPort)
		if err != nil {
			return err
		}
		l.Certificate = *in.SSLCertificateId
		return s.checkCertificate(ctx, tx.Rx, l)
	})
}

func findListener(lb *elb.LoadBalancer, port int64) (*elb.ClassicListener, error) {
	if l := lb.Classic.Listener(port); l != nil {
		return l, nil
	}
	return nil, cloud.Faultf("ListenerNotFound", "The load balancer %s has no listener on port %d.", lb.Name, port)
}

// addListeners skips the listeners that exist with the same settings.
func (s *server) addListeners(ctx context.Context, rx store.Rx, lb *elb.LoadBalancer, list []wire.Listener) error {
	c := lb.Classic
	for i := range list {
		l, err := parseListener(&list[i])
		switch old := c.Listener(int64(l.Port)); {
		case err != nil:
			return err
		case old != nil && sameListener(*old, l):
			continue
		case old != nil:
			return cloud.Faultf("DuplicateListener", "A listener already exists for %s with LoadBalancerPort %d, but with "+
				"a different InstancePort, Protocol, or SSLCertificateId", lb.Name, l.Port)
		}
		err = cmp.Or(s.checkCertificate(ctx, rx, &l),
			elb.Allow(ctx, rx, lb.AccountID, elb.QuotaClassicListeners, len(c.Listeners), 1))
		if err == nil && isSecure(l.Protocol) {
			err = attachPolicies(c, &l, []string{balancer.DefaultSecurityPolicy})
		}
		if err != nil {
			return err
		}
		c.Listeners = append(c.Listeners, l)
	}
	slices.SortFunc(c.Listeners, func(a, b elb.ClassicListener) int { return cmp.Compare(a.Port, b.Port) })
	return checkInstancePorts(c)
}

func parseListener(in *wire.Listener) (elb.ClassicListener, error) {
	l := elb.ClassicListener{Protocol: parseProtocol(*in.Protocol), Port: uint16(*in.LoadBalancerPort),
		InstancePort: uint16(*in.InstancePort), Certificate: query.Val(in.SSLCertificateId)}
	plain, secure := balancer.TCP, balancer.TLS
	if l.IsHTTP() {
		plain, secure = balancer.HTTP, balancer.HTTPS
	}
	switch l.InstanceProtocol = parseProtocol(cmp.Or(query.Val(in.InstanceProtocol), string(plain))); {
	case l.Protocol == "" || l.InstanceProtocol == "":
		return l, cloud.Faultf("UnsupportedProtocol", "A listener's protocols must be HTTP, HTTPS, TCP or SSL.")
	case l.InstanceProtocol != plain && l.InstanceProtocol != secure:
		return l, cloud.Faultf(invalidConfiguration, "With the protocol %s, the InstanceProtocol must be %s or %s.",
			formatProtocol(l.Protocol), plain, formatProtocol(secure))
	}
	return l, nil
}

func (s *server) checkCertificate(ctx context.Context, rx store.Rx, l *elb.ClassicListener) error {
	switch secure := isSecure(l.Protocol); {
	case secure && l.Certificate == "":
		return cloud.Faultf(invalid, "Secure Listeners need to specify a SSLCertificateId")
	case !secure && l.Certificate != "":
		return cloud.Faultf(invalidConfiguration, "Only HTTPS and SSL listeners can have an SSLCertificateId.")
	case !secure:
		return nil
	}
	err := elb.CheckCertificate(ctx, rx, s.Site, service.Account(ctx), l.Certificate)
	const unsupported, tooMany = "UnsupportedCertificate", "TooManyCertificates" // which only ELBv2 has
	if f, ok := errors.AsType[*cloud.Fault](err); ok && (f.Code == unsupported || f.Code == tooMany) {
		return cloud.Faultf(invalidConfiguration, "%s", f.Msg)
	}
	return err
}

// checkInstancePorts refuses settings that no server on an instance's port could satisfy, or that nodes cannot.
func checkInstancePorts(c *elb.Classic) error {
	secure := map[uint16]bool{}
	for _, l := range c.Listeners {
		if other, ok := secure[l.InstancePort]; ok && other != isSecure(l.InstanceProtocol) {
			return cloud.Faultf(invalidConfiguration, "Listeners cannot use InstancePort %d both with and without TLS.",
				l.InstancePort)
		}
		secure[l.InstancePort] = isSecure(l.InstanceProtocol)
		if l.IsHTTP() && c.ProxyProtocol(l.InstancePort) != 0 {
			return cloud.Faultf(invalidConfiguration, "The PROXY protocol on instance port %d needs TCP or SSL listeners. "+
				"HTTP listeners send X-Forwarded-For instead.", l.InstancePort)
		}
	}
	return nil
}

func sameListener(a, b elb.ClassicListener) bool {
	return a.Port == b.Port && a.Protocol == b.Protocol && a.InstancePort == b.InstancePort &&
		a.InstanceProtocol == b.InstanceProtocol && a.Certificate == b.Certificate
}

func describeListener(l *elb.ClassicListener) wire.ListenerDescription {
	return wire.ListenerDescription{PolicyNames: distinct(l.Policies), Listener: &wire.Listener{
		Protocol: new(formatProtocol(l.Protocol)), LoadBalancerPort: new(int64(l.Port)),
		InstanceProtocol: new(formatProtocol(l.InstanceProtocol)), InstancePort: new(int64(l.InstancePort)),
		SSLCertificateId: service.Optional(l.Certificate)}}
}

func protocolKey(list []wire.Listener) authz.Keys {
	names := service.Convert(list, func(l *wire.Listener) string { return strings.ToUpper(*l.Protocol) })
	return key("ListenerProtocol", distinct(names)...)
}

// parseProtocol returns "" for a name that this API does not have.
func parseProtocol(name string) balancer.Protocol {
	switch p := balancer.Protocol(strings.ToUpper(name)); p {
	case balancer.HTTP, balancer.HTTPS, balancer.TCP:
		return p
	case "SSL":
		return balancer.TLS
	}
	return ""
}

func formatProtocol(p balancer.Protocol) string {
	if p == balancer.TLS {
		return "SSL"
	}
	return string(p)
}

func isSecure(p balancer.Protocol) bool { return p == balancer.HTTPS || p == balancer.TLS }
