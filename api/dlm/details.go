package dlm

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"eucad/api/dlm/wire"
	"eucad/api/ec2/action"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/store/cloud"
)

// The values that variable tags can have.
const (
	instanceVariable = "$(instance-id)"
	timeVariable     = "$(timestamp)"
)

// setDetails validates new details and fills in their defaults. An unchanged CreateRule keeps its next run.
func (p *policy) setDetails(d wire.PolicyDetails, now time.Time) error {
	d.PolicyType = cmp.Or(d.PolicyType, p.details.PolicyType, new("EBS_SNAPSHOT_MANAGEMENT"))
	d.PolicyLanguage = cmp.Or(d.PolicyLanguage, new("STANDARD"))
	if d.ResourceLocations == nil {
		d.ResourceLocations = []string{"CLOUD"}
	}
	old, next := *p, map[string]time.Time{}
	p.details = d
	if err := p.checkTargets(); err != nil {
		return err
	}
	if old.Details != "" && (old.makesImages() != p.makesImages() || old.targetsInstances() != p.targetsInstances()) {
		return invalid("PolicyType and ResourceTypes cannot be changed. Create a new policy.")
	}
	for i := range d.Schedules {
		s := &d.Schedules[i]
		s.Name, s.CopyTags = cmp.Or(s.Name, new(fmt.Sprint("Schedule ", i+1))), new(query.Val(s.CopyTags))
		if _, taken := next[*s.Name]; taken {
			return invalid("Two schedules have the name '%s'.", *s.Name)
		}
		if err := cmp.Or(checkCreateRule(s.CreateRule, now), checkRetainRule(s.RetainRule), p.checkTags(s)); err != nil {
			return err
		}
		was := query.Val(old.schedule(*s.Name))
		if was.Name != nil && byCount(was.RetainRule) != byCount(s.RetainRule) {
			return invalid("The schedule '%s' cannot change between retention by count and by age.", *s.Name)
		}
		if next[*s.Name] = firstRun(s.CreateRule, was.CreateRule, now); reflect.DeepEqual(s.CreateRule, was.CreateRule) {
			next[*s.Name] = p.Next[*s.Name]
		}
	}
	p.Details, p.Next = string(protocol.EncodeJSON(&d)), next
	return nil
}

// schedule returns the schedule with that name, or nil.
func (p *policy) schedule(name string) *wire.Schedule {
	for _, s := range p.details.Schedules {
		if *s.Name == name {
			return &s
		}
	}
	return nil
}

func (p *policy) checkTargets() error {
	d, options := &p.details, query.Val(p.details.Parameters)
	excludes := query.Val(options.ExcludeBootVolume) || len(options.ExcludeDataVolumeTags) > 0
	switch {
	case *d.PolicyType == "EVENT_BASED_POLICY" || *d.PolicyLanguage != "STANDARD":
		return invalid("Default and event-based policies are not supported by this cloud.")
	case d.ResourceLocations[0] != "CLOUD":
		return invalid("ResourceLocations other than CLOUD are not supported by this cloud.")
	case len(d.ResourceTypes) == 0 || len(d.TargetTags) == 0 || len(d.Schedules) == 0:
		return invalid("PolicyDetails needs ResourceTypes, TargetTags and Schedules.")
	case p.makesImages() && !p.targetsInstances():
		return invalid("An image policy needs the resource type INSTANCE.")
	case excludes && (p.makesImages() || !p.targetsInstances()):
		return invalid("Only a snapshot policy that targets instances can exclude volumes.")
	case query.Val(options.NoReboot) && !p.makesImages():
		return invalid("Only an image policy can have NoReboot.")
	}
	return nil
}

func (p *policy) checkTags(s *wire.Schedule) error {
	for _, t := range s.VariableTags {
		if !p.targetsInstances() || *t.Value != instanceVariable && *t.Value != timeVariable {
			return invalid("VariableTags need a policy that targets instances, and the value %s or %s.",
				instanceVariable, timeVariable)
		}
	}
	seen := map[string]bool{managedTag: true}
	for _, t := range slices.Concat(s.TagsToAdd, s.VariableTags) {
		if action.CheckTag(cloud.Tag{Key: *t.Key, Value: *t.Value}) != nil || seen[*t.Key] {
			return invalid("The tag '%s' is empty, too long, reserved or repeated.", cloud.Clip(*t.Key))
		}
		seen[*t.Key] = true
	}
	return tagRules.CheckCount(len(seen))
}
