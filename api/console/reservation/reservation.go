// Package reservation has the console's pages for Capacity Reservations and Capacity Blocks.
package reservation

import (
	"cmp"
	"fmt"
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/reservations", list)
	o.Page("/reservations/{id}", owner.EC2.Mark(detail))
	o.Form("/reservations/create", createForm, create)
	o.Form("/reservations/purchase", purchaseForm, purchase)
	o.Form("/reservations/{id}/launch", launchForm, launch)
	o.Form("/reservations/{id}/modify", owner.EC2.Mark(modifyForm), modify)
	o.Form("/reservations/{id}/cancel", owner.EC2.Mark(cancelForm), cancel)
}

var parent = ui.Link("Reservations", "/reservations")

// describe returns the reservations with these IDs, or all.
func describe(r *page.Request, ids ...string) ([]wire.CapacityReservation, error) {
	out, err := r.Call[wire.DescribeCapacityReservationsOutput](
		&wire.DescribeCapacityReservationsInput{CapacityReservationIds: ids})
	return out.CapacityReservations, err
}

func get(r *page.Request) (*wire.CapacityReservation, error) {
	found, err := describe(r, r.PathValue("id"))
	if err != nil || len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &found[0], nil
}

func isBlock(c *wire.CapacityReservation) bool {
	return query.Val(c.ReservationType) == "capacity-block"
}

func available(c *wire.CapacityReservation) ui.Value {
	free := query.Val(c.AvailableInstanceCount)
	return ui.Value{Text: fmt.Sprintf("%d of %d", free, query.Val(c.TotalInstanceCount)), Order: float64(free)}
}

func cells(c *wire.CapacityReservation) []ui.Value {
	id, state := *c.CapacityReservationId, ui.State(*c.State)
	if isBlock(c) {
		state.Note = "Capacity Block"
	}
	return []ui.Value{ui.Named(id, tag.Name(c.Tags)), state, ui.Text(*c.InstanceType), ui.Text(*c.AvailabilityZone),
		available(c), ui.Time(query.Val(c.StartDate)), ui.Time(query.Val(c.EndDate))}
}

// update reads the visible rows again, because what is available depends on the instances.
func update(r *page.Request, rows []ui.Row) {
	if len(rows) == 0 {
		return
	}
	ids := service.Convert(rows, func(row *ui.Row) string { return row.ID })
	current, _ := describe(r, ids...) // one may just have disappeared
	for _, c := range current {
		copy(rows[slices.Index(ids, *c.CapacityReservationId)].Cells, cells(&c))
	}
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create reservation", "/reservations/create", "ec2:CreateCapacityReservation")
	t := ui.Table{Label: "Reservations",
		Columns: []string{"Reservation", "State", "Instance type", "Zone", "Available", "Starts", "Ends"},
		Empty: ui.Empty{Text: "No reservations. Create one to be sure of capacity for instances that you launch later.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		reservations, err := page.Items(r, page.Collection[wire.CapacityReservation]{
			Name: "reservations", Table: "capacity_reservation",
			Key:  func(x *wire.CapacityReservation) (id, order string) { return *x.CapacityReservationId, "" },
			List: func([]string) ([]wire.CapacityReservation, error) { return describe(r) }})
		if rows.Volatile {
			reservations, err = describe(r)
		}
		for _, c := range reservations {
			rows.Add(*c.CapacityReservationId, cells(&c)...)
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State", "Zone"},
		Watch: cache.Tables("capacity_reservation"), Volatile: []string{"Available"}})
	update(r, t.Rows)
	return &ui.Page{Title: "Reservations", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Purchase block", "/reservations/purchase", "ec2:PurchaseCapacityBlock"),
			create.As(ui.Primary)}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	c, err := get(r)
	if err != nil {
		return nil, err
	}
	id := *c.CapacityReservationId
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Instance type", ui.Text(*c.InstanceType))
	d.Add("Zone", ui.Text(*c.AvailabilityZone))
	d.Add("Available", available(c))
	d.Add("Instance matching", ui.Text(query.Val(c.InstanceMatchCriteria)))
	d.Add("Starts", ui.Time(query.Val(c.StartDate)))
	d.Add("Ends", ui.Time(query.Val(c.EndDate)))
	if c.CommitmentInfo != nil {
		d.Add("Committed until", ui.Time(query.Val(c.CommitmentInfo.CommitmentEndDate)))
	}
	p := &ui.Page{Title: cmp.Or(tag.Name(c.Tags), id), Parent: parent, Status: ui.State(*c.State), Live: true,
		Body: []ui.Component{ui.Box("Details", d), instances(r, c), tag.Section(r, id, c.Tags)}}
	switch base := ui.Resource(id).URL; {
	case isBlock(c):
		p.Intro = blockTerms
	case *c.State == "active" || *c.State == "scheduled":
		p.Actions = []ui.Action{r.Action("Modify", base+"/modify", "ec2:ModifyCapacityReservation"),
			r.Action("Cancel reservation", base+"/cancel", "ec2:CancelCapacityReservation").As(ui.Danger)}
	}
	if *c.State == "active" {
		p.Actions = slices.Insert(p.Actions, 0,
			r.Action("Launch instances", ui.Resource(id).URL+"/launch", "ec2:RunInstances").As(ui.Primary))
	}
	return p, nil
}

func instances(r *page.Request, c *wire.CapacityReservation) ui.Section {
	found, err := lookup.Instances(r, wire.DescribeInstancesInput{
		Filters: lookup.Filters("capacity-reservation-id", *c.CapacityReservationId)})
	if err != nil {
		return ui.Box("Instances", ui.Failed(err))
	}
	t := ui.Table{Label: "Instances", Columns: []string{"Instance", "State"},
		Empty: ui.Empty{Text: "No instance uses it."}}
	if *c.State == "active" && query.Val(c.InstanceMatchCriteria) == "open" {
		t.Empty.Text += " Launch a " + *c.InstanceType + " instance in " + *c.AvailabilityZone + "."
	}
	for some := range slices.Chunk(found, page.PageSize) {
		for n, state := range lookup.InstanceStates(r, some...) {
			t.Add("", ui.Named(*some[n].InstanceId, tag.Name(some[n].Tags)), state)
		}
	}
	return ui.Box("Instances", t)
}
