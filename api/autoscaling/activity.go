package autoscaling

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	asg "eucad/store/module/autoscaling"
)

var activityActions = service.Table[*server]{
	"DescribeScalingActivities": service.Read((*server).describeActivities),
}

// An activityFilter is what DescribeScalingActivities selects.
type activityFilter struct {
	ids, statuses []string
	from, to      time.Time
	groups        map[string]bool // the ARNs of those that exist
	deleted       bool
}

func (f *activityFilter) read(filters []wire.Filter) error {
	for _, filter := range filters {
		t, err := time.Parse(time.RFC3339, strings.Join(filter.Values, ","))
		switch name := query.Val(filter.Name); {
		case name == "Status":
			f.statuses = filter.Values
		case name != "StartTimeLowerBound" && name != "StartTimeUpperBound":
			return unknownFilter(name)
		case err != nil:
			return invalid("The filter %s needs one time, such as 2030-01-01T00:00:00Z.", name)
		case name == "StartTimeUpperBound":
			f.to = t
		case t.After(f.from):
			f.from = t
		}
	}
	return nil
}

func (f *activityFilter) rejects(a asg.Activity) bool {
	return !selects(f.ids, a.ID) || !selects(f.statuses, a.Status) || a.Started.Before(f.from) ||
		!f.to.IsZero() && a.Started.After(f.to) || !f.deleted && !f.groups[a.Group]
}

// onlyEnded reports whether the filter rejects all activities in progress, which take a read of each member to find.
func (f *activityFilter) onlyEnded() bool {
	return len(f.statuses) > 0 && !slices.ContainsFunc(f.statuses, func(s string) bool {
		return s != decide.Successful && s != decide.Failed && s != decide.Cancelled
	})
}

// ended returns at least limit activities that have ended and follow a key, if there are so many.
func (f *activityFilter) ended(
	ctx context.Context, rx store.Rx, group, after string, limit int,
) (found []asg.Activity, err error) {
	for len(found) < limit {
		batch, err := asg.ActivitiesAfter(ctx, rx, service.Account(ctx), group, after, max(limit, 100))
		if err != nil || len(batch) == 0 || batch[0].Started.Before(f.from) {
			return found, err
		}
		after = batch[len(batch)-1].Key()
		found = append(found, slices.DeleteFunc(batch, f.rejects)...)
	}
	return found, nil
}

func (*server) describeActivities(
	ctx context.Context, rx store.Rx, in *wire.DescribeScalingActivitiesInput,
) (*wire.DescribeScalingActivitiesOutput, error) {
	f := activityFilter{ids: in.ActivityIds, from: rx.Now().Add(-asg.KeepActivities), groups: map[string]bool{},
		deleted: query.Val(in.IncludeDeletedGroups)}
	if err := f.read(in.Filters); err != nil {
		return nil, err
	}
	name := query.Val(in.AutoScalingGroupName)
	groups, err := groupsNamed(ctx, rx, without([]string{name}, ""))
	if err != nil {
		return nil, err
	}
	after, size, err := service.PageStart(ctx)
	if err != nil {
		return nil, err
	}
	var current []asg.Activity
	for _, g := range groups {
		if f.groups[g.ID] = true; f.onlyEnded() {
			continue
		}
		members, err := asg.MembersOf(ctx, rx, g.ID)
		if err != nil {
			return nil, err
		}
		for _, m := range members {
			if m.Activity != nil {
				current = append(current, currentActivity(&g, &m))
			}
		}
	}
	ended, err := f.ended(ctx, rx, name, after, size+1)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, append(ended, slices.DeleteFunc(current, f.rejects)...), (*asg.Activity).Key)
	return &wire.DescribeScalingActivitiesOutput{Activities: service.Convert(page, func(a *asg.Activity) wire.Activity {
		w := wireActivity(*a)
		if !f.groups[a.Group] {
			w.AutoScalingGroupState = new("Deleted")
		}
		return w
	})}, err
}

// currentActivity returns the activity of a member that has one.
func currentActivity(g *asg.Group, m *asg.Member) asg.Activity {
	a := *m.Activity
	switch a.Group, a.GroupName = g.ID, g.Name; {
	case len(m.Actions) > 0:
		a.Status = "MidLifecycleAction"
	case !m.Drained.IsZero():
		a.Status = "WaitingForELBConnectionDraining"
	case m.State.Starting():
		a.Status = "PreInService"
	default:
		a.Status = "InProgress"
	}
	return a
}

type activityDetails struct {
	Subnet string `json:"Subnet ID,omitempty"`
	Zone   string `json:"Availability Zone,omitempty"`
}

func wireActivity(a asg.Activity) wire.Activity {
	details, _ := json.Marshal(activityDetails{Subnet: a.Subnet, Zone: a.Zone}) // strings cannot fail
	w := wire.Activity{ActivityId: &a.ID, AutoScalingGroupARN: &a.Group, AutoScalingGroupName: &a.GroupName,
		Description: &a.Description, Cause: &a.Cause, StartTime: &a.Started, StatusCode: &a.Status,
		StatusMessage: service.Optional(a.Message), Details: new(string(details)), Progress: new(int64(50))}
	if !a.Ended.IsZero() {
		w.EndTime, w.Progress = &a.Ended, new(int64(100))
	}
	return w
}
