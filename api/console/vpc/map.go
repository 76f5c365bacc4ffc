package vpc

import (
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/resourcemap"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func (n *network) mapSection(r *page.Request) ui.Section {
	s := ui.Section{Title: "Subnets and routes", Actions: []ui.Action{
		r.Action("Create subnet", n.url+"/subnets/create", "ec2:CreateSubnet"),
		r.Action("Create route table", n.url+"/route-tables/create", "ec2:CreateRouteTable")}}
	if n.subnetsErr != nil {
		s.Body = append(s.Body, ui.Failed(n.subnetsErr))
	}
	var lanes []resourcemap.Lane
	if n.tablesErr != nil {
		s.Body = append(s.Body, ui.Failed(n.tablesErr))
		lanes = append(lanes, n.lane(r, nil, n.subnets))
	}
	var unused []resourcemap.Lane
	for _, t := range n.tables {
		if l := n.lane(r, t, n.subnets); l.Sources != nil {
			lanes = append(lanes, l)
		} else {
			unused = append(unused, l)
		}
	}
	s.Body = append(s.Body, resourcemap.Draw(slices.Concat(lanes, unused)...))
	return s
}

// lane returns the lane of t, which may be nil, with those of subnets that use it.
func (n *network) lane(r *page.Request, t *table, subnets []subnet) resourcemap.Lane {
	l := resourcemap.Lane{Title: "All subnets", NoSources: "No subnet uses this table.", Caption: "Routes"}
	switch {
	case n.subnetsErr != nil:
		l.NoSources = "The subnets could not be read."
	case len(subnets) == 0:
		l.NoSources = "No subnets yet. Create one to launch instances in this VPC."
	}
	for _, s := range subnets {
		if s.table != t {
			continue
		}
		title := "Subnets in " + query.Val(s.AvailabilityZone)
		if l.Sources == nil || l.Sources[len(l.Sources)-1].Title != title {
			l.Sources = append(l.Sources, resourcemap.Box{Title: title})
		}
		z := &l.Sources[len(l.Sources)-1]
		z.Cards = append(z.Cards, resourcemap.Card{Link: s.link(), Badge: s.access(), Lines: monoList(s.blocks()).Items})
	}
	if t == nil {
		return l
	}
	if l.Title, l.ID = "Route table "+tag.Name(t.Tags), t.id; t.main {
		l.Badge = ui.Badge("Main", ui.Neutral)
	}
	l.Actions = []ui.Action{r.Action("Add route", t.url+"/routes/add", "ec2:CreateRoute"),
		r.Action("Rename table", t.url+"/rename", "ec2:CreateTags")}
	if !t.main && l.Sources == nil {
		l.Actions = append(l.Actions, r.Action("Delete table", t.url+"/delete", "ec2:DeleteRouteTable").As(ui.Danger))
	}
	for i := range t.Routes {
		w := &t.Routes[i]
		l.Arrows = append(l.Arrows,
			resourcemap.Arrow{Prefix: "Traffic to", Label: ui.Mono(destinationOf(w)), To: n.target(r, t, w)})
	}
	return l
}

// target returns the card that a route leads to.
func (n *network) target(r *page.Request, t *table, w *wire.Route) resourcemap.Card {
	id, leadsTo := targetOf(w), ""
	c, g := resourcemap.Card{Kind: kindOf(id).name, Link: ui.Resource(id), Tone: ui.Busy}, n.gateway(id)
	if g != nil {
		c.Link, leadsTo = g.value(), n.leadsTo(g)
	}
	switch {
	case blackhole(w):
		leadsTo, c.Tone = "Blackhole: the target is gone or not active, so this traffic is dropped", ui.Bad
		c.Link.URL = ""
	case id == "local":
		c.Kind, c.Link, leadsTo, c.Tone = "Local", ui.Value{}, "All subnets of this VPC", ui.Neutral
	case g != nil && g.fault != "":
		c.Tone = ui.Bad
	case kindOf(id) == internetGateway:
		c.Tone = ui.Good
	}
	if leadsTo != "" {
		c.Lines = []ui.Value{ui.Text(leadsTo)}
	}
	if query.Val(w.Origin) == "CreateRoute" && !strings.HasPrefix(id, "vpce-") { // an endpoint manages its own routes
		which := page.URL("", "destination", destinationOf(w))
		c.Actions = []ui.Action{r.Action("Edit route", t.url+"/routes/edit"+which, "ec2:ReplaceRoute"),
			r.Action("Delete route", t.url+"/routes/delete"+which, "ec2:DeleteRoute").As(ui.Danger)}
	}
	return c
}
