package elbv2

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/net/balancer"
	"eucad/store/module/elb"
)

const protocols = "HTTP HTTPS TCP TCP_UDP TLS UDP"

var groupAttributes = attributeList{"TargetGroup", func(p values) attributeModel {
	if isLambda(p) {
		return &elb.TargetGroup{Protocol: balancer.HTTP, TargetType: p.String("TargetType")}
	}
	if p.Known("Protocol") == "" || resource.HasUnknown(p["TargetType"]) {
		return nil
	}
	return &elb.TargetGroup{Protocol: balancer.Protocol(p.String("Protocol")), TargetType: p.String("TargetType")}
}}

func isLambda(p values) bool { return p.String("TargetType") == "lambda" }

func targetGroupType() *resource.Type {
	const id = "TargetGroupArn"
	return &resource.Type{
		Name: "Name", MaxName: maxName,
		Create: resource.Operation{Action: "elbv2:CreateTargetGroup"}, ID: "TargetGroups.0." + id,
		Overwrites: true, Exists: existsByName("elbv2:DescribeTargetGroups"),
		Setters: []resource.Operation{
			{Action: "elbv2:ModifyTargetGroup", ID: id, Properties: "*", Prepare: completeCheck, Defaults: values{
				"HealthCheckIntervalSeconds": 30, "HealthCheckPort": "traffic-port", "HealthyThresholdCount": 5,
				"UnhealthyThresholdCount": 2}},
			groupAttributes.setter(),
			{Coded: "Targets.AvailabilityZone Targets.Id Targets.Port", Do: setTargets},
		},
		Delete: resource.Operation{Action: "elbv2:DeleteTargetGroup", ID: id},
		Read:   resource.Operation{Action: "elbv2:DescribeTargetGroups", ID: "TargetGroupArns"},
		Item:   "TargetGroups.0", Created: "TargetGroups.0",
		Attributes: map[string]string{"LoadBalancerArns": "LoadBalancerArns", id: "ID", "TargetGroupFullName": "",
			"TargetGroupName": "TargetGroupName"},
		Derive: func(_ context.Context, s *step, _ values) error {
			s.Attributes["TargetGroupFullName"] = s.ID[strings.LastIndex(s.ID, ":")+1:]
			return nil
		},
		Actual: func(ctx context.Context, s *step, g values) (err error) {
			if g["Name"] = g["TargetGroupName"]; len(s.New.List("Targets")) > 0 {
				g["Targets"], err = registered(ctx, s)
			}
			if strings.EqualFold(g.String("ProtocolVersion"), s.New.String("ProtocolVersion")) {
				g["ProtocolVersion"] = s.New["ProtocolVersion"]
			}
			return cmp.Or(err, groupAttributes.actual(ctx, s, g))
		},
		Tags:    tagging(),
		Refused: "TargetControlPort Targets.QuicServerId",
		Check: func(p values) []resource.Problem {
			problems := append(p.Only("TargetType", "instance ip lambda"), p.Only("Protocol", protocols)...)
			if problems != nil {
				return problems
			}
			if strings.HasSuffix(p.String("Protocol"), "UDP") {
				problems = p.Only("IpAddressType", "ipv4")
			}
			if !isLambda(p) && !resource.HasUnknown(p["TargetType"]) {
				problems = append(problems, p.Only("HealthCheckEnabled", "true True TRUE")...)
			}
			return append(problems, groupAttributes.check(p)...)
		},
	}
}

// completeCheck adds the defaults of a health check that depend on the group's protocol.
func completeCheck(_ context.Context, s *step, in values) error {
	fill := func(name string, value any) {
		if !in.Has(name) {
			in[name] = value
		}
	}
	interval := in.Int("HealthCheckIntervalSeconds", 0)
	path, matcher, timeout := "/", values{"HttpCode": "200"}, min(5, interval-1)
	if isLambda(s.New) {
		interval = s.New.Int("HealthCheckIntervalSeconds", 35)
		in["HealthCheckIntervalSeconds"], timeout = interval, min(30, interval-1)
		fill("HealthCheckEnabled", false)
	} else if !strings.HasPrefix(s.New.String("Protocol"), "HTTP") {
		fill("HealthCheckProtocol", "TCP")
		if matcher["HttpCode"], timeout = "200-399", min(10, interval); in["HealthCheckProtocol"] == "HTTP" {
			timeout = min(6, interval)
		}
	} else if strings.EqualFold(s.New.String("ProtocolVersion"), "GRPC") {
		path, matcher = "/AWS.ALB/healthcheck", values{"GrpcCode": "12"}
	}
	fill("HealthCheckProtocol", "HTTP")
	if fill("HealthCheckTimeoutSeconds", timeout); in["HealthCheckProtocol"] != "TCP" {
		fill("HealthCheckPath", path)
		fill("Matcher", matcher)
	}
	return nil
}

// registered returns the group's targets, other than those that are draining.
func registered(ctx context.Context, s *step) (targets []any, _ error) {
	out, err := s.Read(ctx, "elbv2:DescribeTargetHealth", values{"TargetGroupArn": s.ID})
	for _, t := range out.Maps("TargetHealthDescriptions") {
		if t.String("TargetHealth.State") != "draining" {
			targets = append(targets, t["Target"])
		}
	}
	return targets, err
}

func setTargets(ctx context.Context, s *step) error {
	// pick returns those of some targets that are among others, or those that are not.
	pick := func(targets, others []any, among bool) []any {
		key := func(target any) string {
			t := resource.AsValues(target)
			return t.String("Id") + " " + cmp.Or(t.String("Port"), s.New.String("Port"))
		}
		return slices.DeleteFunc(slices.Clone(targets), func(t any) bool {
			return slices.ContainsFunc(others, func(o any) bool { return key(o) == key(t) }) != among
		})
	}
	current, err := registered(ctx, s)
	next := s.New.List("Targets")
	type change struct {
		action  string
		targets []any
	}
	changes := []change{{"elbv2:RegisterTargets", pick(next, current, false)},
		{"elbv2:DeregisterTargets", pick(pick(s.Old.List("Targets"), next, false), current, true)}}
	if isLambda(s.New) { // it cannot have two at once
		slices.Reverse(changes)
	}
	for _, c := range changes {
		if err == nil && len(c.targets) > 0 {
			err = s.Do(ctx, c.action, values{"TargetGroupArn": s.ID, "Targets": c.targets})
		}
	}
	return err
}
