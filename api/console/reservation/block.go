package reservation

import (
	"cmp"
	"fmt"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
)

const (
	blockTerms = "A Capacity Block reserves capacity for a fixed period. It cannot be modified or cancelled, " +
		"and its instances are terminated when it ends."
	defaultHours = "24"
)

// offerings returns the blocks that match the form's fields.
func offerings(r *page.Request, instanceType string) (options []ui.Option, err error) {
	out, err := page.Call[wire.DescribeCapacityBlockOfferingsOutput](r, "ec2:DescribeCapacityBlockOfferings", page.Params(
		"InstanceType", instanceType, "InstanceCount", cmp.Or(r.Value("InstanceCount"), countField.Value),
		"CapacityDurationHours", cmp.Or(r.Value("CapacityDurationHours"), defaultHours),
		"StartDateRange", timestamp(r, "StartDate"), "AllAvailabilityZones", "true"))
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
	types, instanceType := lookup.Choice(r, typeField, lookup.InstanceTypes), r.Value("InstanceType")
	if instanceType == "" && len(types.Options) > 0 {
		instanceType = types.Options[0].Value
	}
	f := &ui.Form{Submit: "Purchase", Permission: "ec2:PurchaseCapacityBlock", Dynamic: true, Fields: []ui.Field{
		nameField, types, countField,
		{Name: "CapacityDurationHours", Label: "Hours", Type: ui.Integer, Value: defaultHours, Required: true},
		startField,
	}}
	switch options, err := offerings(r, instanceType); {
	case err != nil:
		f.After = []ui.Component{ui.Failed(err)}
	case options == nil:
		f.After = []ui.Component{ui.Notice{Tone: ui.Warning, Text: "No zone has that much capacity. Ask for less."}}
	default:
		f.Fields = append(f.Fields, ui.Field{Name: "Offering", Label: "Offering", Type: ui.Select, Options: options})
	}
	return &ui.Page{Title: "Purchase Capacity Block", Parent: parent, Intro: blockTerms, Form: f}, nil
}

func purchase(r *page.Request) (page.Outcome, error) {
	options, err := offerings(r, r.Value("InstanceType"))
	if err != nil {
		return page.Outcome{}, err
	}
	// A purchase is final, so the offering that the user saw must be one for what the other fields say now.
	offering := r.Value("Offering")
	if !slices.ContainsFunc(options, func(o ui.Option) bool { return o.Value == offering }) {
		return page.Outcome{}, page.Invalid("Offering", "Nothing was purchased, because the offerings have changed.")
	}
	out, err := page.Call[wire.PurchaseCapacityBlockOutput](r, "ec2:PurchaseCapacityBlock", tag.WithName(
		page.Params("CapacityBlockOfferingId", offering, "InstancePlatform", platform), resourceType, r.Value("Name")))
	if err != nil {
		return page.Outcome{}, err
	}
	id := *out.CapacityReservation.CapacityReservationId
	return page.Done(ui.Resource(id).URL, "Purchased the Capacity Block %s.", id), nil
}
