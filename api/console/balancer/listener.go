package balancer

import (
	"cmp"
	"fmt"
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/certificate"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	iam "eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

func listenersIn(out *wire.DescribeListenersOutput) []wire.Listener { return out.Listeners }

func readListeners(r *page.Request, arns ...string) ([]wire.Listener, error) {
	return r.All(&wire.DescribeListenersInput{ListenerArns: arns}, listenersIn)
}

func listenersOf(r *page.Request, balancerARN string) ([]wire.Listener, error) {
	return r.All(&wire.DescribeListenersInput{LoadBalancerArn: &balancerARN}, listenersIn)
}

func choice(name, label string, values ...string) ui.Field {
	return ui.Field{Name: name, Label: label, Type: ui.Select, Value: values[0], Options: ui.Options(values...)}
}

func number(name, label string, value int64) ui.Field {
	return ui.Field{Name: name, Label: label, Type: ui.Integer, Required: true, Value: fmt.Sprint(value)}
}

func portField(name string, current *int64) ui.Field {
	f := number(name, "Port", cmp.Or(query.Val(current), 80))
	f.Causes = []string{"DuplicateListener", "loadBalancerPort'"}
	return f
}

// certificateField offers the certificates of ACM and of IAM.
func certificateField(r *page.Request, name string) ui.Field {
	f := ui.Field{Name: name, Label: "Certificate", Required: true, Causes: []string{"certificate"},
		Help: "Request or import one on the page Certificates."}
	read := func(r *page.Request) (options []ui.Option, _ error) {
		managed, err1 := certificate.List(r)
		for _, c := range managed {
			if c.Status == "ISSUED" {
				options = append(options, ui.Option{Value: c.ARN, Label: c.Link().Text + " (…" + c.ARN[len(c.ARN)-8:] + ")"})
			}
		}
		uploaded, err2 := r.All(&iam.ListServerCertificatesInput{},
			func(out *iam.ListServerCertificatesOutput) []iam.ServerCertificateMetadata {
				return out.ServerCertificateMetadataList
			})
		for _, c := range uploaded {
			options = append(options, ui.Option{Value: *c.Arn, Label: *c.ServerCertificateName + " (IAM)"})
		}
		if options != nil { // many users may list only one kind
			return options, nil
		}
		return nil, cmp.Or(err1, err2)
	}
	return lookup.Choice(r, f,
		lookup.CachedChoices("certificates", cache.Tables("acm_certificate", "iam_server_certificate"), read))
}

// classicListenerFields returns the fields of a listener, filled in from l.
func classicListenerFields(r *page.Request, l *classic.Listener) []ui.Field {
	protocol := with(choice("Listener.Protocol", "Protocol", "HTTP", "HTTPS", "TCP", "SSL"), l.Protocol)
	chosen := lookup.Entered(r, protocol)
	backend := choice("Listener.InstanceProtocol", "Instance protocol", "TCP", "SSL")
	if isHTTP(chosen) {
		backend = choice(backend.Name, backend.Label, "HTTP", "HTTPS")
	}
	if backend.Offers(query.Val(l.InstanceProtocol)) {
		backend.Value = *l.InstanceProtocol
	}
	port := number("Listener.InstancePort", "Instance port", cmp.Or(query.Val(l.InstancePort), 80))
	port.Causes = []string{"instancePort'"}
	fields := []ui.Field{protocol, portField("Listener.LoadBalancerPort", l.LoadBalancerPort), backend, port}
	if chosen == "HTTPS" || chosen == "SSL" {
		fields = append(fields, with(certificateField(r, "Listener.SSLCertificateId"), l.SSLCertificateId))
	}
	return fields
}

// postedClassicListener returns the one listener in classicListenerFields.
func postedClassicListener(r *page.Request) []classic.Listener {
	d := bind(r, &classic.ListenerDescription{}, classicListenerFields(r, &classic.Listener{}))
	return []classic.Listener{query.Val(d.Listener)}
}

func isSecure(protocol string) bool { return protocol == "HTTPS" || protocol == "TLS" }

func isHTTP(protocol string) bool { return protocol == "HTTP" || protocol == "HTTPS" }

// protocolField offers the protocols of an Application or Network Load Balancer.
func protocolField(kind balancer.Kind) ui.Field {
	if kind == balancer.Network {
		return choice("Protocol", "Protocol", "TCP", "UDP", "TCP_UDP", "TLS")
	}
	return choice("Protocol", "Protocol", "HTTP", "HTTPS")
}

// portFields returns the fields that follow a listener's protocol, filled in from l.
func portFields(r *page.Request, protocol string, l *wire.Listener) []ui.Field {
	fields := []ui.Field{portField("Port", l.Port)}
	if !isSecure(protocol) {
		return fields
	}
	// The API's default still allows TLS 1.0.
	policy := ui.Field{Name: "SslPolicy", Label: "Security policy", Type: ui.Select,
		Value: "ELBSecurityPolicy-TLS13-1-2-Res-2021-06"}
	for _, p := range balancer.SecurityPolicies(elb.KindOf(balancer.Protocol(protocol))) {
		policy.Options = append(policy.Options, ui.Options(p.Name)...)
	}
	certificate := certificateField(r, "CertificateArn")
	if len(l.Certificates) > 0 {
		certificate = with(certificate, l.Certificates[0].CertificateArn)
	}
	return append(fields, certificate, with(policy, l.SslPolicy))
}

// postedListener returns the protocol, and what is in its portFields.
func postedListener(r *page.Request) *wire.Listener {
	l := r.Bind(&wire.Listener{}, "Protocol", "Port")
	if isSecure(r.Value("Protocol")) {
		l.SslPolicy = r.Optional("SslPolicy")
		if arn := r.Optional("CertificateArn"); arn != nil {
			l.Certificates = []wire.Certificate{{CertificateArn: arn}}
		}
	}
	return l
}

func createListener(r *page.Request, balancerARN string, actions []wire.Action) error {
	l := postedListener(r)
	return r.Exec(&wire.CreateListenerInput{LoadBalancerArn: &balancerARN, Protocol: l.Protocol, Port: l.Port,
		SslPolicy: l.SslPolicy, Certificates: l.Certificates, DefaultActions: actions})
}

// listenerFields returns the fields of a new listener of the page's load balancer.
func listenerFields(r *page.Request) ([]ui.Field, error) {
	if isClassic(r.Value("name")) {
		return classicListenerFields(r, &classic.Listener{}), nil
	}
	lb, err := load(r)
	if err != nil {
		return nil, err
	}
	protocol := protocolField(balancer.Kind(lb.Type))
	chosen := lookup.Entered(r, protocol)
	return slices.Concat([]ui.Field{protocol}, portFields(r, chosen, &wire.Listener{}),
		actionFields(r, lb.ARN, chosen)), nil
}

func addListenerForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	fields, err := listenerFields(r)
	return &ui.Page{Title: "Add listener", Parent: Link(name),
		Intro: "If the load balancer's security groups do not allow the port, its page then offers a rule.",
		Form: &ui.Form{Submit: "Add", Dynamic: true, Fields: fields,
			Permission: prefix + either(name, "CreateLoadBalancerListeners", "CreateListener")}}, err
}

// hasListener reports whether the page's load balancer is known to use a port. Creating the same listener again would
// succeed.
func hasListener(r *page.Request, port int64) bool {
	if isClassic(r.Value("name")) {
		lb, _ := named(r, readClassic)
		return slices.ContainsFunc(query.Val(lb).ListenerDescriptions,
			func(d classic.ListenerDescription) bool { return *d.Listener.LoadBalancerPort == port })
	}
	all, _ := listenersOf(r, r.Value("name"))
	return slices.ContainsFunc(all, func(l wire.Listener) bool { return *l.Port == port })
}

func addListener(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	if field := either(name, "Listener.LoadBalancerPort", "Port"); hasListener(r, query.Val(r.Int(field))) {
		return page.Outcome{}, page.Invalid(field, "A listener on this port already exists. Edit that one instead.")
	}
	done := page.Done(Link(name).URL, "Added the listener.")
	if isClassic(name) {
		return done, r.Exec(
			&classic.CreateLoadBalancerListenersInput{LoadBalancerName: &name, Listeners: postedClassicListener(r)})
	}
	return done, createListener(r, name, postedAction(r, actionFields(r, name, r.Value("Protocol"))))
}

func deleteListenerButton(r *page.Request, balancerName string, port int64) ui.Action {
	return buttonFor(r, balancerName, "Delete listener", "/load-balancers/delete-listener",
		either(balancerName, "DeleteLoadBalancerListeners", "DeleteListener"), "port", fmt.Sprint(port)).As(ui.Danger)
}

func deleteListenerForm(r *page.Request) (*ui.Page, error) {
	name := r.Value("name")
	return ui.Confirmation{Verb: "Delete", What: "the listener on port " + r.Value("port"), Parent: Link(name),
		Permission: prefix + either(name, "DeleteLoadBalancerListeners", "DeleteListener"),
		Effect: "The load balancer stops accepting connections on this port." +
			either(name, "", " Its rules are deleted too.")}.Page(), nil
}

func deleteListener(r *page.Request) (page.Outcome, error) {
	name, port := r.Value("name"), r.Value("port")
	done := page.Done(Link(name).URL, "Deleted the listener on port %s.", port)
	if isClassic(name) {
		return done, r.Exec(deletionOfListener(name, query.Val(r.Int("port"))))
	}
	listeners, err := listenersOf(r, name)
	for _, l := range listeners {
		if fmt.Sprint(*l.Port) == port {
			return done, r.Exec(&wire.DeleteListenerInput{ListenerArn: l.ListenerArn})
		}
	}
	return page.Outcome{}, cmp.Or(err, page.Invalid("port", "The listener no longer exists."))
}

func deletionOfListener(name string, port int64) *classic.DeleteLoadBalancerListenersInput {
	return &classic.DeleteLoadBalancerListenersInput{LoadBalancerName: &name, LoadBalancerPorts: []int64{port}}
}
