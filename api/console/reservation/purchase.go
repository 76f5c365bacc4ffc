package reservation

import (
	"slices"
	"sync"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// tokenKey is the tag that records which form purchased a block, because PurchaseCapacityBlock has no client token.
const tokenKey = "console-client-token"

// purchasing makes the search for a token and the purchase one step on this front end.
var purchasing sync.Mutex

// purchased returns the ID of the block that the posted form has already purchased, or "".
func purchased(r *page.Request) (string, error) {
	reservations, err := describe(r)
	for _, c := range reservations {
		for _, t := range c.Tags {
			if query.Val(t.Key) == tokenKey && r.ClientToken() != "" && query.Val(t.Value) == r.ClientToken() {
				return *c.CapacityReservationId, nil
			}
		}
	}
	return "", err
}

// purchase buys one block however often its form is posted, if the user may list and tag reservations.
func purchase(r *page.Request) (page.Outcome, error) {
	purchasing.Lock()
	defer purchasing.Unlock()
	switch id, err := purchased(r); {
	case id != "":
		return page.Done(ui.Resource(id).URL, "You have already purchased the Capacity Block %s.", id), nil
	case err != nil && !ui.Denied(err):
		return page.Outcome{}, err
	}
	options, err := offerings(r, r.Value("InstanceType"))
	if err != nil {
		return page.Outcome{}, err
	}
	// A purchase is final, so the offering that the user saw must be one for what the other fields say now.
	if !slices.ContainsFunc(options, func(o ui.Option) bool { return o.Value == r.Value("Offering") }) {
		return page.Outcome{}, page.Invalid("Offering", "Nothing was purchased, because the offerings have changed.")
	}
	id, err := buy(r, r.ClientToken())
	if ui.Denied(err) { // a policy may allow the purchase, but not the tag
		id, err = buy(r, "")
	}
	return page.Done(ui.Resource(id).URL, "Purchased the Capacity Block %s.", id), err
}

// buy purchases the posted offering, tags it with token unless that is "", and returns the block's ID.
func buy(r *page.Request, token string) (string, error) {
	specs := tag.Named(resourceType, r.Value("Name"))
	if token != "" {
		if specs == nil {
			specs = []wire.TagSpecification{{ResourceType: new(resourceType)}}
		}
		specs[0].Tags = append(specs[0].Tags, wire.Tag{Key: new(tokenKey), Value: &token})
	}
	out, err := r.Call[wire.PurchaseCapacityBlockOutput](&wire.PurchaseCapacityBlockInput{
		CapacityBlockOfferingId: r.Optional("Offering"), InstancePlatform: new(platform), TagSpecifications: specs})
	if err != nil {
		return "", err
	}
	return *out.CapacityReservation.CapacityReservationId, nil
}
