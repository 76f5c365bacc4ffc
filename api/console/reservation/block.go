package reservation

import (
	"cmp"
	"fmt"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
)

const (
	blockTerms = "A Capacity Block reserves capacity for a fixed period. It cannot be modified or cancelled, " +
		"and its instances are terminated when it expires."
	defaultHours = 24
)

// offerings returns the blocks that match the form's fields.
func offerings(r *page.Request, instanceType string) (options []ui.Option, err error) {
	start, err := timestamp(r, "StartDate")
	if err != nil {
		return nil, err
	}
	out, err := r.Call[wire.DescribeCapacityBlockOfferingsOutput](&wire.DescribeCapacityBlockOfferingsInput{
		InstanceType: service.Optional(instanceType), InstanceCount: cmp.Or(r.Int("InstanceCount"), new(int64(1))),
		CapacityDurationHours: cmp.Or(r.Int("CapacityDurationHours"), new(int64(defaultHours))),
		StartDateRange:        start, AllAvailabilityZones: new(true)})
	if err != nil {
		return nil, err
	}
	for _, o := range out.CapacityBlockOfferings {
		options = append(options, ui.Option{Value: *o.CapacityBlockOfferingId, Label: fmt.Sprintf("%s, %s to %s, %s %s",
			*o.AvailabilityZone, ui.Time(*o.StartDate).Text, ui.Time(*o.EndDate).Text, *o.UpfrontFee, *o.CurrencyCode)})
	}
	return options, nil
}

func purchaseForm(r *page.Request) (*ui.Page, error) {
	types, err := typeField(r)
	if err != nil {
		return nil, err
	}
	f := &ui.Form{Submit: "Purchase", Permission: "ec2:PurchaseCapacityBlock", Dynamic: true, Fields: []ui.Field{
		nameField, types, countField,
		lookup.Integer("CapacityDurationHours", "Hours", defaultHours),
		startField,
	}}
	switch options, err := offerings(r, cmp.Or(r.Value("InstanceType"), types.Value)); {
	case err != nil:
		f.After = []ui.Component{ui.Failed(err)}
	case options == nil:
		f.After = []ui.Component{ui.Notice{Tone: ui.Warning, Text: "No zone has that much capacity. Ask for less."}}
	default:
		f.Fields = append(f.Fields, ui.Field{Name: "Offering", Label: "Offering", Type: ui.Select, Options: options})
	}
	return &ui.Page{Title: "Purchase Capacity Block", Parent: parent, Intro: blockTerms, Form: f}, nil
}
