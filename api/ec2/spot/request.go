package spot

import (
	"context"
	"errors"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/instance"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	maxRequests     = 1000               // that one call creates or cancels
	oneTimeValidity = 7 * 24 * time.Hour // EC2's default
	tagType         = "spot-instances-request"
)

// request creates open requests. The loop launches their instances.
func (m *Market) request(
	ctx context.Context, tx store.Tx, in *wire.RequestSpotInstancesInput,
) (*wire.RequestSpotInstancesOutput, error) {
	terms, err := readTerms(in, tx.Now())
	if err != nil {
		return nil, err
	}
	tags, err := action.ReadTagSpecifications(ctx, in.TagSpecifications, tagType)
	if err != nil {
		return nil, err
	}
	count := int64(1)
	if in.InstanceCount != nil {
		count = *in.InstanceCount
	}
	switch limit := min(maxRequests, action.MaxRows/(1+len(tags[tagType]))); {
	case count < 1:
		return nil, cloud.Faultf("InvalidParameterValue",
			"Value (%d) for parameter instanceCount is invalid. It must be at least 1.", count)
	case count > int64(limit):
		return nil, cloud.Faultf("ResourceCountExceeded",
			"This call can create at most %d Spot requests; you requested %d.", limit, count)
	}
	run, err := runInput(in.LaunchSpecification)
	if err != nil {
		return nil, err
	}
	r, err := m.instances.NewSpotRequest(ctx, tx, run, terms)
	if err != nil {
		return nil, err
	}
	r.LaunchGroup = query.Val(in.LaunchGroup)
	if err := checkLaunchGroup(ctx, tx.Rx, &r, int(count)); err != nil {
		return nil, err
	}
	if err := m.rehearse(ctx, tx, r); err != nil {
		return nil, err
	}
	if err := action.Allow(ctx, tx.Rx, cloud.QuotaSpotVCPUs, count*int64(r.CPUs)); err != nil {
		return nil, err
	}
	r.Set(cloud.SpotOpen, cloud.SpotPendingEvaluation, tx.Now())
	out := &wire.RequestSpotInstancesOutput{}
	for range count {
		r.ID = cloud.NewID("sir")
		if err := ec2.SpotRequests.Add(ctx, tx, r); err != nil {
			return nil, err
		}
		if err := tags.Put(ctx, tx, tagType, r.ID); err != nil {
			return nil, err
		}
		w, err := m.wireRequest(ctx, tx.Rx, r)
		if err != nil {
			return nil, err
		}
		w.Tags = action.WireTags(tags[tagType])
		out.SpotInstanceRequests = append(out.SpotInstanceRequests, w)
	}
	return out, nil
}

// readTerms validates all of a request but its launch specification, count and tags.
func readTerms(in *wire.RequestSpotInstancesInput, now time.Time) (cloud.SpotRequest, error) {
	r, err := instance.SpotTerms(&wire.SpotMarketOptions{BlockDurationMinutes: in.BlockDurationMinutes,
		InstanceInterruptionBehavior: in.InstanceInterruptionBehavior, MaxPrice: in.SpotPrice,
		SpotInstanceType: in.Type, ValidUntil: in.ValidUntil}, now)
	switch {
	case err != nil:
		return r, err
	case query.Val(in.AvailabilityZoneGroup) != "":
		return r, action.Unsupported("AvailabilityZoneGroup")
	}
	start := now
	if in.ValidFrom != nil {
		if r.ValidFrom = in.ValidFrom.UTC(); r.ValidFrom.After(now) {
			start = r.ValidFrom
		}
	}
	switch {
	case start.Year() > 9998: // a later year cannot be stored as JSON
		return r, action.Invalid("validFrom", start.Format(time.RFC3339), "It is too far in the future.")
	case r.ValidUntil.IsZero() && !r.Persistent:
		r.ValidUntil = start.Add(oneTimeValidity)
	case !r.ValidUntil.IsZero() && !r.ValidUntil.After(start):
		return r, action.Invalid("validUntil", r.ValidUntil.Format(time.RFC3339), "It must be later than validFrom.")
	}
	return r, nil
}

// runInput returns the RunInstances request for one instance of a launch specification.
func runInput(s *wire.RequestSpotLaunchSpecification) (*wire.RunInstancesInput, error) {
	switch {
	case s == nil:
		return nil, action.Missing("LaunchSpecification")
	case query.Val(s.AddressingType) != "":
		return nil, action.Unsupported("LaunchSpecification.AddressingType")
	}
	in := &wire.RunInstancesInput{MinCount: new(int64(1)), MaxCount: new(int64(1)),
		BlockDeviceMappings: s.BlockDeviceMappings, EbsOptimized: s.EbsOptimized,
		IamInstanceProfile: s.IamInstanceProfile, ImageId: s.ImageId, InstanceType: s.InstanceType, KernelId: s.KernelId,
		KeyName: s.KeyName, Monitoring: s.Monitoring, NetworkInterfaces: s.NetworkInterfaces, RamdiskId: s.RamdiskId,
		SecurityGroupIds: s.SecurityGroupIds, SecurityGroups: s.SecurityGroups, SubnetId: s.SubnetId,
		UserData: s.UserData}
	if p := s.Placement; p != nil {
		in.Placement = &wire.Placement{AvailabilityZone: p.AvailabilityZone, AvailabilityZoneId: p.AvailabilityZoneId,
			GroupName: p.GroupName, Tenancy: p.Tenancy}
	}
	return in, nil
}

var errRehearsed = errors.New("the launch was only a rehearsal")

// rehearse launches the instance of a new request and rolls that back, so that the caller learns of a bad image, subnet
// or volume now rather than from the request's status.
func (m *Market) rehearse(ctx context.Context, tx store.Tx, r cloud.SpotRequest) error {
	err := tx.Try(ctx, func() error {
		if err := m.instances.FulfilSpot(ctx, tx, r); err != nil {
			return err
		}
		return errRehearsed
	})
	if code := cloud.FaultCode(err); errors.Is(err, errRehearsed) || code != "" && !permanent(code) {
		return nil
	}
	return err
}

// cancel cancels requests. Running instances continue, and the loop terminates stopped ones.
func (m *Market) cancel(
	ctx context.Context, tx store.Tx, in *wire.CancelSpotInstanceRequestsInput,
) (*wire.CancelSpotInstanceRequestsOutput, error) {
	switch n := len(in.SpotInstanceRequestIds); {
	case n == 0:
		return nil, action.Missing("SpotInstanceRequestId")
	case n > maxRequests:
		return nil, cloud.Faultf("InvalidParameterValue",
			"One call can cancel at most %d Spot requests; you specified %d.", maxRequests, n)
	}
	if err := action.CheckIDs("sir", in.SpotInstanceRequestIds...); err != nil {
		return nil, err
	}
	list, err := action.List(ctx, tx, ec2.SpotRequests, in.SpotInstanceRequestIds...)
	if err != nil {
		return nil, err
	}
	out := &wire.CancelSpotInstanceRequestsOutput{}
	for _, r := range list {
		r.Cancel(cloud.SpotCancelledEarly, tx.Now())
		if err := ec2.SpotRequests.Put(ctx, tx, r); err != nil {
			return nil, err
		}
		state := r.State
		if state == cloud.SpotFailed { // this answer has no such state
			state = cloud.SpotClosed
		}
		out.CancelledSpotInstanceRequests = append(out.CancelledSpotInstanceRequests,
			wire.CancelledSpotInstanceRequest{SpotInstanceRequestId: &r.ID, State: &state})
	}
	return out, nil
}
