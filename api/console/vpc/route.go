package vpc

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

func destinationOf(w *wire.Route) string {
	return query.Val(cmp.Or(w.DestinationCidrBlock, w.DestinationIpv6CidrBlock, w.DestinationPrefixListId))
}

func targetOf(w *wire.Route) string {
	return query.Val(cmp.Or(w.GatewayId, w.EgressOnlyInternetGatewayId, w.NatGatewayId, w.VpcPeeringConnectionId,
		w.LocalGatewayId, w.InstanceId, w.NetworkInterfaceId))
}

func blackhole(w *wire.Route) bool { return query.Val(w.State) == "blackhole" }

// destinationMember returns the member of the routes' inputs for a destination.
func destinationMember(destination string) string {
	switch {
	case strings.HasPrefix(destination, "pl-"):
		return "DestinationPrefixListId"
	case strings.Contains(destination, ":"):
		return "DestinationIpv6CidrBlock"
	}
	return "DestinationCidrBlock"
}

// loadTable returns the VPC and the route table that the URL names.
func loadTable(r *page.Request) (*network, *table, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, nil, err
	}
	for _, t := range n.tables {
		if t.id == r.PathValue("table") {
			return n, t, nil
		}
	}
	return nil, nil, cmp.Or(n.tablesErr, page.ErrNotFound)
}

var nameField = ui.Field{Name: "Name", Label: "Name", Causes: []string{"tag value"}}

func createTableForm(r *page.Request) (*ui.Page, error) {
	n, err := load(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return n.formPage("Create route table", "Add routes to the new table, and then choose it on the page of a subnet.",
		&ui.Form{Submit: "Create", Permission: "ec2:CreateRouteTable", Fields: []ui.Field{nameField}}), nil
}

func newTable(r *page.Request, vpc, name string) (id string, err error) {
	out, err := r.Call[wire.CreateRouteTableOutput](&wire.CreateRouteTableInput{VpcId: &vpc,
		ClientToken: service.Optional(r.ClientToken()), TagSpecifications: tag.Named("route-table", name)})
	if err != nil {
		return "", err
	}
	return query.Val(out.RouteTable.RouteTableId), nil
}

func createTable(r *page.Request) (page.Outcome, error) {
	vpc := r.PathValue("id")
	id, err := newTable(r, vpc, r.Value("Name"))
	return page.Done(ui.Resource(vpc).URL, "Created the route table %s.", id), err
}

func renameTableForm(r *page.Request) (*ui.Page, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return nil, err
	}
	return n.formPage("Rename the route table "+t.id, "", &ui.Form{Submit: "Save", Permission: "ec2:CreateTags",
		Fields: []ui.Field{textfield.With(nameField, tag.Name(t.Tags))}}), nil
}

func renameTable(r *page.Request) (page.Outcome, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return page.Outcome{}, err
	}
	err = r.Exec(&wire.CreateTagsInput{Resources: []string{t.id},
		Tags: []wire.Tag{{Key: new("Name"), Value: new(textfield.Value(r, nameField.Name, tag.Name(t.Tags)))}}})
	return page.Done(n.url, "Renamed the route table."), err
}

func deleteTableForm(r *page.Request) (*ui.Page, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return nil, err
	}
	p := ui.Confirmation{Verb: "Delete", What: "the route table " + t.label(), Parent: n.link(),
		Permission: "ec2:DeleteRouteTable", Effect: "Its routes are deleted too. Their targets stay."}.Page()
	if users := n.users(t); users != nil {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "First choose another table for:", Items: users}}
	}
	return p, nil
}

func deleteTable(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("table")
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Deleted the route table %s.", id),
		r.Exec(&wire.DeleteRouteTableInput{RouteTableId: &id})
}

func addRouteForm(r *page.Request) (*ui.Page, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return nil, err
	}
	destination := ui.Field{Name: "Destination", Label: "Destination", Required: true,
		Causes: []string{"RouteAlreadyExists"},
		Help:   "A range such as 192.168.0.0/16, or the ID of a prefix list. 0.0.0.0/0 and ::/0 match all other traffic."}
	if !slices.ContainsFunc(t.Routes, func(w wire.Route) bool { return destinationOf(&w) == everywhere }) {
		destination.Value = everywhere
	}
	return n.formPage("Add route", "In the route table "+t.label()+". The most specific route that matches is used.",
		&ui.Form{Submit: "Add route", Permission: "ec2:CreateRoute", Dynamic: true,
			Fields: append([]ui.Field{destination}, n.targetFields(r, "")...)}), nil
}

// otherTarget is the choice for a target whose ID is entered as text.
const otherTarget = "other"

// targetFields offers the targets of a route. current may be "".
func (n *network) targetFields(r *page.Request, current string) []ui.Field {
	target := ui.Field{Name: "Target", Label: "Target", Type: ui.Select, Value: current}
	for _, g := range n.gateways {
		if k := kindOf(g.id); k.member != "" {
			target.Options = append(target.Options, ui.Option{Value: g.id, Label: k.name + " " + label(g.value())})
		}
	}
	if target.Options == nil {
		target.Help = "This VPC has no gateway. To reach the internet, add an internet gateway first."
	}
	target.Options = append(target.Options, ui.Option{Value: otherTarget, Label: "An instance or a network interface"})
	id := ui.Field{Name: "TargetId", Label: "ID of the target", Required: true,
		Help: "To forward traffic, it needs its source/destination check turned off."}
	switch {
	case strings.HasPrefix(current, "i-"), strings.HasPrefix(current, "eni-"):
		target.Value, id.Value = otherTarget, current
	case !target.Offers(current): // such as that of a blackhole
		target.Value = target.Options[0].Value
	}
	if cmp.Or(r.Value("Target"), target.Value) == otherTarget {
		return []ui.Field{target, id}
	}
	return []ui.Field{target}
}

// routeInput fills the input of an action on a route of the URL's table, and returns it. target may be "".
func routeInput(r *page.Request, in any, destination, target string) any {
	set := func(member, value string) {
		reflect.ValueOf(in).Elem().FieldByName(member).Set(reflect.ValueOf(service.Optional(value)))
	}
	set("RouteTableId", r.PathValue("table"))
	set(destinationMember(destination), destination)
	if target != "" {
		set(kindOf(target).member, target)
	}
	return in
}

// putRoute calls CreateRoute or ReplaceRoute with the target that targetFields has chosen.
func putRoute(r *page.Request, in any, destination, done string) (page.Outcome, error) {
	target := r.Value("Target")
	if target == otherTarget {
		target = r.Value("TargetId")
	}
	if kindOf(target).member == "" {
		return page.Outcome{}, page.Invalid("TargetId", "Enter an ID that starts with i- or eni-.")
	}
	err := r.Exec(routeInput(r, in, destination, target))
	return page.Done(ui.Resource(r.PathValue("id")).URL, "%s the route to %s.", done, destination), err
}

func addRoute(r *page.Request) (page.Outcome, error) {
	_, t, err := loadTable(r)
	if err != nil {
		return page.Outcome{}, err
	}
	destination := r.Value("Destination")
	// CreateRoute succeeds if the route exists with the same target.
	if slices.ContainsFunc(t.Routes, func(w wire.Route) bool { return destinationOf(&w) == destination }) {
		return page.Outcome{}, page.Invalid("Destination", "A route to %s already exists. Edit it instead.", destination)
	}
	return putRoute(r, &wire.CreateRouteInput{}, destination, "Added")
}

func editRouteForm(r *page.Request) (*ui.Page, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return nil, err
	}
	destination := r.Value("destination")
	i := slices.IndexFunc(t.Routes, func(w wire.Route) bool { return destinationOf(&w) == destination })
	if i < 0 {
		return nil, page.ErrNotFound
	}
	current := targetOf(&t.Routes[i])
	if t.Routes[i].InstanceId != nil { // the instance may have several interfaces
		current = cmp.Or(query.Val(t.Routes[i].NetworkInterfaceId), current)
	}
	return n.formPage("Edit the route to "+destination, "In the route table "+t.label()+". The change applies at once.",
		&ui.Form{Submit: "Save", Permission: "ec2:ReplaceRoute", Dynamic: true, Fields: n.targetFields(r, current)}), nil
}

func editRoute(r *page.Request) (page.Outcome, error) {
	return putRoute(r, &wire.ReplaceRouteInput{}, r.Value("destination"), "Saved")
}

func deleteRouteForm(r *page.Request) (*ui.Page, error) {
	n, t, err := loadTable(r)
	if err != nil {
		return nil, err
	}
	p := ui.Confirmation{Verb: "Delete", What: "the route to " + r.Value("destination"), Parent: n.link(),
		Permission: "ec2:DeleteRoute",
		Effect:     "It is in the route table " + t.label() + ". Its target is not deleted."}.Page()
	if users := n.users(t); users != nil {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "These subnets lose the route:", Items: users}}
	}
	return p, nil
}

func deleteRoute(r *page.Request) (page.Outcome, error) {
	destination := r.Value("destination")
	err := r.Exec(routeInput(r, &wire.DeleteRouteInput{}, destination, ""))
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Deleted the route to %s.", destination), err
}
