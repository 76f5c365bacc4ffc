// Package elb has the resource type of Classic Load Balancers, AWS::ElasticLoadBalancing::LoadBalancer.
//
// Its setters compare the template with what the load balancer has now, so they can finish or undo an earlier attempt.
package elb

import (
	"context"
	"maps"
	"slices"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

const invalidConfiguration = "InvalidConfigurationRequest"

type (
	step   = resource.Step
	values = resource.Values
)

const nameMember = "LoadBalancerName"

// attributeMembers has the members of LoadBalancerAttributes by property.
var attributeMembers = map[string]string{"AccessLoggingPolicy": "AccessLog", "ConnectionSettings": "ConnectionSettings",
	"ConnectionDrainingPolicy": "ConnectionDraining", "CrossZone": "CrossZoneLoadBalancing.Enabled"}

// Types returns the service's types.
func Types() resource.Table {
	members := map[string]string{}
	for property, member := range attributeMembers {
		members[property] = "LoadBalancerAttributes." + member
	}
	return resource.Table{"AWS::ElasticLoadBalancing::LoadBalancer": {
		Name: nameMember, MaxName: 32, ID: "$" + nameMember, Overwrites: true,
		Create: resource.Operation{Do: create,
			Coded: "AvailabilityZones LoadBalancerName Scheme SecurityGroups Subnets " + listenerProperties},
		Setters: []resource.Operation{
			{Coded: "AvailabilityZones Subnets", Do: setSubnets},
			{Coded: "SecurityGroups", Do: setSecurityGroups},
			{Coded: listenerProperties, Do: setListeners},
			{Action: "elb:ConfigureHealthCheck", ID: nameMember, Properties: "HealthCheck",
				Prepare: func(_ context.Context, s *step, in values) error {
					if !in.Has("HealthCheck") {
						in["HealthCheck"] = values{"Target": "TCP:" + s.New.String("Listeners.0.InstancePort"), "Interval": 30,
							"Timeout": 5, "HealthyThreshold": 10, "UnhealthyThreshold": 2}
					}
					return nil
				}},
			{Action: "elb:ModifyLoadBalancerAttributes", ID: nameMember, Members: members,
				Properties: "AccessLoggingPolicy ConnectionDrainingPolicy ConnectionSettings CrossZone",
				Defaults: values{"AccessLoggingPolicy": values{"Enabled": false}, "CrossZone": false,
					"ConnectionDrainingPolicy": values{"Enabled": false}, "ConnectionSettings": values{"IdleTimeout": 60}},
				Prepare: func(_ context.Context, _ *step, in values) error {
					if timeout := members["ConnectionDrainingPolicy"] + ".Timeout"; !in.Has(timeout) {
						in.Set(timeout, 300)
					}
					return nil
				}},
			{Coded: "Instances", Do: setInstances},
		},
		Delete: resource.Operation{Action: "elb:DeleteLoadBalancer", ID: nameMember},
		Get:    describe,
		Attributes: map[string]string{"CanonicalHostedZoneName": "CanonicalHostedZoneName", "DNSName": "DNSName",
			"CanonicalHostedZoneNameID": "CanonicalHostedZoneNameID", "Id": "ID",
			"SourceSecurityGroup.GroupName":  "SourceSecurityGroup.GroupName",
			"SourceSecurityGroup.OwnerAlias": "SourceSecurityGroup.OwnerAlias"},
		Actual: actual,
		Tags: &resource.Tagging{
			Add: func(ctx context.Context, s *step, tags map[string]string) error {
				return s.Do(ctx, "elb:AddTags", values{"LoadBalancerNames": s.ID, "Tags": tags})
			},
			Remove: func(ctx context.Context, s *step, keys []string) error {
				return s.Do(ctx, "elb:RemoveTags", values{"LoadBalancerNames": s.ID, "Tags": wrap("Key", keys)})
			},
			List: func(ctx context.Context, s *step) (any, error) {
				out, err := s.Read(ctx, "elb:DescribeTags", values{"LoadBalancerNames": s.ID})
				return out.Get("TagDescriptions.0.Tags"), err
			},
		},
		NoEffect: "SourceSecurityGroup", // it is an attribute
		Check:    checkPolicies,
	}}
}

// wrap returns a list of objects that have one member.
func wrap(member string, list []string) (objects []values) {
	for _, s := range list {
		objects = append(objects, values{member: s})
	}
	return objects
}

// minus returns the items of a that b lacks.
func minus(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// call makes a call about the step's load balancer.
func call(ctx context.Context, s *step, action string, in values) error {
	in[nameMember] = s.ID
	return s.Do(ctx, "elb:"+action, in)
}

// callWith is call with one list, unless that is empty.
func callWith[T any](ctx context.Context, s *step, action, member string, list []T) error {
	if len(list) == 0 {
		return nil
	}
	return call(ctx, s, action, values{member: list})
}

func describe(ctx context.Context, s *step) (values, error) {
	out, err := s.Read(ctx, "elb:DescribeLoadBalancers", values{"LoadBalancerNames": s.ID})
	return out.Map("LoadBalancerDescriptions.0"), err
}

// current returns the description that a setter began with.
func current(ctx context.Context, s *step) (values, error) {
	return resource.Remember(s, "description", func() (values, error) { return describe(ctx, s) })
}

func create(ctx context.Context, s *step) error {
	in := values{"Listeners": wireListeners(s.New.Maps("Listeners")), "Tags": s.Tags(&resource.Tagging{})}
	for _, name := range []string{"AvailabilityZones", nameMember, "Scheme", "SecurityGroups", "Subnets"} {
		in.Set(name, s.New[name])
	}
	if err := s.Do(ctx, "elb:CreateLoadBalancer", in); err != nil {
		return err
	}
	s.ID = s.New.String(nameMember)
	return setListeners(ctx, s)
}

// setSubnets observes that a load balancer must have at least one subnet, and at most one in each zone.
func setSubnets(ctx context.Context, s *step) error {
	lb, err := current(ctx, s)
	if err != nil {
		return err
	}
	property, add, remove := "Subnets", "AttachLoadBalancerToSubnets", "DetachLoadBalancerFromSubnets"
	if len(s.New.List(property)) == 0 {
		if len(s.Old.List(property)) > 0 && !s.Rollback {
			return resource.Failf("To change from Subnets to AvailabilityZones, replace the load balancer: change its name.")
		}
		property, add = "AvailabilityZones", "EnableAvailabilityZonesForLoadBalancer"
		remove = "DisableAvailabilityZonesForLoadBalancer"
	}
	have, want := lb.Strings(property), s.New.Strings(property)
	removed, added := minus(have, want), minus(want, have)
	if len(removed) == len(have) { // one has to stay until a new one is in another zone
		if err := callWith(ctx, s, remove, property, removed[1:]); err != nil {
			return err
		}
		removed = removed[:1]
		for _, item := range added {
			err = callWith(ctx, s, add, property, []string{item})
			if cloud.FaultCode(err) != invalidConfiguration {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	if err := callWith(ctx, s, remove, property, removed); err != nil {
		return err
	}
	return callWith(ctx, s, add, property, added)
}

// setSecurityGroups gives a load balancer without groups its VPC's default one.
func setSecurityGroups(ctx context.Context, s *step) error {
	groups := s.New.List("SecurityGroups")
	if len(groups) == 0 {
		lb, err := current(ctx, s)
		if err != nil {
			return err
		}
		out, err := s.Read(ctx, "ec2:DescribeSecurityGroups", values{"Filters": []values{
			{"Name": "vpc-id", "Values": lb["VPCId"]}, {"Name": "group-name", "Values": "default"}}})
		if err != nil {
			return err
		}
		groups = out.List("SecurityGroups.0.GroupId")
	}
	return callWith(ctx, s, "ApplySecurityGroupsToLoadBalancer", "SecurityGroups", groups)
}

func instancesOf(lb values) (ids []string) {
	for _, i := range lb.Maps("Instances") {
		ids = append(ids, i.String("InstanceId"))
	}
	return ids
}

// setInstances leaves alone those that others, such as Auto Scaling, have registered.
func setInstances(ctx context.Context, s *step) error {
	lb, err := current(ctx, s)
	if err != nil {
		return err
	}
	have, want := instancesOf(lb), s.New.Strings("Instances")
	if err := callWith(ctx, s, "RegisterInstancesWithLoadBalancer", "Instances",
		wrap("InstanceId", minus(want, have))); err != nil {
		return err
	}
	foreign := minus(have, s.Old.Strings("Instances"))
	return callWith(ctx, s, "DeregisterInstancesFromLoadBalancer", "Instances",
		wrap("InstanceId", minus(minus(have, want), foreign)))
}

func actual(ctx context.Context, s *step, lb values) error {
	out, err := s.Read(ctx, "elb:DescribeLoadBalancerAttributes", values{nameMember: s.ID})
	if err != nil {
		return err
	}
	for property, member := range attributeMembers {
		lb[property] = out.Get("LoadBalancerAttributes." + member)
	}
	var instances []any
	for _, id := range instancesOf(lb) {
		instances = append(instances, id)
	}
	lb["Instances"] = instances
	maps.DeleteFunc(lb, func(name string, _ any) bool { // an empty list stands for a default
		return len(s.New.List(name)) == 0 && slices.Contains([]string{"AvailabilityZones", "Instances",
			"SecurityGroups", "Subnets"}, name)
	})
	delete(lb, "SourceSecurityGroup")
	return actualListeners(ctx, s, lb)
}
