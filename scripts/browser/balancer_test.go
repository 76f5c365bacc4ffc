package browser

import (
	"fmt"
	"regexp"

	"eucad/api/console/consoletest"
)

// fillBalancers adds two kinds of load balancer for an instance whose security group blocks their checks.
func (s *site) fillBalancers(vpc, instance string) {
	c := s.Root
	common := []string{"Tags.1.Key", "team", "Tags.1.Value", "javascript:alert"}
	subnets := c.Query("ec2:DescribeSubnets").OK().Body
	for i, m := range regexp.MustCompile(`<subnetId>(.*?)<`).FindAllStringSubmatch(subnets, 2) {
		common = append(common, fmt.Sprint("Subnets.", i+1), m[1])
	}
	group := c.Query("elbv2:CreateTargetGroup", "Name", "shop", "VpcId", vpc, "Protocol", "HTTP", "Port", "8080").OK().
		Field("TargetGroupArn")
	c.Query("elbv2:RegisterTargets", "TargetGroupArn", group, "Targets.1.Id", instance).OK()
	arn := c.Query("elbv2:CreateLoadBalancer", append(common, "Name", "shop")...).OK().Field("LoadBalancerArn")
	listener := c.Query("elbv2:CreateListener", "LoadBalancerArn", arn, "Protocol", "HTTP", "Port", "80",
		"DefaultActions.1.Type", "forward", "DefaultActions.1.TargetGroupArn", group).OK().Field("ListenerArn")
	c.Query("elbv2:CreateRule", "ListenerArn", listener, "Priority", "10", "Conditions.1.Field", "query-string",
		"Conditions.1.QueryStringConfig.Values.1.Value", "<hostile>", "Actions.1.Type", "fixed-response",
		"Actions.1.FixedResponseConfig.StatusCode", "403", "Actions.1.FixedResponseConfig.ContentType", "text/html",
		"Actions.1.FixedResponseConfig.MessageBody", consoletest.Hostile).OK()

	c.Query("elb:CreateLoadBalancer", append(common, "LoadBalancerName", "ingress", "Listeners.1.Protocol", "TCP",
		"Listeners.1.LoadBalancerPort", "443", "Listeners.1.InstancePort", "30443")...).OK()
	c.Query("elb:RegisterInstancesWithLoadBalancer", "LoadBalancerName", "ingress",
		"Instances.1.InstanceId", instance).OK()
	s.await(c, ">unhealthy<", "elbv2:DescribeTargetHealth", "TargetGroupArn", group)
}

// createService creates a web service with its form, and stays on its page.
func (s *site) createService(name, userData string) {
	s.t.Helper()
	s.Open("/web-services/create")
	s.Fill("Name", name)
	s.Fill("User data", userData)
	s.Follow("Create")
	s.Until(`document.querySelector("main > .heading .badge")?.textContent === "serving"`)
}
