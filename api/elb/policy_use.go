package elb

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/api/authz"
	"eucad/api/elb/wire"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const maxBackends = 1000 // instance ports with policies, which need no listener

func (s *server) setListenerPolicies(
	ctx context.Context, tx store.Tx, in *wire.SetLoadBalancerPoliciesOfListenerInput,
) (*wire.SetLoadBalancerPoliciesOfListenerOutput, error) {
	var keys authz.Keys
	names := distinct(in.PolicyNames)
	if lb, err := find(ctx, tx.Rx, *in.LoadBalancerName); err == nil {
		keys = securityPolicyKey(lb.Classic, *in.LoadBalancerPort, names)
	} else if cloud.FaultCode(err) != notFound {
		return nil, err
	}
	return nil, s.change(ctx, tx, *in.LoadBalancerName, keys, func(lb *elb.LoadBalancer) error {
		l, err := findListener(lb, *in.LoadBalancerPort)
		if err != nil {
			return err
		}
		return attachPolicies(lb.Classic, l, names)
	})
}

// securityPolicyKey names the security policy that a listener would have, so that neither an alias nor an empty list
// gets a weaker one past IAM.
func securityPolicyKey(c *elb.Classic, port int64, names []string) authz.Keys {
	if l := c.Listener(port); l == nil || !isSecure(l.Protocol) {
		return nil
	}
	for _, name := range names {
		if p := c.Policy(name); p == nil { // it is predefined, or the request fails
			return key("SecurityPolicy", name)
		} else if p.Type == sslType {
			return key("SecurityPolicy", cmp.Or(p.Attributes[referencePolicy], "custom"))
		}
	}
	return key("SecurityPolicy", balancer.DefaultSecurityPolicy)
}

// attachPolicies replaces the policies of a listener. It may name a predefined policy without creating it first.
func attachPolicies(c *elb.Classic, l *elb.ClassicListener, names []string) error {
	var sticky, secure bool
	for _, name := range names {
		if c.Policy(name) == nil && isPredefined(name) {
			if err := addPredefined(c, name); err != nil {
				return err
			}
		}
		switch p, err := findPolicy(c, name); {
		case err != nil:
			return err
		case p.Stickiness.Type != "" && l.IsHTTP() && !sticky:
			sticky = true
		case p.Type == sslType && isSecure(l.Protocol) && !secure:
			secure = true
		default:
			return cloud.Faultf(invalidConfiguration, "The listener on port %d cannot have the policy %s. HTTP and HTTPS "+
				"listeners take one stickiness policy, and HTTPS and SSL listeners one SSL negotiation policy.", l.Port, name)
		}
	}
	l.Policies = names
	return nil
}

func (s *server) setBackendPolicies(
	ctx context.Context, tx store.Tx, in *wire.SetLoadBalancerPoliciesForBackendServerInput,
) (*wire.SetLoadBalancerPoliciesForBackendServerOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		c, port, names := lb.Classic, uint16(*in.InstancePort), distinct(in.PolicyNames)
		for i, name := range names {
			if p, err := findPolicy(c, name); err != nil {
				return err
			} else if p.Type != proxyType || i > 0 {
				return cloud.Faultf(invalidConfiguration, "An instance port takes only one policy, of the %s.", proxyType)
			}
		}
		switch delete(c.Backends, port); {
		case len(names) == 0:
			return nil
		case len(c.Backends) >= maxBackends:
			return cloud.Faultf(invalidConfiguration, "At most %d instance ports can have policies.", maxBackends)
		case c.Backends == nil:
			c.Backends = map[uint16][]string{}
		}
		c.Backends[port] = names
		return checkInstancePorts(c)
	})
}

func describeBackends(c *elb.Classic) []wire.BackendServerDescription {
	return service.Convert(slices.Sorted(maps.Keys(c.Backends)), func(port *uint16) wire.BackendServerDescription {
		return wire.BackendServerDescription{InstancePort: new(int64(*port)), PolicyNames: c.Backends[*port]}
	})
}
