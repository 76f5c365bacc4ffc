package reservation

import (
	"cmp"
	"strconv"
	"time"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

const (
	platform     = "Linux/UNIX" // the only one
	resourceType = "capacity-reservation"
	inputLayout  = "2006-01-02T15:04" // of a ui.DateTime field
)

var (
	nameField  = ui.Field{Name: "Name", Label: "Name", Causes: []string{"tag"}}
	countField = ui.Field{Name: "InstanceCount", Label: "Number of instances", Type: ui.Integer, Value: "1",
		Required: true, Causes: []string{"InsufficientInstanceCapacity", "VcpuLimitExceeded", "reduced"}}
	matchField = ui.Field{Name: "InstanceMatchCriteria", Label: "Used by", Type: ui.Radios, Value: "open",
		Causes: []string{"match criteria"}, Options: []ui.Option{
			{Value: "open", Label: "Any instance of this type and zone"},
			{Value: "targeted", Label: "Only instances that name the reservation"}}}
	startField = ui.Field{Name: "StartDate", Label: "Start (UTC)", Type: ui.DateTime, Causes: []string{"startDate"},
		Help: "Leave it empty to start as soon as possible."}
	endField = ui.Field{Name: "EndDate", Label: "End (UTC)", Type: ui.DateTime, Causes: []string{"endDate"},
		Help: "Leave it empty to keep the reservation until you cancel it."}
)

// timestamp returns the value of a ui.DateTime field, or nil if it is empty.
func timestamp(r *page.Request, name string) (*time.Time, error) {
	if r.Value(name) == "" {
		return nil, nil
	}
	for _, layout := range []string{inputLayout, time.RFC3339} {
		if t, err := time.Parse(layout, r.Value(name)); err == nil {
			return &t, nil
		}
	}
	return nil, page.Invalid(name, "Enter a date and a time, such as 2030-01-31T09:00.")
}

// period returns the form's start and end.
func period(r *page.Request) (start, end *time.Time, _ error) {
	start, startErr := timestamp(r, "StartDate")
	end, endErr := timestamp(r, "EndDate")
	return start, end, cmp.Or(startErr, endErr)
}

func input(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.UTC().Format(inputLayout)
}

func typeField(r *page.Request) (ui.Field, error) {
	f, err := lookup.TypeField(r, "", "")
	f.Label, f.Causes = "Instance type", nil // countField reports a lack of capacity
	return f, err
}

func createForm(r *page.Request) (*ui.Page, error) {
	types, err := typeField(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Create reservation", Parent: parent,
		Intro: "Reserved capacity counts against your quota. While it is active, it is charged whether or not you use it.",
		Form: &ui.Form{Submit: "Create", Permission: "ec2:CreateCapacityReservation", Fields: []ui.Field{
			nameField, types,
			lookup.Choice(r, ui.Field{Name: "AvailabilityZone", Label: "Zone", Required: true}, lookup.Zones),
			countField, matchField, startField, endField,
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	start, end, err := period(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.CreateCapacityReservationInput{ClientToken: service.Optional(r.ClientToken()),
		InstancePlatform: new(platform), StartDate: start, EndDate: end,
		TagSpecifications: tag.Named(resourceType, r.Value("Name"))}
	out, err := r.Call[wire.CreateCapacityReservationOutput](
		r.Bind(in, "InstanceType", "AvailabilityZone", "InstanceCount", "InstanceMatchCriteria"))
	if err != nil {
		return page.Outcome{}, err
	}
	id := *out.CapacityReservation.CapacityReservationId
	return page.Done(ui.Resource(id).URL, "Created the reservation %s.", id), nil
}

func modifyForm(r *page.Request) (*ui.Page, error) {
	c, err := get(r)
	if err != nil {
		return nil, err
	}
	count, match, start, end := countField, matchField, startField, endField
	count.Value, match.Value = strconv.FormatInt(query.Val(c.TotalInstanceCount), 10), query.Val(c.InstanceMatchCriteria)
	start.Value, start.Required, start.Help, end.Value = input(c.StartDate), true, "", input(c.EndDate)
	fields := []ui.Field{count, match, end}
	if *c.State == "scheduled" {
		fields = []ui.Field{count, match, start, end}
	}
	id := *c.CapacityReservationId
	return &ui.Page{Title: "Modify " + tag.Label(id, c.Tags), Parent: ui.Resource(id),
		Form: &ui.Form{Submit: "Save", Permission: "ec2:ModifyCapacityReservation", Fields: fields}}, nil
}

func modify(r *page.Request) (page.Outcome, error) {
	c, err := get(r)
	if err != nil {
		return page.Outcome{}, err
	}
	id := *c.CapacityReservationId
	start, end, err := period(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := r.Bind(&wire.ModifyCapacityReservationInput{CapacityReservationId: &id}, "InstanceCount",
		"InstanceMatchCriteria")
	// Unchanged times are not sent, because the fields drop their seconds.
	if r.Value("StartDate") != input(c.StartDate) {
		in.StartDate = start
	}
	switch r.Value("EndDate") {
	case input(c.EndDate):
	case "":
		in.EndDateType = new("unlimited")
	default:
		in.EndDateType, in.EndDate = new("limited"), end
	}
	return page.Done(ui.Resource(id).URL, "Saved the reservation."), r.Exec(in)
}

func cancelForm(r *page.Request) (*ui.Page, error) {
	c, err := get(r)
	if err != nil {
		return nil, err
	}
	id := *c.CapacityReservationId
	return ui.Confirmation{Verb: "Cancel reservation", Title: "Cancel " + tag.Label(id, c.Tags) + "?",
		Parent: ui.Resource(id), Permission: "ec2:CancelCapacityReservation",
		Effect: "Others can then take its unused capacity. Its instances keep running as on-demand instances."}.Page(), nil
}

func cancel(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	err := r.Exec(&wire.CancelCapacityReservationInput{CapacityReservationId: &id})
	return page.Done(ui.Resource(id).URL, "Cancelled the reservation."), err
}
