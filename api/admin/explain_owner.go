package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	cfn "eucad/store/module/cloudformation"
	"eucad/store/module/lambda"
	"eucad/store/module/rds"
)

// An OwnerExplanation has a stack, an Auto Scaling group, a function or a database.
type OwnerExplanation struct {
	Stack    *StackExplanation    `json:"stack,omitempty"`
	Group    *GroupExplanation    `json:"group,omitempty"`
	Function *FunctionExplanation `json:"function,omitempty"`
	Database *DBExplanation       `json:"database,omitempty"`
}

// A StackExplanation says what a stack waits for, and why its latest operation has failed.
type StackExplanation struct {
	ARN          string          `json:"arn"`
	Name         string          `json:"name"`
	Account      string          `json:"account"`
	Status       string          `json:"status"`
	Reason       string          `json:"reason,omitempty"`
	Parent       string          `json:"parent,omitempty"`
	FirstFailure *StackResource  `json:"first_failure,omitempty"`
	Resources    []StackResource `json:"resources"`
}

// A StackResource is a resource with its status.
type StackResource struct {
	LogicalID  string     `json:"logical_id"`
	Type       string     `json:"type"`
	PhysicalID string     `json:"physical_id,omitempty"`
	Status     cfn.Status `json:"status"`
	Reason     string     `json:"reason,omitempty"`
}

// A GroupExplanation says why an Auto Scaling group has the instances that it has.
type GroupExplanation struct {
	ARN        string          `json:"arn"`
	Name       string          `json:"name"`
	Account    string          `json:"account"`
	Stack      string          `json:"stack,omitempty"`
	Min        int64           `json:"min"`
	Max        int64           `json:"max"`
	Desired    int64           `json:"desired"`
	InService  int64           `json:"in_service"` // in the unit of Desired
	Deleting   bool            `json:"deleting,omitempty"`
	Suspended  []asg.Process   `json:"suspended,omitempty"`
	Retry      time.Time       `json:"retry,omitzero"`    // of launches, after one has failed
	Refresh    string          `json:"refresh,omitempty"` // the status of an instance refresh in progress
	Instances  []GroupInstance `json:"instances"`
	Activities []GroupActivity `json:"activities"` // the latest that have ended, the newest first
}

// A GroupInstance is a member of a group.
type GroupInstance struct {
	ID        string    `json:"id"`
	Zone      string    `json:"zone"`
	State     asg.State `json:"state"`
	Warm      bool      `json:"warm,omitempty"`
	Unhealthy string    `json:"unhealthy,omitempty"` // why
	Postponed string    `json:"postponed,omitempty"` // why the group keeps it
}

// A GroupActivity is a launch or a termination.
type GroupActivity struct {
	Started     time.Time `json:"started"`
	Description string    `json:"description"`
	Cause       string    `json:"cause"`
	Status      string    `json:"status"`
	Message     string    `json:"message,omitempty"`
}

const (
	stackIDTag          = "aws:cloudformation:stack-id"
	explainedActivities = 5
)

// explainOwner answers GET /owners/explain?name=. The name may be an ARN, or begin with stack/, group/, function/ or
// rds/.
func (s *Server) explainOwner(r *http.Request) (e OwnerExplanation, err error) {
	ctx, given := r.Context(), r.FormValue("name")
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		name := strings.TrimPrefix(given, "stack/")
		stacks, err := cfn.Stacks.Query(ctx, rx, cfn.Stacks.Where("id = ? OR name = ? AND deleted = 0"), name, name)
		if err != nil {
			return err
		}
		name = strings.TrimPrefix(given, "group/")
		groups, err := asg.Groups.Query(ctx, rx, asg.Groups.Where("id = ? OR name = ?"), name, name)
		var arns []string
		for _, st := range stacks {
			arns = append(arns, st.ID)
		}
		for _, g := range groups {
			arns = append(arns, g.ID)
		}
		var functions []lambda.Function
		var databases []rds.Database
		if err == nil && len(arns) == 0 { // only now, because it reads all of them
			var databasesErr error
			functions, err = findFunctions(ctx, rx, strings.TrimPrefix(given, "function/"))
			databases, databasesErr = findDatabases(ctx, rx, strings.TrimPrefix(given, rds.Service+"/"))
			err = cmp.Or(err, databasesErr)
		}
		for _, d := range databases {
			arns = append(arns, d.ARN())
		}
		for _, f := range functions {
			arns = append(arns, f.ARN)
		}
		switch {
		case err != nil:
		case len(arns) == 0:
			err = cloud.Faultf(cloud.NoSuchEntity, "There is no load balancer, target group, stack, Auto Scaling group, "+
				"function or database %q, and that is not the ID of an instance, a volume or a request.", cloud.Clip(given))
		case len(arns) > 1:
			err = cloud.Faultf("InvalidParameterValue", "The name is ambiguous. Use one of: %s", strings.Join(arns, " "))
		case len(stacks) == 1:
			e.Stack, err = explainStack(ctx, rx, &stacks[0])
		case len(functions) == 1:
			e.Function, err = s.explainFunction(ctx, rx, &functions[0])
		case len(databases) == 1:
			e.Database, err = s.explainDatabase(ctx, rx, &databases[0])
		default:
			e.Group, err = explainGroup(ctx, rx, &groups[0])
		}
		return err
	})
	return e, err
}

func explainStack(ctx context.Context, rx store.Rx, st *cfn.Stack) (*StackExplanation, error) {
	e := &StackExplanation{ARN: st.ID, Name: st.Name, Account: st.AccountID, Status: string(st.Status), Reason: st.Reason,
		Parent: st.ParentID, Resources: []StackResource{}}
	first, err := cloudformation.FirstFailure(ctx, rx, st)
	if err != nil {
		return nil, err
	}
	e.FirstFailure = (*StackResource)(first)
	resources, err := cfn.ResourcesOf(ctx, rx, st.ID)
	for _, r := range resources {
		e.Resources = append(e.Resources, StackResource{r.LogicalID, r.Type, r.PhysicalID, r.Status, r.Reason})
	}
	return e, err
}

func explainGroup(ctx context.Context, rx store.Rx, g *asg.Group) (*GroupExplanation, error) {
	e := &GroupExplanation{ARN: g.ID, Name: g.Name, Account: g.AccountID, Stack: g.Tags[stackIDTag],
		Min: g.Min, Max: g.Max, Desired: g.Desired, Deleting: g.Deleting,
		Suspended: slices.Sorted(maps.Keys(g.Suspended)), Instances: []GroupInstance{}, Activities: []GroupActivity{}}
	if g.Backoff.Until.After(rx.Now()) {
		e.Retry = g.Backoff.Until
	}
	if g.Refresh != nil {
		e.Refresh = strings.TrimSuffix(g.Refresh.Status+": "+g.Refresh.Reason, ": ")
	}
	members, err := asg.MembersOf(ctx, rx, g.ID)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		e.Instances = append(e.Instances, GroupInstance{m.ID, m.Zone, m.State, m.Warm, m.Unhealthy, m.Postponed})
		if m.State == asg.InService {
			e.InService += m.Weight
		}
	}
	activities, err := asg.ActivitiesAfter(ctx, rx, g.AccountID, g.Name, "", explainedActivities)
	for _, a := range activities {
		if a.Group == g.ID { // and not an earlier group of the same name
			e.Activities = append(e.Activities, GroupActivity{a.Started, a.Description, a.Cause, a.Status, a.Message})
		}
	}
	return e, err
}

// readOwners sets the group and the stack of an instance or a volume.
func (e *Explanation) readOwners(ctx context.Context, rx store.Rx) error {
	tags, err := rx.Tags(ctx, e.Account, "", e.Instance+e.Volume)
	if i := slices.IndexFunc(tags, func(t cloud.Tag) bool { return t.Key == stackIDTag }); i >= 0 {
		e.Stack = tags[i].Value
	}
	if err != nil || e.Instance == "" {
		return err
	}
	m, _, err := asg.Members.Find(ctx, rx, e.Instance)
	e.Group = m.Group
	return err
}
