package vpc

import (
	_ "embed"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const mapStyles = "vpc.css"

//go:embed map.html
var mapText string

var mapTemplate = ui.Parse(mapText)

// A lane is one row of the map. It reads from subnets through their route table to the targets of its routes,
// so no lines cross, and a screen reader gets the same order.
type lane struct {
	Title, ID string // of the table; "" if the tables could not be read
	Main      bool
	Actions   []ui.Action

	Zones   []zone
	NoZones string // stands in their place
	Routes  []route
}

type zone struct {
	Name    string
	Subnets []card
}

// A card shows a subnet.
type card struct {
	Link, Access ui.Value
	Blocks       []string
}

type route struct {
	Destination string
	Kind        string
	Target      ui.Value
	LeadsTo     string
	Tone        ui.Tone
	Actions     []ui.Action
}

func (n *network) mapSection(r *page.Request) ui.Section {
	s := ui.Section{Title: "Subnets and routes", Actions: []ui.Action{
		r.Action("Create subnet", n.url+"/subnets/create", "ec2:CreateSubnet"),
		r.Action("Create route table", n.url+"/route-tables/create", "ec2:CreateRouteTable")}}
	if n.subnetsErr != nil {
		s.Body = append(s.Body, ui.Failed(n.subnetsErr))
	}
	var lanes []lane
	if n.tablesErr != nil {
		s.Body = append(s.Body, ui.Failed(n.tablesErr))
		lanes = append(lanes, n.lane(r, nil, n.subnets))
	}
	var unused []lane
	for _, t := range n.tables {
		if l := n.lane(r, t, n.subnets); l.Zones != nil {
			lanes = append(lanes, l)
		} else {
			unused = append(unused, l)
		}
	}
	s.Body = append(s.Body, ui.Custom{Template: mapTemplate, Data: slices.Concat(lanes, unused)})
	return s
}

// lane returns the lane of t, which may be nil, with those of subnets that use it.
func (n *network) lane(r *page.Request, t *table, subnets []subnet) lane {
	l := lane{NoZones: "No subnet uses this table."}
	switch {
	case n.subnetsErr != nil:
		l.NoZones = "The subnets could not be read."
	case len(subnets) == 0:
		l.NoZones = "No subnets yet. Create one to launch instances in this VPC."
	}
	for _, s := range subnets {
		if s.table != t {
			continue
		}
		if name := query.Val(s.AvailabilityZone); l.Zones == nil || l.Zones[len(l.Zones)-1].Name != name {
			l.Zones = append(l.Zones, zone{Name: name})
		}
		z := &l.Zones[len(l.Zones)-1]
		z.Subnets = append(z.Subnets, card{Link: s.link(), Access: s.access(), Blocks: s.blocks()})
	}
	if t == nil {
		return l
	}
	l.Title, l.ID, l.Main = tag.Name(t.Tags), t.id, t.main
	l.Actions = []ui.Action{r.Action("Add route", t.url+"/routes/add", "ec2:CreateRoute")}
	if !t.main && l.Zones == nil {
		l.Actions = append(l.Actions, r.Action("Delete table", t.url+"/delete", "ec2:DeleteRouteTable").As(ui.Danger))
	}
	for i := range t.Routes {
		l.Routes = append(l.Routes, n.route(r, t, &t.Routes[i]))
	}
	return l
}

func (n *network) route(r *page.Request, t *table, w *wire.Route) route {
	id := targetOf(w)
	v := route{Destination: destinationOf(w), Kind: kindOf(id).name, Target: ui.Resource(id), Tone: ui.Busy}
	if g := n.gateway(id); g != nil {
		v.Target, v.LeadsTo = g.value(), n.leadsTo(g)
	}
	switch {
	case blackhole(w):
		v.LeadsTo, v.Tone = "Blackhole: the target is gone or not active, so this traffic is dropped", ui.Bad
	case id == "local":
		v.Kind, v.Target, v.LeadsTo, v.Tone = "Local", ui.Value{}, "All subnets of this VPC", ui.Neutral
	case kindOf(id) == internetGateway:
		v.Tone = ui.Good
	}
	if query.Val(w.Origin) == "CreateRoute" && !strings.HasPrefix(id, "vpce-") { // an endpoint manages its own routes
		v.Actions = []ui.Action{r.Action("Delete route", page.URL(t.url+"/routes/delete", "destination", v.Destination),
			"ec2:DeleteRoute").As(ui.Danger)}
	}
	return v
}
