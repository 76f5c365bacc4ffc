package home

import (
	"slices"
	"strconv"
	"strings"

	autoscaling "eucad/api/autoscaling/wire"
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// instances needs only one filter, because the instance check also fails when the system check does.
func instances(r *page.Request) (found findings, _ error) {
	out, err := r.Call[wire.DescribeInstanceStatusOutput](&wire.DescribeInstanceStatusInput{
		Filters: lookup.Filters("instance-status.status", "impaired"), MaxResults: new(enough)})
	if err != nil || len(out.InstanceStatuses) == 0 {
		return found, err
	}
	var ids []string
	for _, s := range out.InstanceStatuses {
		ids = append(ids, *s.InstanceId)
	}
	names := map[string]string{}
	described, _ := lookup.Instances(r, wire.DescribeInstancesInput{InstanceIds: ids}) // or the IDs have to do
	for _, i := range described {
		names[*i.InstanceId] = tag.Name(i.Tags)
	}
	for _, s := range out.InstanceStatuses {
		causes := service.Convert(lookup.Impairments(&s), func(v *ui.Value) string { return v.Text })
		found.add(ui.Named(*s.InstanceId, names[*s.InstanceId]), ui.State("impaired"), strings.Join(causes, " "))
	}
	return found, nil
}

func (s Sources) volumes(r *page.Request) (found findings, _ error) {
	if s.VolumesHealthy(r.Context()) {
		return found, nil
	}
	out, err := r.Call[wire.DescribeVolumeStatusOutput](&wire.DescribeVolumeStatusInput{
		Filters: lookup.Filters("volume-status.status", "impaired"), MaxResults: new(enough)})
	for _, v := range out.VolumeStatuses {
		var causes []string
		for _, e := range v.Events {
			causes = append(causes, query.Val(e.Description))
		}
		for _, a := range v.AttachmentStatuses {
			causes = append(causes, "It is attached to "+*a.InstanceId+".")
		}
		found.add(ui.Resource(*v.VolumeId), ui.State("impaired"), strings.Join(causes, " "))
	}
	return found, err
}

// maxGroups limits the calls for one page, because each group takes one.
const maxGroups = 50

func groups(r *page.Request) (found findings, _ error) {
	all, err := page.Cached(r, "groups with a capacity", cache.Tables("autoscaling_group"),
		func() ([]autoscaling.AutoScalingGroup, error) {
			all, err := scaling.List(r)
			return slices.DeleteFunc(all, func(g autoscaling.AutoScalingGroup) bool { return *g.DesiredCapacity == 0 }), err
		})
	if err != nil {
		return found, err
	}
	found.unexamined = max(len(all)-maxGroups, 0)
	for _, g := range all[:min(len(all), maxGroups)] {
		cause, err := obstacle(r, &g)
		if err != nil {
			return found, err
		}
		if cause == "" {
			continue
		}
		// The failure no longer matters if the group has all that it wants, and no rollout needs more.
		named, err := scaling.Named(r, []string{*g.AutoScalingGroupName})
		if err != nil {
			return found, err
		}
		now := named[*g.AutoScalingGroupName]
		if now != nil && (inService(now) < *g.DesiredCapacity || scaling.Occupied(r, &g) != nil) {
			found.add(scaling.Link(*g.AutoScalingGroupName), ui.Badge("cannot launch", ui.Bad), cause)
		}
	}
	return found, nil
}

// obstacle returns why a group's latest launch failed, or why it makes none. Otherwise it returns "".
func obstacle(r *page.Request, g *autoscaling.AutoScalingGroup) (string, error) {
	for _, p := range g.SuspendedProcesses {
		if *p.ProcessName == "Launch" {
			return "Its process Launch is suspended.", nil
		}
	}
	// Without the filter, the API would read each of the group's instances.
	out, err := r.Call[autoscaling.DescribeScalingActivitiesOutput](&autoscaling.DescribeScalingActivitiesInput{
		AutoScalingGroupName: g.AutoScalingGroupName, MaxRecords: new(int64(20)),
		Filters: []autoscaling.Filter{{Name: new("Status"), Values: []string{"Successful", "Failed"}}}})
	for _, a := range out.Activities {
		if launch := strings.HasPrefix(query.Val(a.Description), "Launching"); launch && *a.StatusCode == "Failed" {
			return query.Val(a.StatusMessage), nil
		} else if launch {
			break
		}
	}
	return "", err
}

// inService returns a group's capacity in the unit of its desired capacity.
func inService(g *autoscaling.AutoScalingGroup) (units int64) {
	for _, i := range g.Instances {
		if *i.LifecycleState == "InService" {
			weight, _ := strconv.ParseInt(query.Val(i.WeightedCapacity), 10, 64) // most groups have none
			units += max(weight, 1)
		}
	}
	return units
}
