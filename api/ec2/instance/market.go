package instance

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"time"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// spotRequestTags is the resource type of Spot requests in a TagSpecification.
const spotRequestTags = "spot-instances-request"

// spotUserData is the label under which a request's user data is sealed.
const spotUserData = "Spot request user data"

// minMaxPrice is the lowest maximum price that EC2 accepts.
const minMaxPrice = 0.001

// A spotLaunch is the part of a launch that only Spot instances have.
type spotLaunch struct {
	request cloud.SpotRequest // has an ID if the launch fulfils an existing request
	in      *wire.RunInstancesInput
	counted int64                  // the vCPUs that the open request already takes of the quota
	prices  map[string]place.Price // by zone
}

// SpotTerms validates Spot options and returns them as a request.
func SpotTerms(o *wire.SpotMarketOptions, now time.Time) (r cloud.SpotRequest, err error) {
	if o == nil {
		return r, nil
	}
	if query.Val(o.BlockDurationMinutes) != 0 {
		return r, action.Unsupported("BlockDurationMinutes")
	}
	switch v := query.Val(o.SpotInstanceType); v {
	case "", "one-time":
	case "persistent":
		r.Persistent = true
	default:
		return r, action.Invalid("spotInstanceType", v, "It must be one-time or persistent.")
	}
	switch v := query.Val(o.InstanceInterruptionBehavior); v {
	case "", "terminate":
	case "stop":
		r.Stops = true
	case "hibernate":
		r.Stops, r.Hibernates = true, true
	default:
		return r, action.Invalid("instanceInterruptionBehavior", v, "It must be hibernate, stop or terminate.")
	}
	if r.Stops && !r.Persistent {
		return r, cloud.Faultf("InvalidParameterCombination",
			"A request of type 'one-time' is not supported when instanceInterruptionBehavior is set to '%s'.",
			*o.InstanceInterruptionBehavior)
	}
	if v := query.Val(o.MaxPrice); v != "" {
		r.MaxPrice, err = strconv.ParseFloat(v, 64)
		if err != nil || !(r.MaxPrice >= minMaxPrice) || r.MaxPrice > 1e9 {
			return r, action.Invalid("maxPrice", v, "It must be a number from 0.001 to 1000000000.")
		}
		r.MaxPrice = math.Round(r.MaxPrice*1e6) / 1e6 // as Spot prices
	}
	if o.ValidUntil != nil {
		if r.ValidUntil = o.ValidUntil.UTC(); !r.ValidUntil.After(now) || r.ValidUntil.Year() > 9999 {
			return r, action.Invalid("validUntil", r.ValidUntil.Format(time.RFC3339), "It must be in the future.")
		}
	}
	return r, nil
}

// readMarket validates the market options of a RunInstances request.
func (l *launch) readMarket(in *wire.RunInstancesInput, spot *cloud.SpotRequest, now time.Time) error {
	if spot != nil {
		return l.useSpot(in, *spot)
	}
	m := in.InstanceMarketOptions
	if m == nil {
		return nil
	}
	switch v := query.Val(m.MarketType); {
	case v == "spot":
	case v != "" && v != "on-demand" && v != "capacity-block":
		return action.Invalid("marketType", v, "It must be spot or capacity-block.")
	case m.SpotOptions != nil:
		return cloud.Faultf("InvalidParameterCombination", "SpotOptions requires the MarketType spot.")
	case v == "capacity-block":
		l.base.Reserved.Block = true
		return nil
	default:
		return nil
	}
	r, err := SpotTerms(l.spotDefaults(m.SpotOptions), now)
	switch {
	case err != nil:
		return err
	case r.Persistent && !r.Stops:
		return cloud.Faultf("InvalidParameterCombination",
			"A request of type 'persistent' is not supported when instanceInterruptionBehavior is set to 'terminate'.")
	case !r.Persistent && !r.ValidUntil.IsZero():
		return cloud.Faultf("InvalidParameterCombination", "ValidUntil is supported only for persistent requests.")
	}
	return l.useSpot(in, r)
}

// useSpot makes l a launch of Spot instances on the terms of r.
func (l *launch) useSpot(in *wire.RunInstancesInput, r cloud.SpotRequest) error {
	l.spot = &spotLaunch{request: r, in: in}
	l.spot.request.Type, l.spot.request.CPUs = l.typ.Name, l.typ.CPUs
	if r.State == cloud.SpotOpen {
		l.spot.counted = int64(r.CPUs)
	}
	l.base.Spot = cloud.Spot{RequestID: "sir", Stops: r.Stops} // each instance gets an ID of its own
	if r.Hibernates {
		if asked := query.Val(in.HibernationOptions).Configured; asked != nil && !*asked {
			return cloud.Faultf("InvalidParameterCombination",
				"The interruption behavior 'hibernate' cannot be combined with HibernationOptions.Configured=false.")
		}
		l.base.Spot.Hibernates, l.base.Hibernation.Configured = true, true
	}
	if !r.Persistent && query.Val(in.InstanceInitiatedShutdownBehavior) == "" {
		l.base.ShutdownTerminates = true
	}
	return checkSpotProtection(&l.base)
}

func checkSpotProtection(i *cloud.Instance) error {
	if i.IsSpot() && (i.TerminationProtected || i.StopProtected) {
		return cloud.Faultf("InvalidParameterCombination",
			"Spot Instances support neither disableApiTermination nor disableApiStop.")
	}
	return nil
}

// checkSpotImage refuses to promise a stop to an instance that cannot stop.
func (l *launch) checkSpotImage() error {
	if l.base.Spot.Stops && l.base.InstanceStore {
		return cloud.Faultf("InvalidParameterCombination",
			"The interruption behavior '%s' requires an image with an 'ebs' root device.", l.base.Spot.Action())
	}
	return nil
}

// vcpuQuota returns the quota that the vCPUs of i count against.
func vcpuQuota(i *cloud.Instance) string {
	if i.IsSpot() {
		return cloud.QuotaSpotVCPUs
	}
	return cloud.QuotaVCPUs
}

// quote returns the Spot price of a type in a zone. If the policy sets prices, it is asked now and its answer stored,
// because the Spot loop seldom reprices a type that nobody uses.
func (s *Server) quote(ctx context.Context, tx store.Tx, t cloud.Type, zone string) (float64, place.Price, error) {
	decided := place.Price{Fraction: place.DefaultSpotFraction}
	p, err := ec2.CurrentSpotPrice(ctx, tx.Rx, t.Name, zone)
	if err != nil || !place.Prices(s.policy()) {
		return p.Price, decided, err
	}
	fleet, err := ec2.Fleet(ctx, tx)
	if err != nil {
		return 0, decided, err
	}
	decided = place.SpotPrice(s.policy(), zone, t, fleet.Load(zone, tx.Now()))
	p.Set(p.OnDemand, decided.Fraction)
	return p.Price, decided, ec2.SetSpotPrice(ctx, tx, p)
}

func priceTooLow(maxPrice, price float64) error {
	return cloud.Faultf("SpotMaxPriceTooLow",
		"Your Spot request price of %f is lower than the minimum required Spot request fulfillment price of %f.",
		maxPrice, price)
}

// affordable returns the subnets in whose zones the Spot price is within the launch's maximum.
func (s *Server) affordable(ctx context.Context, tx store.Tx, l *launch, all []cloud.Subnet) ([]cloud.Subnet, error) {
	if l.spot == nil {
		return slices.Clone(all), nil
	}
	var within []cloud.Subnet
	lowest, limit := math.Inf(1), l.spot.request.MaxPrice
	l.spot.prices = map[string]place.Price{}
	for _, sub := range all {
		price, decided, err := s.quote(ctx, tx, l.typ, sub.Zone)
		if err != nil {
			return nil, err
		}
		l.spot.prices[sub.Zone], lowest = decided, min(lowest, price)
		if limit == 0 || price <= limit {
			within = append(within, sub)
		}
	}
	if len(within) == 0 {
		return nil, priceTooLow(limit, lowest)
	}
	return within, nil
}

// newRequest returns a request, not yet stored, that can repeat the launch for one instance.
func (p *spotLaunch) newRequest(ctx context.Context, tx store.Tx) (r cloud.SpotRequest, err error) {
	if p.request.Launch == nil {
		in := *p.in
		in.MinCount, in.MaxCount = new(int64(1)), new(int64(1))
		in.UserData, in.ClientToken, in.InstanceMarketOptions = nil, nil, nil
		if p.request.Launch, err = json.Marshal(&in); err != nil {
			return r, err
		}
		if p.request.Persistent {
			p.request.Origin = authz.OriginOf(ctx)
		}
		if data := query.Val(p.in.UserData); data != "" {
			p.request.SealedData = tx.Seal([]byte(data), spotUserData)
		}
	}
	r = p.request
	r.ID, r.AccountID, r.Created = cloud.NewID("sir"), action.Account(ctx), tx.Now()
	return r, nil
}

// addSpotRequest stores the request that a new instance fulfils, and links the two.
func (l *launch) addSpotRequest(ctx context.Context, tx store.Tx, i *cloud.Instance, c *place.Choice) (err error) {
	if l.spot == nil {
		return nil
	}
	r := l.spot.request
	if r.ID == "" {
		if r, err = l.spot.newRequest(ctx, tx); err != nil {
			return err
		}
		if err := l.tags.Put(ctx, tx, spotRequestTags, r.ID); err != nil {
			return err
		}
	}
	i.Spot.RequestID, r.InstanceID = r.ID, i.ID
	c.Price = l.spot.prices[i.Zone].Decision()
	r.Follow(i, tx.Now())
	return ec2.SpotRequests.Put(ctx, tx, r)
}
