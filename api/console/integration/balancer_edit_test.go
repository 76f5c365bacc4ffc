package integration

import (
	"net/url"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

// A form that is saved as it is shown changes nothing, also where it cannot show everything.
func TestBalancerFormsKeepSettings(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b, c := s.Login(s.Root), s.Root
	lb := b.Get("/load-balancers/create").Fill("Name", "shop").Press("Create")
	arn := c.Query("elbv2:DescribeLoadBalancers").OK().Field("LoadBalancerArn")
	listener := c.Query("elbv2:DescribeListeners", "LoadBalancerArn", arn).OK().Field("ListenerArn")
	group := c.Query("elbv2:DescribeTargetGroups").OK().Field("TargetGroupArn")
	b.Get("/target-groups/create").Fill("Name", "canary").Press("Create")
	canary := c.Query("elbv2:DescribeTargetGroups", "Names.1", "canary").OK().Field("TargetGroupArn")
	const weighted, header = "Actions.1.ForwardConfig.TargetGroups.", "Conditions.1.HttpHeaderConfig."
	for _, rule := range [][]string{
		{"Priority", "1", "Conditions.1.Field", "http-header", header + "HttpHeaderName", "X-A", header + "Values.1", "a b",
			"Actions.1.Type", "forward", weighted + "1.TargetGroupArn", group, weighted + "1.Weight", "9",
			weighted + "2.TargetGroupArn", canary},
		{"Priority", "2", "Conditions.1.Field", "query-string", "Conditions.1.QueryStringConfig.Values.1.Value", "a=b",
			"Actions.1.Type", "redirect", "Actions.1.RedirectConfig.StatusCode", "HTTP_302",
			"Actions.1.RedirectConfig.Host", "example.com", "Actions.1.RedirectConfig.Query", ""},
		{"Priority", "3", "Conditions.1.Field", "http-header", header + "HttpHeaderName", "X-A", header + "Values.1", "a",
			"Actions.1.Type", "fixed-response", "Actions.1.FixedResponseConfig.StatusCode", "200",
			"Actions.1.FixedResponseConfig.ContentType", "text/css", "Actions.1.FixedResponseConfig.MessageBody", " a\nb\n"},
	} {
		c.Query("elbv2:CreateRule", append(rule, "ListenerArn", listener)...).OK()
	}
	c.Query("elbv2:ModifyLoadBalancerAttributes", "LoadBalancerArn", arn,
		"Attributes.1.Key", "access_logs.s3.prefix", "Attributes.1.Value", "hidden").OK()
	old := b.Get("/load-balancers/create").Fill("Name", "old").
		Check("Classic: forwards ports to one set of instances", true).Changed().Press("Create")
	settings := func() (all string) {
		for _, call := range [][]string{{"elbv2:DescribeRules", "ListenerArn", listener},
			{"elbv2:DescribeListeners", "LoadBalancerArn", arn}, {"elbv2:DescribeTargetGroups"},
			{"elbv2:DescribeLoadBalancerAttributes", "LoadBalancerArn", arn},
			{"elbv2:DescribeTargetGroupAttributes", "TargetGroupArn", group}, {"elb:DescribeLoadBalancers"},
			{"elb:DescribeLoadBalancerAttributes", "LoadBalancerName", "old"}} {
			body, _, _ := strings.Cut(c.Query(call[0], call[1:]...).OK().Body, "<ResponseMetadata>")
			all += body + "\n"
		}
		return all
	}
	before, saved := settings(), 0
	lb = b.Get(lb.URL).Has("90% goes to Target group shop", "10% goes to Target group canary")
	for _, p := range []*consoletest.Page{lb, old, b.Get("/target-groups/detail?name=" + url.QueryEscape(group))} {
		seen := map[string]bool{}
		for _, link := range p.Links() {
			for _, form := range []string{"edit-rule", "edit-listener", "default-action", "attributes", "health-check",
				"subnets", "security-groups"} {
				if strings.Contains(link, "s/"+form+"?") && !seen[link] {
					seen[link], saved = true, saved+1
					if b.Get(link).Press("Save").Has("Saved the"); settings() != before {
						t.Fatalf("%s has changed\n%s\nto\n%s", link, before, settings())
					}
				}
			}
		}
	}
	if saved != 15 {
		t.Errorf("%d forms were saved, want 15", saved)
	}
}

func TestEditBalancer(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	lb := b.Get("/load-balancers/create").Fill("Name", "shop").Press("Create").
		Click("Edit attributes").Fill("Idle timeout in seconds", "0").Press("Save").
		Refused("Idle timeout in seconds", "1-4000").Fill("Idle timeout in seconds", "90").Check("HTTP/2", false).
		Press("Save").Has("Idle timeout in seconds 90 HTTP/2 Off").Lacks("waf", "Bucket for").
		Click("Edit listener").Fill("Port", "8080").Press("Save").Click("shop").Has("Listener HTTP:8080")
	lb.Click("Add rule").Fill("Paths", "/a").Press("Add").Click("Add rule").Fill("Paths", "/b").Press("Add").
		Click("Edit rule").Fill("Priority", "10").Press("Save").Refused("Priority", "in use").
		Fill("Priority", "5").Fill("Source ranges", "wrong").Press("Save").Has("wrong")
	b.Get(lb.URL).Has("Rule 20 goes to Path is /b").
		Click("Edit rule").Fill("Priority", "5").Fill("Paths", "/c").Press("Save").Has("5 Path is /c")
	b.Get("/target-groups").Click("Create target group").Fill("Name", "app").Press("Create").
		Click("Edit attributes").Check("Stickiness", true).Changed().Press("Save").Has("the load balancer's cookie")

	old := b.Get("/load-balancers/create").Fill("Name", "old").
		Check("Classic: forwards ports to one set of instances", true).Changed().Press("Create").
		Click("Edit attributes").Check("Connection draining", true).Changed().Fill("Draining timeout in seconds", "7").
		Press("Save").Has("Draining timeout in seconds 7")
	s.Root.Query("elb:CreateLBCookieStickinessPolicy", "LoadBalancerName", "old", "PolicyName", "sticky").OK()
	s.Root.Query("elb:SetLoadBalancerPoliciesOfListener", "LoadBalancerName", "old", "LoadBalancerPort", "80",
		"PolicyNames.1", "sticky").OK()
	old.Click("Edit listener").Fill("Port", "0").Press("Save").Refused("Port", "")
	b.Get(old.URL).Has("HTTP:80 Policy sticky Rules HTTP:80").
		Click("Edit listener").Fill("Instance port", "81").Press("Save").Has("HTTP:80 Policy sticky Rules HTTP:81")

	// A Classic Load Balancer cannot swap its only subnet for one in the same zone.
	first := s.Root.Query("ec2:DescribeSubnets").OK()
	second := s.Root.Query("ec2:CreateSubnet", "VpcId", first.Field("vpcId"), "CidrBlock", "172.31.200.0/24").OK()
	form := url.Values{"Subnets": {second.Field("subnetId")}}
	b.Post(old.Click("Change subnets").URL, form).Refused("Subnets", "Add another first")
	b.Post(lb.Click("Change subnets").URL, form).Has("Subnets " + second.Field("subnetId"))
}
