package elb

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/net/balancer"
)

const listenerProperties = "AppCookieStickinessPolicy.CookieName AppCookieStickinessPolicy.PolicyName " +
	"LBCookieStickinessPolicy.CookieExpirationPeriod LBCookieStickinessPolicy.PolicyName " +
	"Listeners.InstancePort Listeners.InstanceProtocol Listeners.LoadBalancerPort Listeners.PolicyNames " +
	"Listeners.Protocol Listeners.SSLCertificateId " +
	"Policies.Attributes Policies.InstancePorts Policies.LoadBalancerPorts Policies.PolicyName Policies.PolicyType"

const (
	port            = "LoadBalancerPort"
	backend         = "InstancePort"
	referencePolicy = "Reference-Security-Policy"
)

func wireListeners(listeners []values) (list []values) {
	for _, l := range listeners {
		l = maps.Clone(l)
		delete(l, "PolicyNames")
		if l.String("SSLCertificateId") == "" {
			delete(l, "SSLCertificateId")
		}
		list = append(list, l)
	}
	return list
}

// route returns what cannot change in a listener.
func route(l values) string {
	protocol, inner := strings.ToUpper(l.String("Protocol")), "TCP"
	if strings.HasPrefix(protocol, "HTTP") {
		inner = "HTTP"
	}
	return protocol + " " + strings.ToUpper(cmp.Or(l.String("InstanceProtocol"), inner)) + " " + l.String("InstancePort")
}

// A policy is the call that creates it.
type policy struct {
	action string
	in     values
}

// policiesOf returns a template's policies by name.
func policiesOf(p values) map[string]policy {
	all := map[string]policy{}
	for _, property := range []string{"AppCookieStickinessPolicy", "LBCookieStickinessPolicy"} {
		for _, v := range p.Maps(property) {
			all[v.String("PolicyName")] = policy{"Create" + property, maps.Clone(v)}
		}
	}
	for _, v := range p.Maps("Policies") {
		var attributes []any
		for _, a := range v.Maps("Attributes") {
			attributes = append(attributes, values{"AttributeName": a["Name"], "AttributeValue": a["Value"]})
		}
		all[v.String("PolicyName")] = policy{"CreateLoadBalancerPolicy",
			values{"PolicyName": v["PolicyName"], "PolicyTypeName": v["PolicyType"], "PolicyAttributes": attributes}}
	}
	return all
}

// A use is where policies apply: a listener or an instance port.
type use struct{ member, port string }

// usesOf returns the names of the policies that a template or a description attaches to each port.
func usesOf(p values) map[use][]string {
	uses := map[use][]string{}
	add := func(member string, ports []string, names ...string) {
		for _, number := range ports {
			u := use{member, number}
			uses[u] = append(uses[u], minus(names, uses[u])...)
		}
	}
	for _, l := range p.Maps("Listeners") {
		add(port, l.Strings(port), l.Strings("PolicyNames")...)
	}
	for _, v := range p.Maps("Policies") {
		add(port, v.Strings("LoadBalancerPorts"), v.Strings("PolicyName")...)
		add(backend, v.Strings("InstancePorts"), v.Strings("PolicyName")...)
	}
	for _, d := range p.Maps("ListenerDescriptions") {
		add(port, d.Strings("Listener."+port), d.Strings("PolicyNames")...)
	}
	for _, d := range p.Maps("BackendServerDescriptions") {
		add(backend, d.Strings("InstancePort"), d.Strings("PolicyNames")...)
	}
	return uses
}

func sortedUses(uses map[use][]string) []use {
	return slices.SortedFunc(maps.Keys(uses), func(a, b use) int { return cmp.Compare(a.member+a.port, b.member+b.port) })
}

func (u use) attach(ctx context.Context, s *step, names []string) error {
	action := "SetLoadBalancerPoliciesOfListener"
	if u.member == backend {
		action = "SetLoadBalancerPoliciesForBackendServer"
	}
	return call(ctx, s, action, values{u.member: u.port, "PolicyNames": append([]string{}, names...)})
}

func setListeners(ctx context.Context, s *step) error {
	lb, err := current(ctx, s)
	if err != nil {
		return err
	}
	have := usesOf(lb)
	if err := removePolicies(ctx, s, have); err != nil {
		return err
	}
	if s.Old != nil {
		if err := replaceListeners(ctx, s, lb, have); err != nil {
			return err
		}
	}
	next, want := policiesOf(s.New), usesOf(s.New)
	for _, name := range slices.Sorted(maps.Keys(next)) { // creating an equal one again changes nothing
		if err := call(ctx, s, next[name].action, next[name].in); err != nil {
			return err
		}
	}
	for _, u := range sortedUses(want) {
		if len(minus(want[u], have[u])) > 0 {
			if err := u.attach(ctx, s, want[u]); err != nil {
				return err
			}
		}
	}
	return nil
}

// removePolicies detaches those that the template has dropped from a port. A policy cannot change, so it also deletes
// those that differ. It updates have.
func removePolicies(ctx context.Context, s *step, have map[use][]string) error {
	old, next := policiesOf(s.Old), policiesOf(s.New)
	stale := slices.DeleteFunc(slices.Sorted(maps.Keys(old)),
		func(name string) bool { return resource.Equal(old[name].in, next[name].in) })
	had, want := usesOf(s.Old), usesOf(s.New)
	for _, u := range sortedUses(have) {
		if kept := minus(minus(have[u], stale), minus(had[u], want[u])); len(kept) < len(have[u]) {
			if err := u.attach(ctx, s, kept); err != nil {
				return err
			}
			have[u] = kept
		}
	}
	for _, name := range slices.DeleteFunc(stale, func(name string) bool { return name == "" }) {
		if err := call(ctx, s, "DeleteLoadBalancerPolicy", values{"PolicyName": name}); err != nil {
			return err
		}
	}
	return nil
}

func findListener(p values, number string) values {
	for _, l := range p.Maps("Listeners") {
		if l.String(port) == number {
			return l
		}
	}
	return nil
}

// replaceListeners keeps a listener open if only its certificate changes. It updates have.
func replaceListeners(ctx context.Context, s *step, lb values, have map[use][]string) error {
	var closed []string
	for _, d := range lb.Maps("ListenerDescriptions") {
		l := d.Map("Listener")
		number := l.String(port)
		switch next := findListener(s.New, number); {
		case findListener(s.Old, number) == nil: // somebody else's
		case next == nil || route(next) != route(l):
			closed = append(closed, number)
			delete(have, use{port, number})
		case next.String("SSLCertificateId") != l.String("SSLCertificateId"):
			if err := call(ctx, s, "SetLoadBalancerListenerSSLCertificate",
				values{port: number, "SSLCertificateId": next["SSLCertificateId"]}); err != nil {
				return err
			}
		}
	}
	if err := callWith(ctx, s, "DeleteLoadBalancerListeners", "LoadBalancerPorts", closed); err != nil {
		return err
	}
	return callWith(ctx, s, "CreateLoadBalancerListeners", "Listeners", wireListeners(s.New.Maps("Listeners")))
}

func checkPolicies(p values) []resource.Problem {
	problems := p.Only("Policies.PolicyType", "AppCookieStickinessPolicyType LBCookieStickinessPolicyType "+
		"ProxyProtocolPolicyType SSLNegotiationPolicyType")
	widest := balancer.SecurityPolicies(balancer.Classic)[0]
	p.Walk("Policies.Attributes", func(path string, v any) {
		a := resource.AsValues(v)
		name, value := a.Known("Name"), a.Known("Value")
		version, _ := strings.CutPrefix(name, "Protocol-")
		_, predefined := balancer.FindSecurityPolicy(balancer.Classic, value)
		served := true
		switch {
		case name == "" || value == "":
		case name == referencePolicy:
			served = predefined
		case name == "Server-Defined-Cipher-Order":
			served = a.Bool("Value")
		case a.Bool("Value") && strings.Contains(name, "-"): // a protocol or a cipher
			served = slices.Contains(widest.Protocols, version) || slices.Contains(widest.Ciphers, name)
		}
		if !served {
			problems = append(problems, resource.Unsupported(path, name+"="+value))
		}
	})
	return problems
}

// actualListeners gives a description the template's form of listeners and policies.
func actualListeners(ctx context.Context, s *step, lb values) error {
	have, want := usesOf(lb), usesOf(s.New)
	var listeners []any
	for _, d := range lb.Maps("ListenerDescriptions") {
		l := d.Map("Listener")
		u, declared := use{port, l.String(port)}, findListener(s.New, l.String(port))
		if declared != nil && route(declared) == route(l) { // in any case
			l["Protocol"], l["InstanceProtocol"] = declared["Protocol"], declared["InstanceProtocol"]
		}
		l["PolicyNames"] = d["PolicyNames"]
		if len(minus(want[u], have[u])) == 0 && len(minus(have[u], append(want[u], balancer.DefaultSecurityPolicy))) == 0 {
			l["PolicyNames"] = declared["PolicyNames"]
		}
		listeners = append(listeners, l)
	}
	lb["Listeners"], lb["AppCookieStickinessPolicy"] = listeners, lb.Get("Policies.AppCookieStickinessPolicies")
	lb["LBCookieStickinessPolicy"] = lb.Get("Policies.LBCookieStickinessPolicies")
	for _, property := range []string{"AppCookieStickinessPolicy", "LBCookieStickinessPolicy"} {
		lb[property] = slices.DeleteFunc(lb.List(property), func(v any) bool { // those that Policies declares
			return policiesOf(s.New)[resource.AsValues(v).String("PolicyName")].action == "CreateLoadBalancerPolicy"
		})
	}
	if delete(lb, "Policies"); len(s.New.List("Policies")) == 0 {
		return nil
	}
	out, err := s.Read(ctx, "elb:DescribeLoadBalancerPolicies", values{nameMember: s.ID})
	var policies []any
	for _, declared := range s.New.Maps("Policies") {
		for _, d := range out.Maps("PolicyDescriptions") {
			if d.String("PolicyName") == declared.String("PolicyName") {
				policies = append(policies, actualPolicy(declared, d, have))
			}
		}
	}
	lb["Policies"] = policies
	return err
}

func actualPolicy(declared, described values, have map[use][]string) values {
	p := values{"PolicyName": described["PolicyName"], "PolicyType": described["PolicyTypeName"]}
	for _, a := range described.Maps("PolicyAttributeDescriptions") {
		if slices.ContainsFunc(declared.Maps("Attributes"),
			func(d values) bool { return d.String("Name") == a.String("AttributeName") }) {
			p["Attributes"] = append(p.List("Attributes"), values{"Name": a["AttributeName"], "Value": a["AttributeValue"]})
		}
	}
	for _, member := range []string{backend, port} {
		for _, number := range declared.Strings(member + "s") {
			if slices.Contains(have[use{member, number}], p.String("PolicyName")) {
				p[member+"s"] = append(p.List(member+"s"), number)
			}
		}
	}
	return p
}
