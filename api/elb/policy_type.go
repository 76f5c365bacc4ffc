package elb

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/api/elb/wire"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// The types of policies, and their attributes.
const (
	appCookieType = "AppCookieStickinessPolicyType"
	lbCookieType  = "LBCookieStickinessPolicyType"
	proxyType     = "ProxyProtocolPolicyType"
	sslType       = "SSLNegotiationPolicyType"

	cookieName       = "CookieName"
	cookieExpiration = "CookieExpirationPeriod"
	proxyProtocol    = "ProxyProtocol"
	referencePolicy  = "Reference-Security-Policy"
	serverOrder      = "Server-Defined-Cipher-Order"
)

// A policyType has one attribute. That of SSL policies also has the sslSwitches.
type policyType struct {
	name, description                 string
	attribute, valueType, cardinality string

	// parse sets the meaning of a policy whose attribute has that value, and adds the attributes that follow from it.
	parse func(p *elb.Policy, value string) error
}

var policyTypes = [...]policyType{
	{appCookieType, "Keeps a client with one instance for as long as a cookie of the application lasts.",
		cookieName, "String", "ONE", parseAppCookie},
	{lbCookieType, "Keeps a client with one instance for some seconds, or for the browser's session.",
		cookieExpiration, "Long", "ZERO_OR_ONE", parseLBCookie},
	{proxyType, "Sends the client's address to a port of the instances, with version 1 of the PROXY protocol.",
		proxyProtocol, "Boolean", "ONE", parseProxyProtocol},
	{sslType, "Chooses the protocols and ciphers of an HTTPS or SSL listener.",
		referencePolicy, "String", "ZERO_OR_ONE", parseSSL},
}

func findPolicyType(name string) (*policyType, error) {
	for i := range policyTypes {
		if policyTypes[i].name == name {
			return &policyTypes[i], nil
		}
	}
	return nil, cloud.Faultf("PolicyTypeNotFound", "This cloud does not support the policy type %s. "+
		"DescribeLoadBalancerPolicyTypes lists those that it does.", cloud.Clip(name))
}

// parsePolicy completes a policy that has a name, a type and attributes.
func parsePolicy(p *elb.Policy) error {
	t, err := findPolicyType(p.Type)
	if err != nil {
		return err
	}
	for name := range p.Attributes {
		if name != t.attribute && p.Type != sslType {
			return cloud.Faultf(invalidConfiguration, "The only attribute of %s is %s.", t.name, t.attribute)
		}
	}
	return t.parse(p, p.Attributes[t.attribute])
}

func parseAppCookie(p *elb.Policy, name string) error {
	if len(name) > 255 || (&http.Cookie{Name: name}).Valid() != nil || strings.HasPrefix(name, "AWSELB") {
		return cloud.Faultf(invalidConfiguration, "The CookieName must be valid in HTTP, and must not begin with AWSELB.")
	}
	p.Stickiness = balancer.Stickiness{Type: "app_cookie", Cookie: name}
	return nil
}

func parseLBCookie(p *elb.Policy, period string) error {
	n, err := strconv.ParseUint(cmp.Or(period, "0"), 10, 31)
	if err != nil {
		return cloud.Faultf(invalidConfiguration, "The CookieExpirationPeriod must be from 0 to 2147483647 seconds.")
	}
	p.Attributes[cookieExpiration] = strconv.FormatUint(n, 10)
	p.Stickiness = balancer.Stickiness{Type: "lb_cookie", Duration: fromSeconds(int64(n))}
	return nil
}

func parseProxyProtocol(p *elb.Policy, value string) (err error) {
	p.ProxyProtocol, err = parseSwitch(proxyProtocol, value)
	return err
}

func parseSwitch(name, value string) (bool, error) {
	on := strings.EqualFold(value, "true")
	if !on && !strings.EqualFold(value, "false") {
		return false, cloud.Faultf(invalidConfiguration, "The attribute %s must be true or false.", name)
	}
	return on, nil
}

// widestPolicy has everything that an SSL policy can enable.
func widestPolicy() balancer.SecurityPolicy { return balancer.SecurityPolicies(balancer.Classic)[0] }

// sslSwitches returns the attributes that are true in a policy.
func sslSwitches(p balancer.SecurityPolicy) []string {
	protocols := service.Convert(p.Protocols, func(name *string) string { return "Protocol-" + *name })
	return slices.Concat(protocols, []string{serverOrder}, p.Ciphers)
}

func parseSSL(p *elb.Policy, reference string) error {
	supported := sslSwitches(widestPolicy())
	predefined, ok := balancer.FindSecurityPolicy(balancer.Classic, reference)
	switch {
	case reference == "":
		if err := parseCustomSSL(p, supported); err != nil {
			return err
		}
	case !ok:
		return cloud.Faultf(invalidConfiguration, "This cloud has no predefined policy %s for Classic Load Balancers. "+
			"DescribeLoadBalancerPolicies lists them.", cloud.Clip(reference))
	case len(p.Attributes) > 1:
		return cloud.Faultf(invalidConfiguration, "%s cannot be combined with other attributes.", referencePolicy)
	default:
		p.Security = predefined
	}
	enabled := sslSwitches(p.Security)
	for _, name := range supported {
		p.Attributes[name] = cmp.Or(p.Attributes[name], strconv.FormatBool(slices.Contains(enabled, name)))
	}
	return nil
}

// parseCustomSSL lets a policy disable any of AWS's protocols and ciphers, but enable only those that nodes have.
func parseCustomSSL(p *elb.Policy, supported []string) error {
	p.Security.Name = p.Name
	for _, name := range slices.Sorted(maps.Keys(p.Attributes)) {
		on, err := parseSwitch(name, p.Attributes[name])
		switch version, isProtocol := strings.CutPrefix(name, "Protocol-"); {
		case err != nil:
			return err
		case !on && protocol.Matches(`Protocol-(SSL|TLS)v[\d.]+|[A-Z\d-]+-(SHA\d*|MD5)`, name), on && name == serverOrder:
		case !on || !slices.Contains(supported, name):
			return cloud.Faultf(invalidConfiguration, "This cloud does not support the attribute %s=%t. Remove it from "+
				"the policy.", name, on)
		case isProtocol:
			p.Security.Protocols = append(p.Security.Protocols, version)
		default:
			p.Security.Ciphers = append(p.Security.Ciphers, name)
		}
	}
	if p.Security.Protocols == nil || p.Security.Ciphers == nil {
		return cloud.Faultf(invalidConfiguration, "The policy must enable at least one protocol and one cipher.")
	}
	return nil
}

func (s *server) describePolicyTypes(
	_ context.Context, in *wire.DescribeLoadBalancerPolicyTypesInput,
) (*wire.DescribeLoadBalancerPolicyTypesOutput, error) {
	names := distinct(in.PolicyTypeNames)
	if len(names) == 0 {
		names = service.Convert(policyTypes[:], func(t *policyType) string { return t.name })
	}
	out := new(wire.DescribeLoadBalancerPolicyTypesOutput)
	for _, name := range names {
		t, err := findPolicyType(name)
		if err != nil {
			return nil, err
		}
		attributes := []wire.PolicyAttributeTypeDescription{
			{AttributeName: &t.attribute, AttributeType: &t.valueType, Cardinality: &t.cardinality}}
		if name == sslType {
			for _, name := range sslSwitches(widestPolicy()) {
				attributes = append(attributes, wire.PolicyAttributeTypeDescription{AttributeName: &name,
					AttributeType: new("Boolean"), Cardinality: new("ZERO_OR_ONE"),
					DefaultValue: new(strconv.FormatBool(name == serverOrder))})
			}
		}
		out.PolicyTypeDescriptions = append(out.PolicyTypeDescriptions, wire.PolicyTypeDescription{
			PolicyTypeName: &t.name, Description: &t.description, PolicyAttributeTypeDescriptions: attributes})
	}
	return out, nil
}
