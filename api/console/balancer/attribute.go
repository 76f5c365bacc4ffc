package balancer

import (
	"cmp"
	"fmt"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// An attribute is one that people change. The API has more, most of which accept only their default.
type attribute struct {
	key, label string
	kind       ui.FieldType
	values     string // the choices of a Select
	parent     string // the key of the checkbox without which it has no effect
	beside     string // a key that only the types of resource have on which it can be changed
}

const (
	logging  = "access_logs.s3.enabled"
	sticky   = "stickiness.enabled"
	draining = "ConnectionDraining.Enabled"
)

var balancerAttributes = []attribute{
	{key: "deletion_protection.enabled", label: "Deletion protection", kind: ui.Checkbox},
	{key: "load_balancing.cross_zone.enabled", label: "Cross-zone load balancing", kind: ui.Checkbox,
		beside: "dns_record.client_routing_policy"},
	{key: "idle_timeout.timeout_seconds", label: "Idle timeout in seconds", kind: ui.Integer},
	{key: "routing.http2.enabled", label: "HTTP/2", kind: ui.Checkbox},
	{key: "routing.http.preserve_host_header.enabled", label: "Preserve the Host header", kind: ui.Checkbox},
	{key: "routing.http.drop_invalid_header_fields.enabled", label: "Drop invalid headers", kind: ui.Checkbox},
	{key: "routing.http.xff_header_processing.mode", label: "X-Forwarded-For header", kind: ui.Select,
		values: "append preserve remove"},
	{key: logging, label: "Access logs", kind: ui.Checkbox},
	{key: "access_logs.s3.bucket", label: "Bucket for access logs", parent: logging},
	{key: "access_logs.s3.prefix", label: "Prefix of access logs", parent: logging},
}

var groupAttributes = []attribute{
	{key: "deregistration_delay.timeout_seconds", label: "Deregistration delay in seconds", kind: ui.Integer},
	{key: "load_balancing.algorithm.type", label: "Algorithm", kind: ui.Select,
		values: "round_robin least_outstanding_requests weighted_random"},
	{key: "slow_start.duration_seconds", label: "Slow start in seconds", kind: ui.Integer},
	{key: "load_balancing.cross_zone.enabled", label: "Cross-zone load balancing", kind: ui.Select,
		values: "use_load_balancer_configuration true false"},
	{key: "preserve_client_ip.enabled", label: "Preserve clients' addresses", kind: ui.Checkbox},
	{key: "proxy_protocol_v2.enabled", label: "PROXY protocol version 2", kind: ui.Checkbox},
	{key: sticky, label: "Stickiness", kind: ui.Checkbox},
	{key: "stickiness.type", label: "Type of stickiness", kind: ui.Select, values: "lb_cookie app_cookie", parent: sticky,
		beside: "stickiness.app_cookie.cookie_name"},
	{key: "stickiness.lb_cookie.duration_seconds", label: "Lifetime of the load balancer's cookie in seconds",
		kind: ui.Integer, parent: sticky},
	{key: "stickiness.app_cookie.cookie_name", label: "Name of the application's cookie", parent: sticky},
}

// The keys of a Classic Load Balancer are the paths of its parameters.
var classicAttributes = []attribute{
	{key: "CrossZoneLoadBalancing.Enabled", label: "Cross-zone load balancing", kind: ui.Checkbox},
	{key: "ConnectionSettings.IdleTimeout", label: "Idle timeout in seconds", kind: ui.Integer},
	{key: draining, label: "Connection draining", kind: ui.Checkbox},
	{key: "ConnectionDraining.Timeout", label: "Draining timeout in seconds", kind: ui.Integer, parent: draining},
	{key: "AccessLog.Enabled", label: "Access logs", kind: ui.Checkbox},
	{key: "AccessLog.S3BucketName", label: "Bucket for access logs", parent: "AccessLog.Enabled"},
	{key: "AccessLog.S3BucketPrefix", label: "Prefix of access logs", parent: "AccessLog.Enabled"},
	{key: "AccessLog.EmitInterval", label: "Minutes between logs", kind: ui.Select, values: "60 5",
		parent: "AccessLog.Enabled"},
}

// attributes are those of a load balancer or a target group.
type attributes struct {
	known  []attribute
	values map[string]string
	action string // that modifies them
	list   ui.Value
}

// readAttributes returns those of the page's resource.
func readAttributes(r *page.Request) (a attributes, _ error) {
	name := r.Value("name")
	a = attributes{balancerAttributes, map[string]string{}, "ModifyLoadBalancerAttributes", balancers}
	switch {
	case isClassic(name):
		a.known = classicAttributes
		out, err := r.Call[classic.DescribeLoadBalancerAttributesOutput](
			&classic.DescribeLoadBalancerAttributesInput{LoadBalancerName: &name})
		if err != nil {
			return a, err
		}
		c, logs := out.LoadBalancerAttributes, out.LoadBalancerAttributes.AccessLog
		for i, value := range []any{*c.CrossZoneLoadBalancing.Enabled, *c.ConnectionSettings.IdleTimeout,
			*c.ConnectionDraining.Enabled, *c.ConnectionDraining.Timeout, *logs.Enabled, query.Val(logs.S3BucketName),
			query.Val(logs.S3BucketPrefix), cmp.Or(query.Val(logs.EmitInterval), 60)} {
			a.values[classicAttributes[i].key] = fmt.Sprint(value)
		}
		return a, nil
	case isGroup(name):
		a.known, a.action, a.list = groupAttributes, "ModifyTargetGroupAttributes", groups
		out, err := r.Call[wire.DescribeTargetGroupAttributesOutput](
			&wire.DescribeTargetGroupAttributesInput{TargetGroupArn: &name})
		for _, pair := range out.Attributes {
			a.values[*pair.Key] = query.Val(pair.Value)
		}
		return a, err
	}
	out, err := r.Call[wire.DescribeLoadBalancerAttributesOutput](
		&wire.DescribeLoadBalancerAttributesInput{LoadBalancerArn: &name})
	for _, pair := range out.Attributes {
		a.values[*pair.Key] = query.Val(pair.Value)
	}
	return a, err
}

// fields returns those that apply while the checkboxes have the values that checked returns.
func (a attributes) fields(checked func(key string) string) (fields []ui.Field) {
	for _, k := range a.known {
		value, exists := a.values[k.key]
		_, changeable := a.values[cmp.Or(k.beside, k.key)]
		if !exists || !changeable || k.parent != "" && checked(k.parent) != "true" {
			continue
		}
		f := ui.Field{Name: k.key, Label: k.label, Type: k.kind, Value: value, Required: k.kind == ui.Integer,
			Causes: []string{k.key}}
		if strings.HasPrefix(k.label, "Bucket") {
			f.Required, f.Causes = true, []string{"bucket"}
		}
		for v := range strings.FieldsSeq(k.values) {
			f.Options = append(f.Options, ui.Option{Value: v, Label: readable(v)})
		}
		fields = append(fields, f)
	}
	return fields
}

func readable(value string) string {
	return cmp.Or(map[string]string{"true": "On", "false": "Off", "lb_cookie": "the load balancer's cookie",
		"app_cookie": "the application's cookie", "use_load_balancer_configuration": "As on the load balancer"}[value],
		strings.ReplaceAll(value, "_", " "))
}

func attributeSection(r *page.Request) ui.Section {
	a, err := readAttributes(r)
	if err != nil {
		return ui.Box("Attributes", ui.Failed(err))
	}
	var d ui.Details
	for _, f := range a.fields(func(key string) string { return a.values[key] }) {
		if f.Type != "" {
			f.Value = readable(f.Value)
		}
		d.Add(f.Label, ui.Text(f.Value))
	}
	return ui.Section{Title: "Attributes", Body: []ui.Component{d},
		Actions: []ui.Action{button(r, "Edit attributes", a.list.URL+"/attributes", a.action)}}
}

func attributesForm(r *page.Request) (*ui.Page, error) {
	a, err := readAttributes(r)
	fields := a.fields(func(key string) string {
		if len(r.PostForm) > 0 {
			return r.Value(key)
		}
		return a.values[key]
	})
	return &ui.Page{Title: "Edit attributes", Parent: Link(r.Value("name")),
		Form: &ui.Form{Submit: "Save", Permission: prefix + a.action, Dynamic: true, Fields: fields}}, err
}

func setAttributes(r *page.Request) (page.Outcome, error) {
	a, err := readAttributes(r)
	if err != nil {
		return page.Outcome{}, err
	}
	for _, f := range a.fields(r.Value) {
		if f.Type == ui.Checkbox {
			a.values[f.Name] = cmp.Or(r.Value(f.Name), "false")
		} else if r.PostForm.Has(f.Name) {
			a.values[f.Name] = r.Value(f.Name)
		}
	}
	name := r.Value("name")
	return page.Done(Link(name).URL, "Saved the attributes."), r.Exec(a.input(r, name))
}

// input returns the input that saves a.values.
func (a attributes) input(r *page.Request, name string) any {
	if isClassic(name) {
		return &classic.ModifyLoadBalancerAttributesInput{LoadBalancerName: &name, LoadBalancerAttributes: a.classic(r)}
	}
	var pairs []wire.LoadBalancerAttribute
	for _, k := range a.known {
		if value, exists := a.values[k.key]; exists {
			pairs = append(pairs, wire.LoadBalancerAttribute{Key: &k.key, Value: &value})
		}
	}
	if !isGroup(name) {
		return &wire.ModifyLoadBalancerAttributesInput{LoadBalancerArn: &name, Attributes: pairs}
	}
	return &wire.ModifyTargetGroupAttributesInput{TargetGroupArn: &name, Attributes: service.Convert(pairs,
		func(p *wire.LoadBalancerAttribute) wire.TargetGroupAttribute { return wire.TargetGroupAttribute(*p) })}
}

// classic binds a.values, which also has those that the form has hidden.
func (a attributes) classic(r *page.Request) *classic.LoadBalancerAttributes {
	in := new(classic.LoadBalancerAttributes)
	for _, k := range a.known {
		r.Form.Set(k.key, a.values[k.key])
		r.Bind(in, k.key)
	}
	return in
}
