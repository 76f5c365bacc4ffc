package reservation

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

var blockActions = action.Table[*Server]{
	"DescribeCapacityBlockOfferings": action.Read((*Server).describeCapacityBlockOfferings),
	"PurchaseCapacityBlock":          action.Write((*Server).purchaseCapacityBlock),
}

const (
	maxBlockHours = 182 * 24               // as on EC2
	maxBlockLead  = 8 * 7 * 24 * time.Hour // as on EC2

	// An offering must be purchased before it starts, so the earliest one starts this much later, or up to twice that.
	blockStep = 10 * time.Minute
)

// An offering is a Capacity Block that can be purchased. Its id encodes it, so that listing offerings stores nothing.
// A purchase checks it again.
type offering struct {
	zone, instanceType string
	count, hours       int64
	start              int64 // Unix time
}

func (o offering) id() string {
	text := fmt.Appendf(nil, "%s %s %d %d %d", o.zone, o.instanceType, o.count, o.hours, o.start)
	return "cb-" + hex.EncodeToString(text)
}

func parseOffering(id string) (o offering, err error) {
	text, err := hex.DecodeString(strings.TrimPrefix(id, "cb-"))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "%s %s %d %d %d", &o.zone, &o.instanceType, &o.count, &o.hours, &o.start)
	}
	if err != nil || o.id() != id {
		return o, cloud.Faultf("InvalidCapacityBlockOfferingIdMalformed",
			"The Capacity Block offering ID '%s' is malformed.", cloud.Clip(id))
	}
	return o, nil
}

// block returns the reservation that o offers.
func (s *Server) block(o offering, now time.Time) (cloud.CapacityReservation, error) {
	r, err := s.newReservation(o.instanceType, o.count, false)
	r.Block, r.Targeted, r.Zone = true, true, o.zone
	r.Start = time.Unix(o.start, 0).UTC()
	r.End = r.Start.Add(time.Duration(o.hours) * time.Hour)
	switch {
	case err != nil:
	case o.hours < 1 || o.hours > maxBlockHours:
		err = action.Invalid("capacityDurationHours", strconv.FormatInt(o.hours, 10),
			"It must be from 1 to "+strconv.Itoa(maxBlockHours)+".")
	case o.start > now.Add(maxBlockLead).Unix():
		err = action.Invalid("startDateRange", stamp(r.Start), "It must be in the next eight weeks.")
	}
	return r, err
}

// describeCapacityBlockOfferings offers the earliest start in the zone that has the most capacity, or in every zone
// that has enough. A later start would gain nothing: a block holds its slots from its purchase.
func (s *Server) describeCapacityBlockOfferings(
	ctx context.Context, rx store.Rx, in *wire.DescribeCapacityBlockOfferingsInput,
) (*wire.DescribeCapacityBlockOfferingsOutput, error) {
	switch {
	case in.UltraserverType != nil || in.UltraserverCount != nil:
		return nil, action.Unsupported("An UltraServer")
	case in.InstanceType == nil:
		return nil, action.Missing("InstanceType")
	case in.InstanceCount == nil:
		return nil, action.Missing("InstanceCount")
	}
	o := offering{instanceType: *in.InstanceType, count: *in.InstanceCount, hours: *in.CapacityDurationHours,
		start: rx.Now().Truncate(blockStep).Add(2 * blockStep).Unix()}
	if t := in.StartDateRange; t != nil && t.After(rx.Now()) {
		o.start = t.Add(time.Second - 1).Unix()
	}
	r, err := s.block(o, rx.Now())
	if err != nil {
		return nil, err
	}
	zones, err := s.zonesFor(ctx, rx, r)
	if err != nil {
		return nil, err
	}
	if in.EndDateRange != nil && r.End.After(*in.EndDateRange) {
		zones = nil
	} else if !query.Val(in.AllAvailabilityZones) {
		zones = zones[:min(len(zones), 1)]
	}
	slices.Sort(zones)
	prices, err := s.Prices.Load()
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeCapacityBlockOfferingsOutput{}
	offerings := []wire.CapacityBlockOffering{}
	for _, o.zone = range zones {
		fee := float64(o.count*o.hours) * prices.Hourly(usage.CapacityBlock, r.Type, o.zone, r.Size.CPUs, r.Size.MemoryMiB,
			r.Devices.Count)
		offerings = append(offerings, wire.CapacityBlockOffering{CapacityBlockOfferingId: new(o.id()),
			AvailabilityZone: new(o.zone), ZoneType: new("availability-zone"), Tenancy: new("default"),
			InstanceType: &r.Type, InstanceCount: &o.count, StartDate: &r.Start, EndDate: &r.End,
			CapacityBlockDurationHours: &o.hours, CapacityBlockDurationMinutes: new(int64(0)),
			UpfrontFee: new(strconv.FormatFloat(fee, 'f', 4, 64)), CurrencyCode: new(cmp.Or(prices.Currency, "USD"))})
	}
	out.CapacityBlockOfferings, out.NextToken, err = query.Page(ctx, offerings,
		func(o wire.CapacityBlockOffering) string { return *o.AvailabilityZone }, in.MaxResults, in.NextToken, pageLimit)
	return out, err
}

// zonesFor returns the zones that can hold r, those with the most capacity first.
func (s *Server) zonesFor(ctx context.Context, rx store.Rx, r cloud.CapacityReservation) (zones []string, err error) {
	fleet, err := ec2.ReadFleet(ctx, rx)
	if err != nil {
		return nil, err
	}
	left := map[string]int{}
	for _, r.Zone = range s.Cfg.Zones() {
		if left[r.Zone] = fleet.SlotsLeft(ec2.SlotNeed(rx, &r)); left[r.Zone] >= r.Count {
			zones = append(zones, r.Zone)
		}
	}
	slices.SortStableFunc(zones, func(a, b string) int { return left[b] - left[a] })
	return zones, nil
}

func (s *Server) purchaseCapacityBlock(
	ctx context.Context, tx store.Tx, in *wire.PurchaseCapacityBlockInput,
) (*wire.PurchaseCapacityBlockOutput, error) {
	o, err := parseOffering(*in.CapacityBlockOfferingId)
	if err = cmp.Or(err, checkPlatform(*in.InstancePlatform)); err != nil {
		return nil, err
	}
	r, err := s.block(o, tx.Now())
	switch {
	case err != nil || !slices.Contains(s.Cfg.Zones(), r.Zone):
		return nil, cloud.Faultf("InvalidCapacityBlockOfferingIdNotFound",
			"The Capacity Block offering ID '%s' does not exist.", cloud.Clip(o.id()))
	case !r.Start.After(tx.Now()):
		return nil, cloud.Faultf("InvalidCapacityBlockOfferingIdExpired",
			"The Capacity Block offering has expired: it started at %s.", stamp(r.Start))
	}
	w, err := s.add(ctx, tx, &r, in.TagSpecifications)
	return &wire.PurchaseCapacityBlockOutput{CapacityReservation: w}, err
}
