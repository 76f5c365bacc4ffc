package application

import (
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/net/balancer"
)

// modify returns a request that sets attributes, which are KEY=VALUE pairs.
func modify(resource, arn, attributes string) string {
	request := fmt.Sprintf("Modify%sAttributes %[1]sArn=%s", resource, arn)
	for i, pair := range strings.Fields(attributes) {
		key, value, _ := strings.Cut(pair, "=")
		request += fmt.Sprintf(" Attributes.%d.Key=%s Attributes.%[1]d.Value=%[3]s", i+1, key, value)
	}
	return request
}

var attributeKey = regexp.MustCompile(`<Key>(.*?)</Key><Value>(.*?)</Value>`)

// Each attribute accepts its default. Any other value is either refused, or changes what the nodes are sent.
func TestAttributesHaveEffects(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	// These act in the front end, or only together with another. The other tests cover them.
	indirect := regexp.MustCompile(`^(deletion_|access_logs|deregistration_delay.timeout|stickiness.\w+_cookie)`)
	changed := 0
	for _, r := range [][3]string{
		{"LoadBalancer", "$alb", "alb"}, {"Listener", "$listener", "alb"}, {"TargetGroup", "$web", "alb"},
		{"LoadBalancer", "$nlb", "nlb"}, {"Listener", "$stream", "nlb"}, {"TargetGroup", "$tcp", "nlb"},
	} {
		described := s.call(fmt.Sprintf("Describe%sAttributes %[1]sArn=%s", r[0], r[1])).OK()
		for _, m := range attributeKey.FindAllStringSubmatch(described.Body, -1) {
			before, accepted, effective := s.config(r[2]), false, false
			for value := range strings.FieldsSeq("true false 90 strictest remove weighted_random nosniff") {
				if value != m[2] && s.call(modify(r[0], r[1], m[1]+"="+value)).Code() == "" {
					accepted, effective = true, effective || !reflect.DeepEqual(s.config(r[2]), before)
					changed++
				}
			}
			if accepted && !effective && !indirect.MatchString(m[1]) {
				t.Errorf("%s of %s is stored without effect", m[1], r[1])
			}
			s.call(modify(r[0], r[1], m[1]+"="+m[2])).OK(m[0])
		}
	}
	if changed < 30 {
		t.Errorf("only %d changes were accepted", changed)
	}
}

func TestAttributes(t *testing.T) {
	s := newELBv2Site(t).withBalancers()
	s.run(`CreateTargetGroup Name=udp VpcId=$vpc Protocol=UDP Port=53 TargetType=ip -> udp:=TargetGroupArn`)
	const invalid, refused = "ValidationError ", "InvalidConfigurationRequest "
	const logs = "access_logs.s3.enabled=true access_logs.s3.bucket=logs"
	for _, tt := range [][4]string{
		{"LoadBalancer", "$alb", "idle_timeout.timeout_seconds=4001", invalid + "1-4000"},
		{"LoadBalancer", "$alb", "routing.http2.enabled=yes", invalid},
		{"LoadBalancer", "$alb", "routing.http2.enabled=true routing.http2.enabled=false", invalid + "once"},
		{"LoadBalancer", "$nlb", "routing.http2.enabled=true", invalid + "recognized"},
		{"LoadBalancer", "$alb", "connection_logs.s3.enabled=true", refused + "only"},
		{"LoadBalancer", "$alb", "access_logs.s3.enabled=true", invalid + "bucket"},
		{"LoadBalancer", "$alb", logs, refused + "logs"},
		{"LoadBalancer", "$alb", "idle_timeout.timeout_seconds=5 routing.http.xff_client_port.enabled=true", ">5<"},
		{"Listener", "$listener", "routing.http.response.x_frame_options.header_value=a%0D%0Ab", invalid + "control"},
		{"Listener", "$listener", "routing.http.response.x_frame_options.header_value=DENY", ">DENY<"},
		{"TargetGroup", "$udp", "preserve_client_ip.enabled=false", refused},
		{"TargetGroup", "$udp", "stickiness.type=lb_cookie", refused + "lb_cookie"},
		{"TargetGroup", "$web", "stickiness.type=source_ip", refused + "source_ip"},
		{"TargetGroup", "$web", "stickiness.type=glue", invalid + "glue"},
		{"TargetGroup", "$udp", "proxy_protocol_v2.enabled=true", refused},
		{"TargetGroup", "$web", "slow_start.duration_seconds=29", invalid},
		{"TargetGroup", "$web", "slow_start.duration_seconds=30 load_balancing.algorithm.type=weighted_random", refused},
		{"TargetGroup", "$web", "stickiness.enabled=true stickiness.type=app_cookie", refused + "name"},
		{"TargetGroup", "$web", "stickiness.enabled=true load_balancing.cross_zone.enabled=false", refused},
		{"TargetGroup", "$web", "stickiness.enabled=true stickiness.lb_cookie.duration_seconds=60", ">60<"},
	} {
		s.run(modify(tt[0], tt[1], tt[2]) + " -> " + tt[3])
	}
	c := s.config("alb")
	s.equal(c.IdleTimeout, 5*time.Second)
	s.equal(c.HTTP, balancer.HTTPOptions{HTTP2: true, ClientKeepAlive: time.Hour, DesyncMitigation: "defensive",
		ForwardedFor: "append", ForwardedForPort: true})
	s.equal(c.Listeners[0].ResponseHeaders, map[string]string{"X-Frame-Options": "DENY"})
	s.equal(c.Groups[0].Stickiness, balancer.Stickiness{Type: "lb_cookie", Duration: time.Minute})

	s.run(modify("TargetGroup", "$web",
		"stickiness.type=app_cookie stickiness.app_cookie.cookie_name=id stickiness.app_cookie.duration_seconds=1"))
	s.equal(s.config("alb").Groups[0].Stickiness,
		balancer.Stickiness{Type: "app_cookie", Cookie: "id", Duration: time.Second})

	s.Root.REST("s3", http.MethodPut, "/logs", "").OK()
	s.Root.REST("s3", http.MethodPut, "/logs?policy=", servicetest.Policy(`"Effect": "Allow", "Action": "s3:PutObject",
		"Principal": {"Service": "logdelivery.elasticloadbalancing.amazonaws.com"},
		"Resource": "arn:aws:s3:::logs/a/*"`)).OK()
	s.run(modify("LoadBalancer", "$alb", logs+" access_logs.s3.prefix=a"))
	s.run(modify("LoadBalancer", "$alb", "access_logs.s3.prefix=b") + " -> " + refused)
	s.equal(s.config("alb").AccessLogs, 5*time.Minute)
}
