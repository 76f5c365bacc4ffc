// Package scaling has the console's pages for Auto Scaling groups.
//
// Auto Scaling calls a member healthy until it decides to replace it, so the pages judge a group themselves.
// See Health.
package scaling

import (
	"cmp"
	"strings"

	"eucad/api/autoscaling/wire"
	"eucad/api/console/balancer"
	"eucad/api/console/cache"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
)

const base = "/auto-scaling-groups"

// Sources supply the causes of failing health checks, which no public API has.
type Sources struct{ Balancers balancer.Sources }

// Register adds the pages.
func Register(o page.Router, s Sources) {
	o.Page(base, s.list)
	o.Page(base+"/detail", history.Linked(s.detail))
	o.Form(base+"/create", createForm, create)
	o.Form(base+"/edit", about(editForm), edit)
	o.Form(base+"/capacity", about(capacityForm), changeCapacity)
	o.Form(base+"/refresh", about(refreshForm), refresh)
	o.Action(base+"/cancel-refresh", cancelRefresh)
	o.Action(base+"/roll-back", rollBack)
	o.Form(base+"/policy", about(policyForm), putPolicy)
	o.Form(base+"/delete-policy", about(deletePolicyForm), deletePolicy)
	o.Form(base+"/delete", deleteForm, remove)
	tagEditor.Register(o)
}

type group = wire.AutoScalingGroup

var parent = ui.Link("Auto Scaling groups", base)

// Link returns a link to a group's page.
func Link(name string) ui.Value { return ui.Link(name, page.URL(base+"/detail", "name", name)) }

// groupName returns that of the group in the URL.
func groupName(r *page.Request) *string { return new(r.FormValue("name")) }

// button leads to another page about a group. pairs are further parameters.
func button(r *page.Request, name, label, path, action string, pairs ...string) ui.Action {
	return r.Action(label, page.URL(base+path, append(pairs, "name", name)...), "autoscaling:"+action)
}

// about returns the builder of a form about the group that the URL names.
func about(build func(*page.Request, *group) (*ui.Page, error)) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		g, err := fromURL(r)
		if err != nil {
			return nil, err
		}
		p, err := build(r, g)
		if err != nil {
			return nil, err
		}
		p.Parent = Link(*g.AutoScalingGroupName)
		lookup.MarkOwner(p, ec2Tags(g))
		return p, nil
	}
}

func describe(r *page.Request, in wire.DescribeAutoScalingGroupsInput) ([]group, error) {
	in.MaxRecords = new(int64(100))
	return r.All(&in, func(out *wire.DescribeAutoScalingGroupsOutput) []group { return out.AutoScalingGroups })
}

// List returns the account's groups, without their instances.
func List(r *page.Request) ([]wire.AutoScalingGroup, error) {
	in := wire.DescribeAutoScalingGroupsInput{IncludeInstances: new(false)}
	return page.Items(r, page.Collection[wire.AutoScalingGroup]{Name: "Auto Scaling groups", Table: "autoscaling_group",
		Key: func(x *wire.AutoScalingGroup) (id, order string) {
			return *x.AutoScalingGroupARN, *x.AutoScalingGroupName
		},
		List: func([]string) ([]wire.AutoScalingGroup, error) { return describe(r, in) }})
}

// Named returns the groups of one page of a list, by their names.
func Named(r *page.Request, names []string) (map[string]*wire.AutoScalingGroup, error) {
	if len(names) == 0 {
		return nil, nil
	}
	groups, err := describe(r, wire.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: names})
	byName := map[string]*wire.AutoScalingGroup{}
	for i, g := range groups {
		byName[*g.AutoScalingGroupName] = &groups[i]
	}
	return byName, err
}

// Find returns the group that has a name.
func Find(r *page.Request, name string) (*wire.AutoScalingGroup, error) {
	if name == "" {
		return nil, page.ErrNotFound
	}
	found, err := describe(r, wire.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: []string{name}})
	if len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &found[0], nil
}

func fromURL(r *page.Request) (*group, error) { return Find(r, r.FormValue("name")) }

func inService(g *group) (n int64) {
	for _, i := range g.Instances {
		if *i.LifecycleState == "InService" {
			n++
		}
	}
	return n
}

// state returns the badge of an instance, an activity or a refresh.
func state(name *string) ui.Value {
	switch s := query.Val(name); s {
	case "InService", "Healthy", "Successful":
		return ui.Badge(s, ui.Good)
	case "Unhealthy", "Failed", "RollbackFailed":
		return ui.Badge(s, ui.Bad)
	case "Standby", "Cancelled", "RollbackSuccessful":
		return ui.Badge(s, ui.Neutral)
	default:
		return ui.Badge(s, ui.Busy)
	}
}

func (s Sources) list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create group", base+"/create", "autoscaling:CreateAutoScalingGroup")
	t := ui.Table{Label: parent.Text,
		Columns: []string{"Name", "Health", "In service", "Desired", "Minimum", "Maximum", "Launches from", "Zones"},
		Empty: ui.Empty{Text: "No groups yet. A group replaces unhealthy instances, and can grow and shrink with its load.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		groups, err := List(r)
		if rows.Volatile {
			groups, err = describe(r, wire.DescribeAutoScalingGroupsInput{})
		}
		for _, g := range groups {
			name := *g.AutoScalingGroupName
			rows.Add(name, Link(name), ui.Value{}, ui.Number(inService(&g)), ui.Number(*g.DesiredCapacity),
				ui.Number(*g.MinSize), ui.Number(*g.MaxSize), launchSource(&g),
				ui.Text(strings.Join(g.AvailabilityZones, ", ")))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Watch: cache.Tables("autoscaling_group"),
		Volatile: []string{"In service"}})
	if err != nil {
		return nil, err
	}
	byName, err := Named(r, service.Convert(t.Rows, func(row *ui.Row) string { return row.ID }))
	if err != nil {
		return nil, err
	}
	c := s.NewChecker(r)
	for _, row := range t.Rows { // only those that are shown
		if g := byName[row.ID]; g != nil {
			row.Cells[1], row.Cells[2] = c.Examine(g).Summary(), ui.Number(inService(g))
		}
	}
	return &ui.Page{Title: parent.Text, Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, nil
}
