package elb

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
)

// An attribute is a setting of a load balancer, a listener or a target group.
type attribute struct {
	name    string
	kind    balancer.Kind // "" for both kinds
	initial string
	values  string // words and ranges that are separated by commas, anyText or fixed
}

const (
	alb, nlb = balancer.Application, balancer.Network

	boolean = "true, false"
	anyText = "*"
	fixed   = "" // the feature is not built, but clients send its default

	maxAttribute = 1024 // bytes
)

// The attributes that are used in more than one place.
const (
	crossZone      = "load_balancing.cross_zone.enabled"
	denyGateway    = "ipv6.deny_all_igw_traffic"
	closeDrained   = "deregistration_delay.connection_termination.enabled"
	closeUnhealthy = "target_health_state.unhealthy.connection_termination.enabled"
	preserveClient = "preserve_client_ip.enabled"
	response       = "routing.http.response."
)

var balancerAttributes = []attribute{
	{"access_logs.s3.bucket", "", "", anyText},
	{"access_logs.s3.enabled", "", "false", boolean},
	{"access_logs.s3.prefix", "", "", anyText},
	{"client_keep_alive.seconds", alb, "3600", "60-604800"},
	{"connection_logs.s3.bucket", alb, "", fixed},
	{"connection_logs.s3.enabled", alb, "false", fixed},
	{"connection_logs.s3.prefix", alb, "", fixed},
	{"deletion_protection.enabled", "", "false", boolean},
	{"dns_record.client_routing_policy", nlb, "any_availability_zone", fixed},
	{"health_check_logs.s3.bucket", alb, "", fixed},
	{"health_check_logs.s3.enabled", alb, "false", fixed},
	{"health_check_logs.s3.prefix", alb, "", fixed},
	{"idle_timeout.timeout_seconds", alb, "60", "1-4000"},
	{denyGateway, "", "false", fixed},
	{crossZone, alb, "true", "true"},
	{crossZone, nlb, "false", boolean},
	{"routing.http.desync_mitigation_mode", alb, "defensive", "defensive, strictest"},
	{"routing.http.drop_invalid_header_fields.enabled", alb, "false", boolean},
	{"routing.http.preserve_host_header.enabled", alb, "false", boolean},
	{"routing.http.x_amzn_tls_version_and_cipher_suite.enabled", alb, "false", boolean},
	{"routing.http.xff_client_port.enabled", alb, "false", boolean},
	{"routing.http.xff_header_processing.mode", alb, "append", "append, preserve, remove"},
	{"routing.http2.enabled", alb, "true", boolean},
	{"secondary_ips.auto_assigned.per_subnet", nlb, "0", fixed},
	{"waf.fail_open.enabled", alb, "false", fixed},
	{"zonal_shift.config.enabled", "", "false", fixed},
}

var listenerAttributes = []attribute{
	{"routing.http.request.x_amzn_mtls_clientcert.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_mtls_clientcert_issuer.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_mtls_clientcert_leaf.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_mtls_clientcert_serial_number.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_mtls_clientcert_subject.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_mtls_clientcert_validity.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_tls_cipher_suite.header_name", alb, "", fixed},
	{"routing.http.request.x_amzn_tls_version.header_name", alb, "", fixed},
	{response + "access_control_allow_credentials.header_value", alb, "", "true"},
	{response + "access_control_allow_headers.header_value", alb, "", anyText},
	{response + "access_control_allow_methods.header_value", alb, "", anyText},
	{response + "access_control_allow_origin.header_value", alb, "", anyText},
	{response + "access_control_expose_headers.header_value", alb, "", anyText},
	{response + "access_control_max_age.header_value", alb, "", "0-86400"},
	{response + "content_security_policy.header_value", alb, "", anyText},
	{response + "server.enabled", alb, "true", boolean},
	{response + "strict_transport_security.header_value", alb, "", anyText},
	{response + "x_content_type_options.header_value", alb, "", "nosniff"},
	{response + "x_frame_options.header_value", alb, "", anyText},
	{"tcp.idle_timeout.seconds", nlb, "350", "60-6000"},
}

var groupAttributes = []attribute{
	{closeDrained, nlb, "false", boolean},
	{"deregistration_delay.timeout_seconds", "", "300", "0-3600"},
	{"load_balancing.algorithm.anomaly_mitigation", alb, "off", fixed},
	{"load_balancing.algorithm.type", alb, "round_robin", "round_robin, least_outstanding_requests, weighted_random"},
	{crossZone, "", "use_load_balancer_configuration", boolean + ", use_load_balancer_configuration"},
	{preserveClient, nlb, "true", boolean},
	{"proxy_protocol_v2.enabled", nlb, "false", boolean},
	{"slow_start.duration_seconds", alb, "0", "0, 30-900"},
	{"stickiness.app_cookie.cookie_name", alb, "", anyText},
	{"stickiness.app_cookie.duration_seconds", alb, "86400", "1-604800"},
	{"stickiness.enabled", "", "false", boolean},
	{"stickiness.lb_cookie.duration_seconds", alb, "86400", "1-604800"},
	{"stickiness.type", alb, "lb_cookie", "lb_cookie, app_cookie"},
	{"stickiness.type", nlb, "source_ip", "source_ip"},
	{"target_group_health.dns_failover.minimum_healthy_targets.count", "", "1", fixed},
	{"target_group_health.dns_failover.minimum_healthy_targets.percentage", "", "off", fixed},
	{"target_group_health.unhealthy_state_routing.minimum_healthy_targets.count", "", "1", fixed},
	{"target_group_health.unhealthy_state_routing.minimum_healthy_targets.percentage", "", "off", fixed},
	{closeUnhealthy, nlb, "true", boolean},
	{"target_health_state.unhealthy.draining_interval_seconds", nlb, "0", fixed},
}

var lambdaAttributes = slices.Concat(groupAttributes, []attribute{{multiValue, alb, "false", boolean}})

func (g *TargetGroup) attributeTable() []attribute {
	if g.IsLambda() {
		return lambdaAttributes
	}
	return groupAttributes
}

func (a attribute) allows(value string) bool {
	if a.values == anyText {
		return len(value) <= maxAttribute && !strings.ContainsFunc(value, unicode.IsControl)
	}
	return value == a.initial || slices.ContainsFunc(strings.Split(a.values, ", "), func(allowed string) bool {
		first, last, isRange := strings.Cut(allowed, "-")
		if !isRange {
			return value == allowed
		}
		n := number(value)
		return strconv.Itoa(n) == value && number(first) <= n && n <= number(last)
	})
}

// number returns 0 for other text.
func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

// Attributes are the values of all attributes of a resource, by name.
type Attributes map[string]string

func (a Attributes) on(name string) bool { return a[name] == "true" }

func (a Attributes) seconds(name string) time.Duration {
	return time.Duration(number(a[name])) * time.Second
}

func defaults(table []attribute, kind balancer.Kind) Attributes {
	all := Attributes{}
	for _, a := range table {
		if a.kind == "" || a.kind == kind {
			all[a.name] = a.initial
		}
	}
	return all
}

// change validates changes to the attributes a, and records them in stored.
func (a Attributes) change(table []attribute, kind balancer.Kind, stored *map[string]string, changes Attributes) error {
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		i := slices.IndexFunc(table, func(t attribute) bool { return t.name == name && (t.kind == "" || t.kind == kind) })
		switch value := changes[name]; {
		case i < 0: // Terraform's provider recognizes this text, and tries again without the attribute
			return invalid("The attribute key '%s' is not recognized for the type '%s'.", name, kind)
		case value == a[name]:
		case table[i].values == fixed:
			return misconfigured("This cloud supports only the value '%s' for '%s'.", a[name], name)
		case table[i].allows(value):
			if *stored == nil {
				*stored = map[string]string{}
			}
			(*stored)[name] = value
		case slices.ContainsFunc(table, func(t attribute) bool { return t.name == name && t.allows(value) }):
			return misconfigured("The value '%s' of '%s' is not supported for the type '%s'.", cloud.Clip(value), name, kind)
		case table[i].values == anyText:
			return invalid("The value of '%s' must have at most %d bytes, and no control characters.", name, maxAttribute)
		default:
			return invalid("The value of '%s' cannot be '%s'. Valid values: %s.", name, cloud.Clip(value), table[i].values)
		}
	}
	return nil
}

// AllAttributes returns the attributes of an Application or Network Load Balancer.
func (lb *LoadBalancer) AllAttributes() Attributes {
	all := defaults(balancerAttributes, lb.Kind)
	all[denyGateway] = strconv.FormatBool(lb.Internal)
	maps.Copy(all, lb.Attributes)
	return all
}

// SetAttributes validates and applies changes. The caller checks the bucket for access logs.
func (lb *LoadBalancer) SetAttributes(changes Attributes) error {
	if err := lb.AllAttributes().change(balancerAttributes, lb.Kind, &lb.Attributes, changes); err != nil {
		return err
	}
	if bucket, _, on := lb.AccessLogs(); on && bucket == "" {
		return invalid("The value of 'access_logs.s3.bucket' cannot be empty while access logs are enabled.")
	}
	return nil
}

// AccessLogs returns where the attributes send access logs.
func (lb *LoadBalancer) AccessLogs() (bucket, prefix string, on bool) {
	a := Attributes(lb.Attributes)
	return a["access_logs.s3.bucket"], a["access_logs.s3.prefix"], a.on("access_logs.s3.enabled")
}

// AllAttributes returns the attributes of l.
func (l *Listener) AllAttributes() Attributes {
	all := defaults(listenerAttributes, KindOf(l.Protocol))
	maps.Copy(all, l.Attributes)
	return all
}

// SetAttributes validates and applies changes.
func (l *Listener) SetAttributes(changes Attributes) error {
	err := l.AllAttributes().change(listenerAttributes, KindOf(l.Protocol), &l.Attributes, changes)
	if err == nil && l.Protocol == balancer.UDP && len(l.Attributes) > 0 {
		return misconfigured("A UDP listener has no TCP idle timeout.")
	}
	return err
}

// AllAttributes returns the attributes of g.
func (g *TargetGroup) AllAttributes() Attributes {
	all := defaults(g.attributeTable(), g.Kind())
	if g.HasUDP() {
		all[closeDrained], all[closeUnhealthy] = "true", "false"
	} else if g.Kind() == nlb && g.TargetType == "ip" {
		all[preserveClient] = "false"
	}
	maps.Copy(all, g.Attributes)
	return all
}

// SetAttributes validates and applies changes.
func (g *TargetGroup) SetAttributes(ctx context.Context, rx store.Rx, changes Attributes) error {
	if err := g.AllAttributes().change(g.attributeTable(), g.Kind(), &g.Attributes, changes); err != nil {
		return err
	}
	c := g.config(true)
	switch sticky, cookie := c.Stickiness.Type != "", c.Stickiness.Cookie; {
	case c.SlowStart > 0 && c.Algorithm != "round_robin":
		return misconfigured("You cannot enable both slow start and the %s algorithm.", c.Algorithm)
	case sticky && c.Algorithm == "weighted_random":
		return misconfigured("You cannot enable both stickiness and the weighted_random algorithm.")
	case sticky && g.Kind() == alb && !c.CrossZone:
		return misconfigured("Stickiness requires cross-zone load balancing.")
	case sticky && g.Protocol == balancer.TLS:
		return misconfigured("You cannot enable stickiness on target groups with the TLS protocol.")
	case c.Stickiness.Type == "app_cookie" && (!IsToken(cookie) || strings.HasPrefix(cookie, "AWSALB")):
		return misconfigured("Stickiness of the type app_cookie needs a valid cookie name that does not begin with AWSALB.")
	case g.HasUDP() && !c.PreserveClient:
		return misconfigured("Client IP preservation cannot be disabled for %s target groups.", g.Protocol)
	case g.HasUDP() && c.ProxyProtocol != 0:
		return misconfigured("This cloud does not support the PROXY protocol for %s target groups.", g.Protocol)
	}
	return g.checkPreservation(ctx, rx)
}

// CheckAttribute validates one attribute of lb by itself, and changes nothing.
func (lb *LoadBalancer) CheckAttribute(name, value string) error {
	return lb.AllAttributes().change(balancerAttributes, lb.Kind, new(map[string]string), Attributes{name: value})
}

// CheckAttribute validates one attribute of l by itself, and changes nothing.
func (l *Listener) CheckAttribute(name, value string) error {
	return l.AllAttributes().change(listenerAttributes, KindOf(l.Protocol), new(map[string]string),
		Attributes{name: value})
}

// CheckAttribute validates one attribute of g by itself, and changes nothing.
func (g *TargetGroup) CheckAttribute(name, value string) error {
	return g.AllAttributes().change(g.attributeTable(), g.Kind(), new(map[string]string), Attributes{name: value})
}

// DeregistrationDelay returns for how long the targets of g drain. As on AWS, a function does not.
func (g *TargetGroup) DeregistrationDelay() time.Duration {
	if g.IsLambda() {
		return 0
	}
	return g.AllAttributes().seconds("deregistration_delay.timeout_seconds")
}

// IsToken reports whether s can be the name of an HTTP header or a cookie (RFC 9110, section 5.6.2).
func IsToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r)
	})
}
