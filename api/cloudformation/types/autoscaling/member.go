package autoscaling

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

// A member is an instance that counts towards its group's capacity.
type member struct {
	id        string
	weight    int
	inService bool
	obsolete  bool // it does not match the template

	described values
}

func isMember(state string) bool { return state == "InService" || strings.HasPrefix(state, "Pending") }

func membersOf(g values) (members []member) {
	for _, i := range g.Maps("Instances") {
		if state := i.String("LifecycleState"); isMember(state) {
			members = append(members, member{id: i.String("InstanceId"), weight: i.Int("WeightedCapacity", 1),
				inService: state == "InService", described: i})
		}
	}
	return members
}

// compare returns a group's members, and marks the obsolete ones.
func (r *rollout) compare(ctx context.Context, g values) ([]member, error) {
	misplaced, err := r.misplaced(ctx)
	members := membersOf(g)
	for i := 0; i < len(members) && err == nil; i++ {
		var matches bool
		matches, err = r.matches(ctx, members[i].described)
		members[i].obsolete = !matches || misplaced[members[i].id]
	}
	return members, err
}

// misplaced returns the instances that are in a subnet or a placement group that the update has taken away.
func (r *rollout) misplaced(ctx context.Context) (map[string]bool, error) {
	subnets := subnetsOf(r.New)
	moved, regrouped := r.Changed(subnetList) && len(subnets) > 0, r.Changed("PlacementGroup")
	if !moved && !regrouped {
		return nil, nil
	}
	out, err := r.Read(ctx, "ec2:DescribeInstances",
		values{"Filters": values{"Name": "tag:aws:autoscaling:groupName", "Values": r.ID}})
	found := map[string]bool{}
	out.Walk("Reservations.Instances", func(_ string, v any) {
		i := resource.AsValues(v)
		found[i.String("InstanceId")] = moved && !slices.Contains(subnets, i.String("SubnetId")) ||
			regrouped && i.String("Placement.GroupName") != r.New.String("PlacementGroup") &&
				(r.New.Has("PlacementGroup") || i.String("Placement.GroupName") == r.Old.String("PlacementGroup"))
	})
	return found, err
}

// matches reports whether the template could have launched an instance.
func (r *rollout) matches(ctx context.Context, instance values) (bool, error) {
	if name := r.New.String("LaunchConfigurationName"); name != "" {
		return instance.String("LaunchConfigurationName") == name, nil
	}
	choices := r.New.Maps(overrides)
	if len(choices) == 0 {
		choices = []values{nil}
	}
	for _, o := range choices {
		differs := func(name string) bool { return o.Has(name) && o.String(name) != instance.String(name) }
		if differs("InstanceType") || strings.HasPrefix(o.String("ImageId"), "ami-") && differs("ImageId") {
			continue
		}
		template := o.Map("LaunchTemplateSpecification")
		for _, path := range templatePaths[:2] {
			if template == nil {
				template = r.New.Map(path)
			}
		}
		if same, err := r.sameTemplate(ctx, template, instance.Map("LaunchTemplate")); same || err != nil {
			return same, err
		}
	}
	return false, nil
}

// sameTemplate compares the version that a group names with an instance's.
//
// A launch template is rolled back with a new version that has the old data. So versions are compared by their data,
// unless this update is what asks for another one.
func (r *rollout) sameTemplate(ctx context.Context, want, have values) (bool, error) {
	id := have.String("LaunchTemplateId")
	switch {
	case id == "" || want.String("LaunchTemplateId") != id &&
		want.String("LaunchTemplateName") != have.String("LaunchTemplateName"):
		return false, nil
	case want.String("Version") == have.String("Version"):
		return true, nil
	case !r.Rollback && slices.ContainsFunc(templatePaths[:2], r.Changed):
		return false, nil
	}
	a, err := r.templateData(ctx, id, want.String("Version"))
	if a == nil {
		return false, err
	}
	b, err := r.templateData(ctx, id, have.String("Version"))
	return b != nil && resource.Equal(a, b), err
}

// templateData returns nil for a version that was deleted.
func (r *rollout) templateData(ctx context.Context, id, version string) (values, error) {
	if data, ok := r.versions[id+" "+version]; ok {
		return data, nil
	}
	out, err := r.Read(ctx, "ec2:DescribeLaunchTemplateVersions", values{"LaunchTemplateId": id, "Versions": version})
	if r.versions == nil {
		r.versions = map[string]values{}
	}
	r.versions[id+" "+version] = out.Map("LaunchTemplateVersions.0.LaunchTemplateData")
	return r.versions[id+" "+version], resource.Ignore(err, "NotFound")
}

// healthyAt returns the instances that are healthy in a target group or at a Classic Load Balancer.
func healthyAt(ctx context.Context, s *step, source string) (ids []string, err error) {
	if !strings.HasPrefix(source, "arn:") {
		out, err := s.Read(ctx, "elb:DescribeInstanceHealth", values{"LoadBalancerName": source})
		for _, i := range out.Maps("InstanceStates") {
			if i.String("State") == "InService" {
				ids = append(ids, i.String("InstanceId"))
			}
		}
		return ids, err
	}
	out, err := s.Read(ctx, "elbv2:DescribeTargetHealth", values{"TargetGroupArn": source})
	for _, t := range out.Maps("TargetHealthDescriptions") {
		if t.String("TargetHealth.State") == "healthy" {
			ids = append(ids, t.String("Target.Id"))
		}
	}
	return ids, err
}

// servedSources returns the traffic sources at which a group has a healthy member. Others have no requests to lose.
func servedSources(ctx context.Context, s *step, g values, members []member) (sources []string, _ error) {
	for _, source := range slices.Concat(g.Strings("LoadBalancerNames"), g.Strings("TargetGroupARNs")) {
		healthy, err := healthyAt(ctx, s, source)
		switch {
		case resource.Ignore(err, "NotFound AccessDenied") != nil:
			return nil, err
		case err != nil: // on AWS, a rolling update needs no such permission
			s.Report("The rolling update cannot wait for the health checks of %s: %s", source, resource.Describe(err))
		case slices.ContainsFunc(members, func(m member) bool { return slices.Contains(healthy, m.id) }):
			sources = append(sources, source)
		}
	}
	return sources, nil
}

// serving returns a test of whether a member is in service, and healthy at all the plan's traffic sources.
func (r *rollout) serving(ctx context.Context) (func(member) bool, error) {
	passed := map[string]int{}
	for _, source := range r.Sources {
		healthy, err := healthyAt(ctx, r.step, source)
		if err != nil {
			return nil, err
		}
		for _, id := range sorted(healthy) {
			passed[id]++
		}
	}
	return func(m member) bool { return m.inService && passed[m.id] == len(r.Sources) }, nil
}
