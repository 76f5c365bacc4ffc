package elb

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"eucad/api/authz"
	"eucad/api/elb/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const maxPolicies = 100 // of a load balancer

func (s *server) createAppCookiePolicy(
	ctx context.Context, tx store.Tx, in *wire.CreateAppCookieStickinessPolicyInput,
) (*wire.CreateAppCookieStickinessPolicyOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		return addPolicy(lb.Classic, *in.PolicyName, appCookieType, map[string]string{cookieName: *in.CookieName})
	})
}

func (s *server) createLBCookiePolicy(
	ctx context.Context, tx store.Tx, in *wire.CreateLBCookieStickinessPolicyInput,
) (*wire.CreateLBCookieStickinessPolicyOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		return addPolicy(lb.Classic, *in.PolicyName, lbCookieType,
			map[string]string{cookieExpiration: strconv.FormatInt(query.Val(in.CookieExpirationPeriod), 10)})
	})
}

func (s *server) createPolicy(
	ctx context.Context, tx store.Tx, in *wire.CreateLoadBalancerPolicyInput,
) (*wire.CreateLoadBalancerPolicyOutput, error) {
	attributes := map[string]string{}
	for _, a := range in.PolicyAttributes {
		attributes[*a.AttributeName] = query.Val(a.AttributeValue)
	}
	var keys authz.Keys
	keys.AddIfSet(prefix+"SecurityPolicy", attributes[referencePolicy])
	return nil, s.change(ctx, tx, *in.LoadBalancerName, keys, func(lb *elb.LoadBalancer) error {
		if len(attributes) < len(in.PolicyAttributes) {
			return cloud.Faultf(invalidConfiguration, "An attribute was specified more than once.")
		}
		return addPolicy(lb.Classic, *in.PolicyName, *in.PolicyTypeName, attributes)
	})
}

// addPolicy accepts a policy that already exists with the same attributes. Kubernetes depends on that.
func addPolicy(c *elb.Classic, name, typeName string, attributes map[string]string) error {
	p := elb.Policy{Name: name, Type: typeName, Attributes: attributes}
	switch old, err := c.Policy(name), parsePolicy(&p); {
	case err != nil:
		return err
	case old != nil && maps.Equal(old.Attributes, p.Attributes):
		return nil
	case old != nil, isPredefined(name) && attributes[referencePolicy] != name:
		return cloud.Faultf("DuplicatePolicyName", "A policy named %s already exists with other attributes.", name)
	case len(c.Policies) >= maxPolicies:
		return cloud.Faultf("TooManyPolicies", "A load balancer can have at most %d policies.", maxPolicies)
	}
	c.Policies = append(c.Policies, p)
	return nil
}

func isPredefined(name string) bool {
	_, ok := balancer.FindSecurityPolicy(balancer.Classic, name)
	return ok
}

func addPredefined(c *elb.Classic, name string) error {
	return addPolicy(c, name, sslType, map[string]string{referencePolicy: name})
}

func findPolicy(c *elb.Classic, name string) (*elb.Policy, error) {
	if p := c.Policy(name); p != nil {
		return p, nil
	}
	return nil, cloud.Faultf("PolicyNotFound", "There is no policy with name %s.", cloud.Clip(name))
}

func (s *server) deletePolicy(
	ctx context.Context, tx store.Tx, in *wire.DeleteLoadBalancerPolicyInput,
) (*wire.DeleteLoadBalancerPolicyOutput, error) {
	return nil, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		c, name := lb.Classic, *in.PolicyName
		for _, l := range c.Listeners {
			if slices.Contains(l.Policies, name) {
				return cloud.Faultf(invalidConfiguration, "The policy %s is in use by the listener on port %d.", name, l.Port)
			}
		}
		for port, names := range c.Backends {
			if slices.Contains(names, name) {
				return cloud.Faultf(invalidConfiguration, "The policy %s is in use on instance port %d.", name, port)
			}
		}
		c.Policies = slices.DeleteFunc(c.Policies, func(p elb.Policy) bool { return p.Name == name })
		return nil
	})
}

// describePolicies returns the predefined policies unless the request names a load balancer.
func (s *server) describePolicies(
	ctx context.Context, rx store.Rx, in *wire.DescribeLoadBalancerPoliciesInput,
) (*wire.DescribeLoadBalancerPoliciesOutput, error) {
	c := new(elb.Classic)
	if in.LoadBalancerName != nil {
		lb, err := find(ctx, rx, *in.LoadBalancerName)
		if err != nil {
			return nil, err
		}
		c = lb.Classic
	} else {
		for _, p := range balancer.SecurityPolicies(balancer.Classic) {
			if err := addPredefined(c, p.Name); err != nil {
				return nil, err
			}
		}
	}
	names := distinct(in.PolicyNames)
	if len(names) == 0 {
		names = service.Convert(c.Policies, func(p *elb.Policy) string { return p.Name })
	}
	out := new(wire.DescribeLoadBalancerPoliciesOutput)
	for _, name := range names {
		p, err := findPolicy(c, name)
		if err != nil {
			return nil, err
		}
		d := wire.PolicyDescription{PolicyName: &p.Name, PolicyTypeName: &p.Type}
		for _, name := range slices.Sorted(maps.Keys(p.Attributes)) {
			d.PolicyAttributeDescriptions = append(d.PolicyAttributeDescriptions,
				wire.PolicyAttributeDescription{AttributeName: &name, AttributeValue: new(p.Attributes[name])})
		}
		out.PolicyDescriptions = append(out.PolicyDescriptions, d)
	}
	return out, nil
}

func summarizePolicies(c *elb.Classic) *wire.Policies {
	out := &wire.Policies{AppCookieStickinessPolicies: []wire.AppCookieStickinessPolicy{},
		LBCookieStickinessPolicies: []wire.LBCookieStickinessPolicy{}, OtherPolicies: []string{}}
	for _, p := range c.Policies {
		switch p.Type {
		case appCookieType:
			out.AppCookieStickinessPolicies = append(out.AppCookieStickinessPolicies,
				wire.AppCookieStickinessPolicy{PolicyName: &p.Name, CookieName: &p.Stickiness.Cookie})
		case lbCookieType:
			out.LBCookieStickinessPolicies = append(out.LBCookieStickinessPolicies, wire.LBCookieStickinessPolicy{
				PolicyName: &p.Name, CookieExpirationPeriod: service.Optional(*seconds(p.Stickiness.Duration))})
		default:
			out.OtherPolicies = append(out.OtherPolicies, p.Name)
		}
	}
	return out
}
