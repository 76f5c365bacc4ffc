package balancer

import (
	"cmp"
	"fmt"
	"reflect"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/net/balancer"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// findClassicListener returns the listener of the page's load balancer that the parameter port names.
func findClassicListener(r *page.Request) (*classic.ListenerDescription, error) {
	lb, err := named(r, readClassic)
	if err != nil {
		return nil, err
	}
	for _, d := range lb.ListenerDescriptions {
		if fmt.Sprint(*d.Listener.LoadBalancerPort) == r.Value("port") {
			return &d, nil
		}
	}
	return nil, page.ErrNotFound
}

func editListenerForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	p := &ui.Page{Title: "Edit listener", Parent: Link(name), Form: &ui.Form{Submit: "Save", Dynamic: true,
		Permission: prefix + either(name, "CreateLoadBalancerListeners", "ModifyListener")}}
	if isClassic(name) {
		d, err := findClassicListener(r)
		if err != nil {
			return nil, err
		}
		p.Intro = "Any change but that of the certificate replaces the listener, which interrupts its connections. " +
			"It keeps its policies unless you change its protocol."
		p.Form.Fields = classicListenerFields(r, d.Listener)
		return p, nil
	}
	l, err := named(r, readListeners)
	if err != nil {
		return nil, err
	}
	protocol := with(protocolField(elb.KindOf(balancer.Protocol(*l.Protocol))), l.Protocol)
	p.Intro = "The listener keeps its rules and its default action."
	p.Form.Fields = append([]ui.Field{protocol}, portFields(r, lookup.Entered(r, protocol), l)...)
	return p, nil
}

func editListener(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	done := page.Done(Link(name).URL, "Saved the listener.")
	if isClassic(name) {
		return done, replaceClassicListener(r, name, postedClassicListener(r)[0])
	}
	l := postedListener(r)
	return done, r.Exec(&wire.ModifyListenerInput{ListenerArn: &name, Protocol: l.Protocol, Port: l.Port,
		SslPolicy: l.SslPolicy, Certificates: l.Certificates})
}

// replaceClassicListener deletes and creates the listener, because the API can change only its certificate.
func replaceClassicListener(r *page.Request, name string, next classic.Listener) error {
	d, err := findClassicListener(r)
	if err != nil {
		return err
	}
	old, recertified := *d.Listener, *d.Listener
	recertified.SSLCertificateId = next.SSLCertificateId
	switch {
	case reflect.DeepEqual(next, old):
		return nil
	case reflect.DeepEqual(next, recertified):
		return r.Exec(&classic.SetLoadBalancerListenerSSLCertificateInput{LoadBalancerName: &name,
			LoadBalancerPort: old.LoadBalancerPort, SSLCertificateId: next.SSLCertificateId})
	}
	create := func(l classic.Listener) error {
		return r.Exec(&classic.CreateLoadBalancerListenersInput{LoadBalancerName: &name, Listeners: []classic.Listener{l}})
	}
	setPolicies := func(l classic.Listener) error {
		if len(d.PolicyNames) == 0 || *l.Protocol != *old.Protocol {
			return nil
		}
		return r.Exec(&classic.SetLoadBalancerPoliciesOfListenerInput{LoadBalancerName: &name,
			LoadBalancerPort: l.LoadBalancerPort, PolicyNames: d.PolicyNames})
	}
	// This changes nothing, but shows that the deletion can be undone.
	if err := create(old); err != nil {
		return err
	}
	if err := r.Exec(deletionOfListener(name, *old.LoadBalancerPort)); err != nil {
		return err
	}
	var lost error
	if err = create(next); err == nil {
		if err = setPolicies(next); err == nil {
			return nil
		}
		lost = r.Exec(deletionOfListener(name, *next.LoadBalancerPort))
	}
	if lost = cmp.Or(lost, create(old), setPolicies(old)); lost != nil {
		return cloud.Faultf("IncorrectState", "%s The old listener on port %d could not be fully restored: %s",
			ui.Failed(err).Text, *old.LoadBalancerPort, ui.Failed(lost).Text)
	}
	return err
}
