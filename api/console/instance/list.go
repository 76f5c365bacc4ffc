package instance

import (
	"maps"
	"net/netip"
	"slices"
	"unique"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/instance/summary"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

var columns = []string{"Name", "State", "Type", "Zone", "Private IP", "Public IP", "Launched"}

// list works on summaries and makes rows only for the visible page, because an account can have many instances.
func (s Sources) list(r *page.Request) (*ui.Page, error) {
	answer, err := r.Call[summary.Answer](&wire.DescribeInstancesInput{})
	if err != nil {
		return nil, err
	}
	all := (*answer).Summaries()
	slices.Reverse(all)
	view := r.View(columns)
	matches, filters := narrow(all, view)
	launch := r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")
	t := ui.Table{Label: "Instances", Columns: columns, Controls: view.Controls(len(matches), filters),
		Empty: ui.Empty{Text: "No instances yet. Launch one to get a virtual machine.", Actions: []ui.Action{launch}},
		Bulk:  []ui.Action{startAction(r, ""), stopAction(r, ""), rebootAction(r, ""), terminateAction(r, "")}}
	rows := visible(matches, view)
	checks := s.checks(r, rows)
	for _, i := range rows {
		kind := ui.Text(i.Type.Value())
		if i.Spot {
			kind.Note = "Spot"
		}
		state := checks.State(i.ID, i.State.Value())
		if i.Hibernated {
			state = hibernatedBadge
		}
		t.Add(i.ID, ui.Named(i.ID, i.Name), state, kind, ui.Text(i.Zone.Value()),
			address(i.PrivateIP), address(i.PublicIP), ui.Time(i.Launched))
	}
	return &ui.Page{Title: "Instances", Live: true, Actions: []ui.Action{launch.As(ui.Primary)},
		Body: []ui.Component{t}}, nil
}

// checks returns the status checks of rows. The call would add a third to the page's cost, so it is left out if all
// of them would pass.
func (s Sources) checks(r *page.Request, rows []*summary.Instance) lookup.Checks {
	if !slices.ContainsFunc(rows, func(i *summary.Instance) bool { return i.Impaired }) &&
		r.May("ec2:DescribeInstanceStatus") && s.VolumesHealthy(r.Context()) {
		return lookup.Checks{}
	}
	var running []string
	for _, i := range rows {
		if i.State.Value() == string(cloud.Running) {
			running = append(running, i.ID)
		}
	}
	return lookup.InstanceChecks(r, running...)
}

func address(a netip.Addr) ui.Value {
	if !a.IsValid() {
		return ui.Value{}
	}
	return ui.Mono(a.String())
}

// narrow returns the instances that a view's search and filters match, and the choices for the filters.
// It overwrites all.
func narrow(all []*summary.Instance, v page.View) (matches []*summary.Instance, filters map[string][]string) {
	states, types, zones := newFilter(v, "State"), newFilter(v, "Type"), newFilter(v, "Zone")
	matches = all[:0]
	for _, i := range all {
		state, kind, zone := states.admits(i.State), types.admits(i.Type), zones.admits(i.Zone)
		if state && kind && zone && v.Search.Matches(i.Text) {
			matches = append(matches, i)
		}
	}
	return matches, map[string][]string{"State": states.choices(), "Type": types.choices(), "Zone": zones.choices()}
}

// A filter tests the values of a column, and collects them as its choices.
type filter struct {
	chosen string
	seen   map[string]bool

	// Neighbours tend to be alike, so most calls can repeat the last result.
	last     unique.Handle[string]
	admitted bool
}

func newFilter(v page.View, column string) *filter {
	return &filter{chosen: v.Filter(column), seen: map[string]bool{}}
}

func (f *filter) admits(value unique.Handle[string]) bool {
	if value != f.last {
		f.seen[value.Value()] = true
		f.last, f.admitted = value, f.chosen == "" || f.chosen == value.Value()
	}
	return f.admitted
}

func (f *filter) choices() []string { return slices.Sorted(maps.Keys(f.seen)) }
