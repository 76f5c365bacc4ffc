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

var balancerAttributes = attributeList{"LoadBalancer", func(p values) attributeModel {
	if resource.HasUnknown(p["Type"]) || resource.HasUnknown(p["Scheme"]) {
		return nil
	}
	return &elb.LoadBalancer{Kind: balancer.Kind(cmp.Or(p.String("Type"), "application")),
		Internal: p.String("Scheme") == "internal"}
}}

var describeBalancer = resource.Operation{Action: "elbv2:DescribeLoadBalancers", ID: "LoadBalancerArns"}

func balancerType() *resource.Type {
	const id = "LoadBalancerArn"
	ipv4 := values{"IpAddressType": "ipv4"}
	return &resource.Type{
		Name: "Name", MaxName: maxName, AdaptName: func(name string, _ values) string {
			if strings.HasPrefix(strings.ToLower(name), "internal-") { // it is reserved
				return name[:8] + name[9:]
			}
			return name
		},
		Create: resource.Operation{Action: "elbv2:CreateLoadBalancer"}, ID: "LoadBalancers.0." + id,
		Overwrites: true, Exists: existsByName(describeBalancer.Action),
		Setters: []resource.Operation{
			{Action: "elbv2:SetSubnets", ID: id, Properties: "Subnets SubnetMappings", Keys: "IpAddressType",
				Defaults: ipv4, Prepare: keepAddresses},
			{Action: "elbv2:SetIpAddressType", ID: id, Properties: "IpAddressType", Defaults: ipv4},
			{Coded: "SecurityGroups", Do: setSecurityGroups},
			balancerAttributes.setter(),
		},
		Delete: resource.Operation{Action: "elbv2:DeleteLoadBalancer", ID: id},
		Read:   describeBalancer, Item: "LoadBalancers.0",
		Ready: func(lb values) error {
			if lb.String("State.Code") == "failed" {
				return resource.Failf("The load balancer could not be provisioned. %s", lb.String("State.Reason"))
			}
			return resource.State("State.Code", "active active_impaired", "provisioning")(lb)
		},
		Attributes: map[string]string{"CanonicalHostedZoneID": "CanonicalHostedZoneId", "DNSName": "DNSName", id: "ID",
			"LoadBalancerFullName": "", "LoadBalancerName": "LoadBalancerName", "SecurityGroups": ""},
		Derive: func(_ context.Context, s *step, lb values) error {
			_, s.Attributes["LoadBalancerFullName"], _ = strings.Cut(s.ID, ":loadbalancer/")
			s.Attributes["SecurityGroups"] = append([]any{}, lb.List("SecurityGroups")...)
			return nil
		},
		Actual: func(ctx context.Context, s *step, lb values) error {
			var subnets, mappings []any
			for _, zone := range lb.Maps("AvailabilityZones") {
				mapping := values{}
				for name, value := range zone.Map("LoadBalancerAddresses.0") {
					mapping[name] = value
				}
				mapping["SubnetId"] = zone["SubnetId"]
				subnets, mappings = append(subnets, zone["SubnetId"]), append(mappings, mapping)
			}
			lb["Name"], lb["Subnets"], lb["SubnetMappings"] = lb["LoadBalancerName"], subnets, mappings
			if len(s.New.List("SecurityGroups")) == 0 { // it has the default one
				delete(lb, "SecurityGroups")
			}
			return balancerAttributes.actual(ctx, s, lb)
		},
		Tags: tagging(),
		Refused: "EnableCapacityReservationProvisionStabilize EnablePrefixForIpv6SourceNat=off Ipv4IpamPoolId " +
			"EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic=on MinimumLoadBalancerCapacity " +
			"SubnetMappings.SourceNatIpv6Prefix",
		Check: func(p values) []resource.Problem {
			if problems := p.Only("Type", "application network"); problems != nil {
				return problems
			}
			return append(p.Only("IpAddressType", "ipv4 dualstack"), balancerAttributes.check(p)...)
		},
	}
}

// keepAddresses refuses to remove the address of a subnet that stays. SetSubnets would succeed, but keep it.
func keepAddresses(_ context.Context, s *step, _ values) error {
	for _, old := range s.Old.Maps("SubnetMappings") {
		subnet, next := old.String("SubnetId"), values(nil)
		if slices.Contains(s.New.Strings("Subnets"), subnet) {
			next = values{}
		}
		for _, m := range s.New.Maps("SubnetMappings") {
			if m.String("SubnetId") == subnet {
				next = m
			}
		}
		for _, name := range []string{"AllocationId", "PrivateIPv4Address"} {
			if next != nil && old.Has(name) && !next.Has(name) && !s.Rollback {
				return resource.Failf("To remove the %s in %s, remove the subnet and add it again.", name, subnet)
			}
		}
	}
	return nil
}

// setSecurityGroups gives an Application Load Balancer without groups its VPC's default one, as a creation does.
func setSecurityGroups(ctx context.Context, s *step) error {
	groups := s.New.List("SecurityGroups")
	if len(groups) == 0 {
		out, err := s.Read(ctx, describeBalancer.Action, values{describeBalancer.ID: s.ID})
		lb := out.Map("LoadBalancers.0")
		if err != nil || len(lb.List("SecurityGroups")) == 0 {
			return err
		}
		if lb.String("Type") == "network" {
			return resource.Failf("A Network Load Balancer that has security groups must keep at least one.")
		}
		if out, err = s.Read(ctx, "ec2:DescribeSecurityGroups", values{"Filters": []values{
			{"Name": "vpc-id", "Values": lb["VpcId"]}, {"Name": "group-name", "Values": "default"}}}); err != nil {
			return err
		}
		groups = out.List("SecurityGroups.0.GroupId")
	}
	return s.Do(ctx, "elbv2:SetSecurityGroups", values{"LoadBalancerArn": s.ID, "SecurityGroups": groups})
}
