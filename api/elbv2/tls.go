package elbv2

import (
	"context"
	"slices"
	"strconv"

	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// configureTLS applies a request to a listener that already has its new protocol and security policy.
func (s *server) configureTLS(ctx context.Context, rx store.Rx, l *elb.Listener, in *wire.ModifyListenerInput) error {
	mutual := query.Val(in.MutualAuthentication)
	switch _, known := balancer.FindSecurityPolicy(elb.KindOf(l.Protocol), l.SecurityPolicy); {
	case valueOr(mutual.Mode, "off") != "off" || query.Val(mutual.AdvertiseTrustStoreCaNames) == "on":
		return unsupported("mutual TLS")
	case l.SecurityPolicy == "" && (in.Certificates != nil || in.SslPolicy != nil):
		return invalid("A certificate or an SSL policy cannot be specified for %s listeners", l.Protocol)
	case l.SecurityPolicy == "":
		l.Certificate, l.Certificates = "", nil
		return nil
	case !known:
		return policyNotFound(l.SecurityPolicy)
	case len(in.Certificates) > 1:
		return cloud.Faultf("TooManyCertificates", "Specify one default certificate, and add others with "+
			"AddListenerCertificates.")
	case in.Certificates != nil && !valueOr(in.Certificates[0].IsDefault, true):
		return invalid("Use AddListenerCertificates for a certificate that is not the default.")
	case in.Certificates == nil && l.Certificate == "":
		return invalid("A certificate must be specified for %s listeners", l.Protocol)
	case in.Certificates == nil || *in.Certificates[0].CertificateArn == l.Certificate:
		return nil // an expired certificate must not prevent other changes
	}
	l.Certificate = *in.Certificates[0].CertificateArn
	return elb.CheckCertificate(ctx, rx, s.Site, l.AccountID, l.Certificate)
}

func configureALPN(l *elb.Listener, policies []string) error {
	for _, policy := range policies { // at most one
		switch protocols, ok := elb.ALPN(policy); {
		case !ok:
			return cloud.Faultf("ALPNPolicyNotFound", "ALPN policy '%s' not found", cloud.Clip(policy))
		case protocols != nil && l.Protocol != balancer.TLS:
			return invalid("An ALPN policy cannot be specified for %s listeners", l.Protocol)
		}
		l.ALPNPolicy = policy
	}
	if l.Protocol != balancer.TLS {
		l.ALPNPolicy = ""
	}
	return nil
}

func (s *server) addListenerCertificates(
	ctx context.Context, tx store.Tx, in *wire.AddListenerCertificatesInput,
) (*wire.AddListenerCertificatesOutput, error) {
	l, err := listeners.open(ctx, tx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	if l.Certificate == "" {
		return nil, invalid("A certificate cannot be specified for %s listeners", l.Protocol)
	}
	out, before := &wire.AddListenerCertificatesOutput{}, len(l.Certificates)
	for _, c := range in.Certificates {
		if query.Val(c.IsDefault) {
			return nil, invalid("Use ModifyListener to change the default certificate.")
		}
		if err := elb.CheckCertificate(ctx, tx.Rx, s.Site, l.AccountID, *c.CertificateArn); err != nil {
			return nil, err
		}
		l.Certificates = distinct(append(l.Certificates, *c.CertificateArn))
		out.Certificates = append(out.Certificates, wire.Certificate{CertificateArn: c.CertificateArn, IsDefault: new(false)})
	}
	all, err := elb.ListenersOf(ctx, tx, l.Balancer)
	if err != nil {
		return nil, err
	}
	have := 0
	for _, other := range all {
		have += len(other.Certificates)
	}
	if err := elb.Allow(ctx, tx.Rx, l.AccountID, elb.QuotaCertificates, have, len(l.Certificates)-before); err != nil {
		return nil, err
	}
	return out, elb.Listeners.Put(ctx, tx, *l)
}

func (*server) removeListenerCertificates(
	ctx context.Context, tx store.Tx, in *wire.RemoveListenerCertificatesInput,
) (*wire.RemoveListenerCertificatesOutput, error) {
	l, err := listeners.open(ctx, tx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	for _, c := range in.Certificates {
		switch i := slices.Index(l.Certificates, *c.CertificateArn); {
		case query.Val(c.IsDefault) || i < 0 && *c.CertificateArn == l.Certificate:
			return nil, cloud.Faultf("OperationNotPermitted", "Default certificate cannot be removed")
		case i >= 0:
			l.Certificates = slices.Delete(l.Certificates, i, i+1)
		}
	}
	return nil, elb.Listeners.Put(ctx, tx, *l)
}

func (*server) describeListenerCertificates(
	ctx context.Context, rx store.Rx, in *wire.DescribeListenerCertificatesInput,
) (*wire.DescribeListenerCertificatesOutput, error) {
	l, err := listeners.get(ctx, rx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	all := service.Convert(l.Certificates, func(arn *string) wire.Certificate {
		return wire.Certificate{CertificateArn: arn, IsDefault: new(false)}
	})
	if l.Certificate != "" {
		all = append(all, wire.Certificate{CertificateArn: &l.Certificate, IsDefault: new(true)})
	}
	all, err = service.PageOf(ctx, all, func(c *wire.Certificate) string {
		return strconv.FormatBool(!*c.IsDefault) + *c.CertificateArn // the default first
	})
	return &wire.DescribeListenerCertificatesOutput{Certificates: all}, err
}

func policyNotFound(name string) error {
	return cloud.Faultf("SSLPolicyNotFound", "SSL policy '%s' not found. DescribeSSLPolicies lists those of this cloud.",
		cloud.Clip(name))
}

func (*server) describeSSLPolicies(
	ctx context.Context, in *wire.DescribeSSLPoliciesInput,
) (*wire.DescribeSSLPoliciesOutput, error) {
	kind := balancer.Kind(valueOr(in.LoadBalancerType, "application"))
	if kind == "gateway" {
		return nil, unsupported("Gateway Load Balancers")
	}
	var all []balancer.SecurityPolicy
	if in.Names == nil {
		all = balancer.SecurityPolicies(kind)
	}
	for _, name := range distinct(in.Names) {
		p, ok := balancer.FindSecurityPolicy(kind, name)
		if !ok {
			return nil, policyNotFound(name)
		}
		all = append(all, p)
	}
	all, err := service.PageOf(ctx, all, func(p *balancer.SecurityPolicy) string { return p.Name })
	return &wire.DescribeSSLPoliciesOutput{SslPolicies: service.Convert(all, describePolicy)}, err
}

func describePolicy(p *balancer.SecurityPolicy) wire.SslPolicy {
	out := wire.SslPolicy{Name: &p.Name, SslProtocols: p.Protocols,
		SupportedLoadBalancerTypes: []string{"application", "network"}}
	for i, name := range p.Ciphers {
		out.Ciphers = append(out.Ciphers, wire.Cipher{Name: &name, Priority: new(int64(i + 1))})
	}
	return out
}
