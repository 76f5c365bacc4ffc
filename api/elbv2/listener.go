package elbv2

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func (s *server) createListener(
	ctx context.Context, tx store.Tx, in *wire.CreateListenerInput,
) (*wire.CreateListenerOutput, error) {
	settings := &wire.ModifyListenerInput{Protocol: in.Protocol, Port: in.Port, DefaultActions: in.DefaultActions,
		Certificates: in.Certificates, SslPolicy: in.SslPolicy, AlpnPolicy: in.AlpnPolicy,
		MutualAuthentication: in.MutualAuthentication}
	l, list := &elb.Listener{AccountID: service.Account(ctx), Balancer: *in.LoadBalancerArn}, tags.From(in.Tags)
	lb, err := balancers.open(ctx, tx, l.Balancer, list.Keys(), listenerKeys(l, settings))
	if err != nil {
		return nil, err
	}
	base := strings.Replace(lb.ARN, ":loadbalancer/", ":listener/", 1) + "/"
	l.ARN = base + elb.NewID()
	if l.Tags, err = newTags(ctx, base+"*", list); err != nil {
		return nil, err
	}
	if err := s.configureListener(ctx, tx.Rx, lb.Kind, l, settings); err != nil {
		return nil, err
	}
	others, err := elb.ListenersOf(ctx, tx, lb.ARN)
	if err != nil {
		return nil, err
	}
	for _, old := range others {
		if old.Port == l.Port && old.Protocol == l.Protocol && old.Certificate == l.Certificate &&
			old.SecurityPolicy == l.SecurityPolicy && old.ALPNPolicy == l.ALPNPolicy &&
			reflect.DeepEqual(old.Default, l.Default) && hasTags(old.Tags, l.Tags) {
			return &wire.CreateListenerOutput{Listeners: []wire.Listener{describeListener(&old)}}, nil
		}
	}
	if err := elb.Allow(ctx, tx.Rx, l.AccountID, elb.QuotaListeners, len(others), 1); err != nil {
		return nil, err
	}
	return &wire.CreateListenerOutput{Listeners: []wire.Listener{describeListener(l)}}, saveListener(ctx, tx, l)
}

func (s *server) modifyListener(
	ctx context.Context, tx store.Tx, in *wire.ModifyListenerInput,
) (*wire.ModifyListenerOutput, error) {
	old, _ := listeners.get(ctx, tx, *in.ListenerArn) // open reports the error, once it has checked the permission
	l, err := listeners.open(ctx, tx, *in.ListenerArn, listenerKeys(cmp.Or(old, &elb.Listener{}), in))
	if err != nil {
		return nil, err
	}
	if err := s.configureListener(ctx, tx.Rx, elb.KindOf(l.Protocol), l, in); err != nil {
		return nil, err
	}
	all, err := l.Rules(ctx, tx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if err := checkRedirect(l, r.Action.Redirect); err != nil {
			return nil, err
		}
	}
	return &wire.ModifyListenerOutput{Listeners: []wire.Listener{describeListener(l)}}, saveListener(ctx, tx, l)
}

// listenerKeys describes l after a request, so that leaving out a member does not evade a condition.
func listenerKeys(l *elb.Listener, in *wire.ModifyListenerInput) authz.Keys {
	p, policy := listenerSecurity(l, in)
	return append(conditionKey("ListenerProtocol", string(p)), conditionKey("SecurityPolicy", policy)...)
}

// listenerSecurity returns the protocol of l after a request, and its security policy if it then has one.
func listenerSecurity(l *elb.Listener, in *wire.ModifyListenerInput) (p balancer.Protocol, policy string) {
	if p = balancer.Protocol(valueOr(in.Protocol, string(l.Protocol))); p == balancer.HTTPS || p == balancer.TLS {
		policy = cmp.Or(query.Val(in.SslPolicy), l.SecurityPolicy, balancer.DefaultSecurityPolicy)
	}
	return p, policy
}

func isSupported(p balancer.Protocol) bool { return p != "GENEVE" && p != "QUIC" && p != "TCP_QUIC" }

func (s *server) configureListener(
	ctx context.Context, rx store.Rx, kind balancer.Kind, l *elb.Listener, in *wire.ModifyListenerInput,
) (err error) {
	l.Protocol, l.SecurityPolicy = listenerSecurity(l, in)
	switch l.Port = cmp.Or(uint16(query.Val(in.Port)), l.Port); {
	case l.Protocol == "" || l.Port == 0:
		return invalid("A listener protocol and port must be specified")
	case !isSupported(l.Protocol):
		return cloud.Faultf("UnsupportedProtocol", "This cloud does not support %s listeners.", l.Protocol)
	case elb.KindOf(l.Protocol) != kind:
		return invalid("Listener protocol '%s' is not valid for a load balancer of the type '%s'", l.Protocol, kind)
	case l.Protocol == balancer.UDP:
		l.Attributes = nil
	}
	if in.DefaultActions != nil {
		if l.Default, err = parseActions(kind, in.DefaultActions); err != nil {
			return err
		}
	}
	return cmp.Or(checkRedirect(l, l.Default.Redirect), configureALPN(l, in.AlpnPolicy), s.configureTLS(ctx, rx, l, in))
}

func saveListener(ctx context.Context, tx store.Tx, l *elb.Listener) error {
	all, err := elb.ListenersOf(ctx, tx, l.Balancer)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(other elb.Listener) bool { return other.Port == l.Port && other.ARN != l.ARN }) {
		return cloud.Faultf("DuplicateListener", "A listener already exists on this port for this load balancer")
	}
	if err := elb.Listeners.Put(ctx, tx, *l); err != nil {
		return err
	}
	return link(ctx, tx, l.Balancer)
}

func (*server) deleteListener(
	ctx context.Context, tx store.Tx, in *wire.DeleteListenerInput,
) (*wire.DeleteListenerOutput, error) {
	l, err := listeners.open(ctx, tx, *in.ListenerArn)
	if err != nil {
		return nil, err
	}
	if err := l.Delete(ctx, tx); err != nil {
		return nil, err
	}
	return nil, link(ctx, tx, l.Balancer)
}

func (*server) describeListeners(
	ctx context.Context, rx store.Rx, in *wire.DescribeListenersInput,
) (*wire.DescribeListenersOutput, error) {
	all, err := selectListeners(ctx, rx, in)
	if err != nil {
		return nil, err
	}
	all, err = listeners.page(ctx, all)
	return &wire.DescribeListenersOutput{Listeners: service.Convert(all, describeListener)}, err
}

func selectListeners(ctx context.Context, rx store.Rx, in *wire.DescribeListenersInput) ([]elb.Listener, error) {
	if (in.ListenerArns == nil) == (in.LoadBalancerArn == nil) {
		return nil, invalid("You must specify either listener ARNs or a load balancer ARN")
	}
	if in.ListenerArns != nil {
		return listeners.getAll(ctx, rx, in.ListenerArns)
	}
	lb, err := balancers.get(ctx, rx, *in.LoadBalancerArn)
	if err != nil {
		return nil, err
	}
	return elb.ListenersOf(ctx, rx, lb.ARN)
}

func describeListener(l *elb.Listener) wire.Listener {
	out := wire.Listener{ListenerArn: &l.ARN, LoadBalancerArn: &l.Balancer, Protocol: new(string(l.Protocol)),
		Port: new(int64(l.Port)), SslPolicy: service.Optional(l.SecurityPolicy), DefaultActions: describeAction(l.Default)}
	if l.Certificate != "" {
		out.Certificates = []wire.Certificate{{CertificateArn: &l.Certificate}}
	}
	if l.ALPNPolicy != "" {
		out.AlpnPolicy = []string{l.ALPNPolicy}
	}
	if l.Protocol == balancer.HTTPS {
		out.MutualAuthentication = &wire.MutualAuthenticationAttributes{Mode: new("off")}
	}
	return out
}
