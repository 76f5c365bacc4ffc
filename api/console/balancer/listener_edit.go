package balancer

import (
	"fmt"
	"maps"
	"net/url"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/query"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

// findClassicListener returns the listener of the page's load balancer that the parameter port names.
func findClassicListener(r *page.Request) (*classic.ListenerDescription, error) {
	lb, err := named(r, readClassic, "LoadBalancerNames.1")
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
	l, err := named(r, readListeners, "ListenerArns.1")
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
	p, err := editListenerForm(r)
	switch {
	case err != nil:
	case isClassic(name):
		err = replaceClassicListener(r, posted(r, p.Form.Fields, "LoadBalancerName", name))
	default:
		_, err = r.Query("elbv2:ModifyListener", posted(r, p.Form.Fields, "ListenerArn", name))
	}
	return page.Done(Link(name).URL, "Saved the listener."), err
}

// replaceClassicListener deletes and creates the listener, because the API can change only its certificate.
func replaceClassicListener(r *page.Request, next url.Values) error {
	const create, remove, setPolicies = "elb:CreateLoadBalancerListeners", "elb:DeleteLoadBalancerListeners",
		"elb:SetLoadBalancerPoliciesOfListener"
	const certificate = "Listeners.1.SSLCertificateId"
	d, err := findClassicListener(r)
	if err != nil {
		return err
	}
	name, l, oldPort, newPort := r.Value("name"), d.Listener, r.Value("port"), next.Get("Listeners.1.LoadBalancerPort")
	old := page.Params("LoadBalancerName", name, "Listeners.1.Protocol", *l.Protocol,
		"Listeners.1.LoadBalancerPort", oldPort, "Listeners.1.InstanceProtocol", *l.InstanceProtocol,
		"Listeners.1.InstancePort", fmt.Sprint(*l.InstancePort), certificate, query.Val(l.SSLCertificateId))
	changed := slices.DeleteFunc(slices.Collect(maps.Keys(old)), func(k string) bool { return old.Get(k) == next.Get(k) })
	switch {
	case len(changed) == 0:
		return nil
	case slices.Equal(changed, []string{certificate}):
		return r.Do("elb:SetLoadBalancerListenerSSLCertificate", "LoadBalancerName", name, "LoadBalancerPort", oldPort,
			"SSLCertificateId", next.Get(certificate))
	}
	// This changes nothing, but shows that the deletion can be undone.
	if _, err := r.Query(create, old); err != nil {
		return err
	}
	policies := func(port string) url.Values {
		return page.Members(page.Params("LoadBalancerName", name, "LoadBalancerPort", port), "PolicyNames", d.PolicyNames)
	}
	if err := r.Do(remove, "LoadBalancerName", name, "LoadBalancerPorts.1", oldPort); err != nil {
		return err
	}
	var done undo
	if len(d.PolicyNames) > 0 {
		done.add("The removal of the listener's policies", setPolicies, policies(oldPort))
	}
	done.add("The deletion of the listener on port "+oldPort, create, old)
	_, err = r.Query(create, next)
	if err == nil && len(d.PolicyNames) > 0 && next.Get("Listeners.1.Protocol") == *l.Protocol {
		done.add("The new listener", remove, page.Params("LoadBalancerName", name, "LoadBalancerPorts.1", newPort))
		_, err = r.Query(setPolicies, policies(newPort))
	}
	return done.after(r, err)
}
