package lambda

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/service/servicetest"
	"eucad/net/balancer"
	"eucad/net/balancer/proxy"
	"eucad/store"
	"eucad/store/module/elb"
)

// elb calls an action of Elastic Load Balancing v2 with NAME=VALUE pairs.
func (s *site) elb(action string, parameters ...string) *servicetest.Response {
	var pairs []string
	for _, p := range parameters {
		pairs = append(pairs, strings.SplitN(p, "=", 2)...)
	}
	return s.Root.Query("elbv2:"+action, pairs...)
}

func (s *site) admitGroup(function, group string) {
	s.send(&wire.AddPermissionInput{FunctionName: &function, StatementId: new("elb"), Principal: new(elb.Principal),
		Action: new("lambda:InvokeFunction"), SourceArn: &group}).OK()
}

func (s *site) addGroup(name string) (arn string) {
	return s.elb("CreateTargetGroup", "Name="+name, "TargetType=lambda").OK().Field("TargetGroupArn")
}

func TestBalancerRegistration(t *testing.T) {
	inSite(t, func(s *site) {
		for _, refused := range []string{"Port=80", "Protocol=HTTP", "VpcId=vpc-1", "HealthCheckPort=80"} {
			s.elb("CreateTargetGroup", "Name=x", "TargetType=lambda", refused).Fails("ValidationError", "'lambda'")
		}
		group, first, second := s.addGroup("g"), s.create("first"), s.create("second")
		wantMatch(t, s.elb("DescribeTargetGroups").OK().Body, "Enabled>false<", "IntervalSeconds>35<", "TimeoutSeconds>30<",
			"!Port>|Protocol>|VpcId")
		register := func(group, function string, more ...string) *servicetest.Response {
			return s.elb("RegisterTargets", append(more, "TargetGroupArn="+group, "Targets.member.1.Id="+function)...)
		}
		register(group, first).Fails("AccessDenied", "does not have permission to invoke")
		s.admitGroup(first, group)
		s.admitGroup(second, group)
		register(s.addGroup("other"), first).Fails("AccessDenied")
		register(group, first+"-missing").Fails("AccessDenied")
		register(group, "i-0123456789abcdef0").Fails("ValidationError")
		register(group, strings.Replace(first, s.Root.Account, s.Other.Account, 1)).Fails("ValidationError", "account")
		register(group, first, "Targets.member.1.Port=80").Fails("ValidationError", "Port")
		register(group, first, "Targets.member.2.Id="+second).Fails("TooManyTargets")
		register(group, first).OK()
		register(group, first).OK()
		register(group, second).Fails("TooManyTargets")
		wantMatch(t, s.elb("DescribeTargetHealth", "TargetGroupArn="+group).OK().Body, first, ">unused<", "!Port>")
		s.elb("DeregisterTargets", "TargetGroupArn="+group, "Targets.member.1.Id="+first).OK()
		register(group, second).OK()
	})
}

// through sends a request to the real proxy on loopback, and returns the status and the body. The virtual time stands
// still meanwhile, so the function's guest must be running.
func (s *site) through(n balancer.Node, host, body string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	p := proxy.New(proxy.Options{Invoke: func(ctx context.Context, c balancer.Call) balancer.Result {
		c.Node = n.ID
		return s.FrontEnd().Functions.Call(ctx, host, c)
	}})
	n.Listeners = slices.Clone(n.Listeners)
	n.Listeners[0].Port = uint16(l.Addr().(*net.TCPAddr).Port)
	s.Must(p.Apply(n))
	go p.Serve(l)
	defer p.Shutdown(s.t.Context())
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Post("http://"+l.Addr().String()+"/a?k=1&k=2", "text/plain", strings.NewReader(body))
	s.Must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	s.Must(err)
	return r.Status + " " + string(text)
}

func TestBalancerCallsFunction(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 2)
		events := make(chan string, 100)
		s.run("f", func(c lambdatest.Call) ([]byte, error) {
			event := string(c.Payload)
			switch events <- event; {
			case strings.Contains(event, "fail"):
				return nil, errors.New("as asked")
			case strings.Contains(event, "large"):
				return []byte(`{"statusCode": 200, "body": "` + strings.Repeat("a", 1<<20) + `"}`), nil
			}
			return []byte(`{"statusCode": 200, "body": "from f"}`), nil
		})
		function, group := "arn:aws:lambda:test-1:"+s.Root.Account+":function:f", s.addGroup("g")
		s.admitGroup(function, group)
		target := []string{"TargetGroupArn=" + group, "Targets.member.1.Id=" + function}
		s.elb("RegisterTargets", target...).OK()
		vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
		subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", vpc, "CidrBlock", "10.0.0.0/24").OK().Field("subnetId")
		for name, action := range map[string][]string{
			"with":    {"Type=forward", "TargetGroupArn=" + group},
			"without": {"Type=fixed-response", "FixedResponseConfig.StatusCode=404"},
		} {
			lb := s.elb("CreateLoadBalancer", "Name="+name, "Scheme=internal", "Subnets.member.1="+subnet).OK()
			s.elb("CreateListener", "LoadBalancerArn="+lb.Field("LoadBalancerArn"), "Protocol=HTTP", "Port=80",
				"DefaultActions.member.1."+action[0], "DefaultActions.member.1."+action[1]).OK()
		}
		node := func(name string) balancer.Node {
			time.Sleep(10 * time.Second)
			nodes := s.Host("n1").Balancers.Nodes()
			return nodes[slices.IndexFunc(nodes, func(n balancer.Node) bool { return strings.Contains(n.ARN, "/"+name+"/") })]
		}
		n := node("with")
		if len(n.Groups[0].Targets) > 0 {
			t.Errorf("a host of the previous release would dial %v", n.Groups[0].Targets)
		}
		s.elb("DescribeTargetHealth", target...).OK(">unavailable<", "Target.HealthCheckDisabled")
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			report, err := elb.Examine(ctx, rx, group)
			if report.Groups[group].Verdict != elb.Serving {
				t.Errorf("the diagnosis of an unchecked function = %+v", report)
			}
			return err
		}))
		s.invoke("f", "{}").OK()
		wantMatch(t, <-events, "^{}$") // no health check came first

		wantMatch(t, s.through(n, "n1", "hello"), "^200 OK from f$")
		wantMatch(t, <-events, `"body":"hello"`, `"queryStringParameters":{"k":"2"}`, `"targetGroupArn":"`+group)
		for _, body := range []string{"fail", "large"} {
			wantMatch(t, s.through(n, "n1", body), "^502 ")
			wantMatch(t, <-events, body)
		}
		wantMatch(t, s.through(n, "n2", ""), "^502 ")
		impostor := n
		impostor.ID = node("without").ID
		wantMatch(t, s.through(impostor, "n1", ""), "^502 ")
		if len(events) > 0 {
			t.Errorf("another host or load balancer has called the function with %s", <-events)
		}

		s.elb("ModifyTargetGroupAttributes", target[0], "Attributes.member.1.Key=lambda.multi_value_headers.enabled",
			"Attributes.member.1.Value=true").OK()
		s.elb("ModifyTargetGroup", target[0], "HealthCheckEnabled=true", "HealthCheckPath=/up").OK()
		wantMatch(t, <-events, `"multiValueHeaders":{"user-agent":\["ELB-HealthChecker/2.0"\]}`, `"path":"/up"`)
		n = node("with")
		s.elb("DescribeTargetHealth", target...).OK(">healthy<")
		s.send(&wire.RemovePermissionInput{FunctionName: &function, StatementId: new("elb")}).OK()
		wantMatch(t, s.through(n, "n1", ""), "^502 ")
		time.Sleep(2 * time.Minute)
		s.elb("DescribeTargetHealth", target...).OK(">unhealthy<")
		s.elb("DeregisterTargets", target...).OK()
		wantMatch(t, s.through(node("with"), "n1", ""), "^503 ")
	})
}
