// Package spot has the console's pages for Spot requests and prices.
package spot

import (
	"cmp"
	"strconv"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/spot-requests", list)
	o.Page("/spot-requests/prices", prices)
	o.Page("/spot-requests/{id}", history.Linked(detail))
	o.Form("/spot-requests/create", createForm, create)
	o.Form("/spot-requests/cancel", cancelForm, cancel)
}

var (
	parent = ui.Link("Spot requests", "/spot-requests")
	tabs   = []ui.Value{ui.Link("Requests", parent.URL), ui.Link("Current prices", "/spot-requests/prices")}
)

func describe(r *page.Request, ids ...string) ([]wire.SpotInstanceRequest, error) {
	out, err := r.Call[wire.DescribeSpotInstanceRequestsOutput](
		&wire.DescribeSpotInstanceRequestsInput{SpotInstanceRequestIds: ids})
	return out.SpotInstanceRequests, err
}

func named(s *wire.SpotInstanceRequest) ui.Value {
	return ui.Named(*s.SpotInstanceRequestId, tag.Name(s.Tags))
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Request Spot instances", "/spot-requests/create", "ec2:RequestSpotInstances")
	t := ui.Table{Label: "Spot requests",
		Columns: []string{"Request", "State", "Status", "Instance type", "Instance", "Created"},
		Bulk: []ui.Action{
			r.Action("Cancel requests", "/spot-requests/cancel", "ec2:CancelSpotInstanceRequests").As(ui.Danger)},
		Empty: ui.Empty{Text: "No Spot requests. Spot instances use spare capacity at a lower price, and can be " +
			"interrupted with two minutes of notice.", Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		out, err := r.Call[wire.DescribeSpotInstanceRequestsOutput](
			&wire.DescribeSpotInstanceRequestsInput{Filters: lookup.Only("spot-instance-request-id", rows.IDs)})
		requests := out.SpotInstanceRequests
		for _, s := range requests {
			instance := ui.Mono(query.Val(s.InstanceId))
			if *s.State == "active" { // a request outlives its instance
				instance = ui.Resource(instance.Text)
			}
			rows.Add(*s.SpotInstanceRequestId, named(&s), ui.State(*s.State), ui.Text(*s.Status.Code),
				ui.Text(query.Val(s.LaunchSpecification.InstanceType)), instance, ui.Time(*s.CreateTime))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Watch{Rows: "spot_request"}})
	return &ui.Page{Title: "Spot requests", Tabs: tabs, Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	requests, err := describe(r, id)
	if err != nil || len(requests) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	s := &requests[0]
	status := ui.Notice{Tone: ui.State(*s.State).Tone, Title: *s.Status.Code, Text: query.Val(s.Status.Message)}
	if s.Fault != nil {
		status.Items = []ui.Value{ui.Text(query.Val(s.Fault.Message))}
	}
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Instance", lookup.Link(r, query.Val(s.InstanceId)))
	d.Add("Instance type", ui.Text(query.Val(s.LaunchSpecification.InstanceType)))
	d.Add("Image", lookup.Link(r, query.Val(s.LaunchSpecification.ImageId)))
	d.Add("Zone", ui.Text(query.Val(s.LaunchedAvailabilityZone)))
	d.Add("Request type", ui.Text(query.Val(s.Type)))
	d.Add("On interruption", ui.Text(query.Val(s.InstanceInterruptionBehavior)))
	d.Add("Maximum price per hour", ui.Text(query.Val(s.SpotPrice)))
	d.Add("Valid from", ui.Time(query.Val(s.ValidFrom)))
	d.Add("Valid until", ui.Time(query.Val(s.ValidUntil)))
	d.Add("Created", ui.Time(*s.CreateTime))
	p := &ui.Page{Title: cmp.Or(tag.Name(s.Tags), id), Parent: parent, Status: ui.State(*s.State), Live: true,
		Body: []ui.Component{status, ui.Box("Details", d), tag.Section(r, id, s.Tags)}}
	if state := *s.State; state == "open" || state == "active" || state == "disabled" {
		p.Actions = []ui.Action{r.Action("Cancel request", page.URL("/spot-requests/cancel", "id", id),
			"ec2:CancelSpotInstanceRequests").As(ui.Danger)}
	}
	return p, nil
}

func prices(r *page.Request) (*ui.Page, error) {
	t := ui.Table{Label: "Spot prices", Columns: []string{"Instance type", "Zone", "Price per hour"},
		Empty: ui.Empty{Text: "There are no prices, because the cloud has no zone yet. Ask its operator."}}
	now := time.Now().UTC()
	all, err := r.All(&wire.DescribeSpotPriceHistoryInput{StartTime: &now, EndTime: &now}, // one for each type and zone
		func(out *wire.DescribeSpotPriceHistoryOutput) []wire.SpotPrice { return out.SpotPriceHistory })
	for _, p := range all {
		price := ui.Text(*p.SpotPrice)
		price.Order, _ = strconv.ParseFloat(price.Text, 64)
		t.Add("", ui.Text(*p.InstanceType), ui.Text(*p.AvailabilityZone), price)
	}
	return &ui.Page{Title: "Spot prices", Tabs: tabs, Body: []ui.Component{r.List(t, "Zone")}}, err
}
