package stack

import (
	"fmt"
	"slices"
	"strings"

	scaling "eucad/api/autoscaling/wire"
	"eucad/api/cloudformation/resource"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

const groupType = "AWS::AutoScaling::AutoScalingGroup"

// A rollout is what a change does to the instances of an Auto Scaling group. The change set does not list them,
// because they are not resources of the stack.
type rollout struct {
	change
	policy    resource.Values // the group's AutoScalingRollingUpdate, or nil
	certain   bool            // all instances are out of date, and not just perhaps some
	instances int             // in the group now, or -1 if that is not known
	foreign   string          // the version of its template that the group launches, if the stack has not chosen it
}

type rollouts []rollout

func findRollouts(r *page.Request, changes []change) (all rollouts) {
	var names []string
	for _, c := range changes {
		if query.Val(c.ResourceType) != groupType || c.kind() == add {
			continue
		}
		affected, certain := c.outdatesInstances(changes)
		if c.kind() != modify {
			affected, certain = true, c.kind() != mayReplace
		}
		if affected {
			after := resource.AsValues(parse(c.AfterContext))
			all = append(all, rollout{c, after.Map("UpdatePolicy.AutoScalingRollingUpdate"), certain, -1, ""})
			names = append(names, query.Val(c.PhysicalResourceId))
		}
	}
	if names == nil {
		return nil
	}
	const maxNames = 50 // the API's limit
	// After a failure, the preview only lacks the numbers.
	out, _ := r.Call[scaling.DescribeAutoScalingGroupsOutput](
		&scaling.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: names[:min(len(names), maxNames)]})
	for _, g := range out.AutoScalingGroups {
		if i := slices.Index(names, *g.AutoScalingGroupName); i >= 0 {
			all[i].instances = len(g.Instances)
			known := resource.AsValues(parse(all[i].BeforeContext)).String("Properties.LaunchTemplate.Version")
			if actual := query.Val(query.Val(g.LaunchTemplate).Version); known != "" && actual != known {
				all[i].foreign = actual
			}
		}
	}
	return all
}

// outdatesInstances reports whether a group's instances will differ from those that it then launches.
func (c change) outdatesInstances(changes []change) (affected, certain bool) {
	for _, d := range c.Details {
		switch query.Val(query.Val(d.Target).Name) {
		case "LaunchTemplate", "LaunchConfigurationName":
			cause, _, _ := strings.Cut(query.Val(d.CausingEntity), ".")
			cause = strings.TrimSuffix(c.name, *c.LogicalResourceId) + cause // in the same nested stack
			affected, certain = true, certain || query.Val(d.Evaluation) == "Static" ||
				slices.ContainsFunc(changes, func(other change) bool { return other.name == cause && other.makesVersion() })
		case "MixedInstancesPolicy", "PlacementGroup", "VPCZoneIdentifier":
			affected = true
		}
	}
	return affected, certain
}

// makesVersion reports whether the change gives a launch template a new version.
func (c change) makesVersion() bool {
	for _, d := range c.Details {
		if query.Val(query.Val(d.Target).Name) == "LaunchTemplateData" {
			return true
		}
	}
	return c.kind() == replace || c.kind() == add
}

// terminates reports whether instances are terminated, or may be.
func (o rollout) terminates() bool { return o.kind() != modify && !o.retained() || o.isRolling() }
func (o rollout) isRolling() bool  { return o.kind() == modify && o.policy != nil }

func (o rollout) String() string {
	instances := "its instances"
	if o.instances == 1 {
		instances = "its instance"
	} else if o.instances > 1 {
		instances = fmt.Sprintf("its %d instances", o.instances)
	}
	verb := "replaces"
	if !o.certain {
		verb = "may replace"
	}
	switch {
	case o.isRolling():
		text := fmt.Sprintf("%s %s %s in a rolling update, %d at a time.", o.name, verb, instances,
			o.policy.Int("MaxBatchSize", 1))
		if keep := o.policy.Int("MinInstancesInService", 0); keep > 0 {
			return text + fmt.Sprintf(" It keeps at least %d in service.", keep)
		}
		return text + " It has no MinInstancesInService, so all of them can be out of service at once."
	case o.kind() == modify:
		return o.name + " has no rolling update policy. Only the instances that it launches later get the new settings."
	case o.retained():
		return "The existing group " + o.name + " keeps " + instances + "."
	case !o.certain:
		return "If " + o.name + " is replaced, that terminates " + instances + "."
	}
	return "Deleting the existing group " + o.name + " terminates " + instances + "."
}

// notice announces the rollouts. It is nil if there are none.
func (all rollouts) notice() ui.Component {
	if all == nil {
		return nil
	}
	n := ui.Notice{Tone: ui.Neutral, Title: "Running instances do not change:"}
	for _, o := range all {
		if n.Items = append(n.Items, ui.Text(o.String())); o.terminates() {
			n.Tone, n.Title = ui.Warning, "This terminates instances of Auto Scaling groups:"
		}
	}
	return n
}

// reversions warns of groups that lose a version which the stack does not know. It is nil if there are none.
func (all rollouts) reversions() ui.Component {
	n := ui.Notice{Tone: ui.Bad, Title: "This undoes changes that were made outside the stack:"}
	for _, o := range all {
		if o.foreign != "" && o.kind() != removal {
			n.Items = append(n.Items, ui.Textf("%s now launches version %s of its template. After the update, it launches "+
				"the settings in the stack's template instead, including their user data.", o.name, o.foreign))
		}
	}
	if n.Items == nil {
		return nil
	}
	return n
}

// replaced returns the number of instances that new ones replace, and whether any group does that.
func (all rollouts) replaced() (count ui.Value, found bool) {
	n, prefix := 0, ""
	for _, o := range all {
		if !o.terminates() || o.kind() == removal {
			continue
		}
		if o.instances < 0 {
			return ui.Text("Unknown"), true
		}
		if n, found = n+o.instances, true; !o.certain {
			prefix = "Up to "
		}
	}
	return ui.Textf("%s%d", prefix, n), found
}
