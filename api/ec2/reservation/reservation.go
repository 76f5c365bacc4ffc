// Package reservation serves the actions about Capacity Reservations and Capacity Blocks. EC2's module holds their
// slots, and package instance launches into them.
package reservation

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

// Actions are what the family serves.
var Actions = action.Join(blockActions, describeActions, reservationActions)

var reservationActions = action.Table[*Server]{
	"CancelCapacityReservation": action.Write((*Server).cancelCapacityReservation),
	"CreateCapacityReservation": action.Write((*Server).createCapacityReservation),
	"ModifyCapacityReservation": action.Write((*Server).modifyCapacityReservation),
}

// A Server serves the actions of this family.
type Server struct {
	*action.Env
	Prices *usage.PriceFile
}

const (
	resourceType = "capacity-reservation"
	platform     = "Linux/UNIX" // which every instance reports

	maxCount      = 1000                 // slots of one reservation, which one transaction places
	maxLead       = 120 * 24 * time.Hour // before a future-dated reservation starts, as on EC2
	maxCommitment = 200_000_000          // seconds, as on EC2
)

func (s *Server) policy() place.Policy { return cmp.Or(s.Cfg.Policy, place.DefaultPolicy) }

func (s *Server) createCapacityReservation(
	ctx context.Context, tx store.Tx, in *wire.CreateCapacityReservationInput,
) (*wire.CreateCapacityReservationOutput, error) {
	switch {
	case query.Val(in.OutpostArn) != "":
		return nil, action.Unsupported("OutpostArn")
	case query.Val(in.PlacementGroupArn) != "":
		return nil, action.Unsupported("PlacementGroupArn")
	case query.Val(in.Tenancy) != "" && *in.Tenancy != "default":
		return nil, action.Unsupported("The tenancy '" + cloud.Clip(*in.Tenancy) + "'")
	case in.AvailabilityZone == nil && in.AvailabilityZoneId == nil:
		return nil, action.Missing("AvailabilityZone")
	}
	r, err := s.newReservation(*in.InstanceType, *in.InstanceCount, query.Val(in.EphemeralStorage))
	if err != nil {
		return nil, err
	}
	r.EbsOptimized = query.Val(in.EbsOptimized)
	if r.Zone, err = s.Zone(in.AvailabilityZone, in.AvailabilityZoneId); err != nil {
		return nil, err
	}
	if err := cmp.Or(checkPlatform(*in.InstancePlatform), setCriteria(&r, in.InstanceMatchCriteria),
		setStart(&r, in, tx.Now()), setEnd(&r, in.EndDateType, in.EndDate, tx.Now())); err != nil {
		return nil, err
	}
	w, err := s.add(ctx, tx, &r, in.TagSpecifications)
	return &wire.CreateCapacityReservationOutput{CapacityReservation: w}, err
}

// newReservation returns a reservation for count instances of a type. With disks, it also reserves their instance
// store.
func (s *Server) newReservation(instanceType string, count int64, disks bool) (cloud.CapacityReservation, error) {
	t, ok := s.Cfg.Types.Get(instanceType)
	if !ok {
		return cloud.CapacityReservation{}, cloud.Faultf("InvalidParameterValue", "Invalid value '%s' for InstanceType.",
			cloud.Clip(instanceType))
	}
	r := cloud.CapacityReservation{Type: t.Name, Arch: t.Arch, Hypervisor: t.Hypervisor, EphemeralStorage: disks,
		Size: cloud.Capacity{CPUs: t.CPUs, MemoryMiB: t.MemoryMiB}, Devices: t.Devices}
	for _, gib := range t.DisksGiB {
		if disks || t.AutoDisks {
			r.Size.DiskGiB += gib
		}
	}
	err := setCount(&r, count)
	return r, err
}

// add stores a new reservation of the caller's, and describes it.
func (s *Server) add(
	ctx context.Context, tx store.Tx, r *cloud.CapacityReservation, specs []wire.TagSpecification,
) (*wire.CapacityReservation, error) {
	tags, err := action.ReadTagSpecifications(ctx, specs, resourceType)
	if err != nil {
		return nil, err
	}
	r.ID, r.AccountID, r.Created, r.State = cloud.NewID("cr"), action.Account(ctx), tx.Now(), cloud.ReservationActive
	if r.Start.After(tx.Now()) {
		r.State = cloud.ReservationScheduled
	}
	if err := s.put(ctx, tx, r, r.Count); err != nil {
		return nil, err
	}
	if err := tags.Put(ctx, tx, resourceType, r.ID); err != nil {
		return nil, err
	}
	return s.wireReservation(ctx, tx.Rx, r, tags[resourceType])
}

// put stores r, which has so many more slots than before. The site's policy decides on their admission now, because
// it is not asked about launches into them.
func (s *Server) put(ctx context.Context, tx store.Tx, r *cloud.CapacityReservation, more int) error {
	if err := ec2.AdmitSlots(ctx, tx, s.policy(), r, more); err != nil {
		return err
	}
	err := ec2.PutReservation(ctx, tx, r, s.policy())
	s.DB.NoteRefusal(ctx, r.Type, r.Zone, err)
	return err
}

func checkPlatform(name string) error {
	if name != platform {
		return action.Invalid("instancePlatform", name, "All instances of this cloud have the platform "+platform+".")
	}
	return nil
}

func setCount(r *cloud.CapacityReservation, count int64) error {
	if count < 1 || count > maxCount {
		return action.Invalid("instanceCount", strconv.FormatInt(count, 10),
			"It must be from 1 to "+strconv.Itoa(maxCount)+".")
	}
	r.Count = int(count)
	return nil
}

func setCriteria(r *cloud.CapacityReservation, criteria *string) error {
	if criteria == nil {
		return nil
	}
	if !slices.Contains([]string{"open", "targeted"}, *criteria) {
		return action.Invalid("instanceMatchCriteria", *criteria, "It must be open or targeted.")
	}
	r.Targeted = *criteria == "targeted"
	return nil
}

// setStart reads the parameters of a future-dated reservation.
func setStart(r *cloud.CapacityReservation, in *wire.CreateCapacityReservationInput, now time.Time) error {
	r.Created, r.Start = now, now
	switch seconds := query.Val(in.CommitmentDuration); {
	case in.StartDate == nil && (in.CommitmentDuration != nil || in.DeliveryPreference != nil):
		return cloud.Faultf("InvalidParameterCombination", "CommitmentDuration and DeliveryPreference require StartDate.")
	case in.StartDate == nil:
		return nil
	case in.DeliveryPreference != nil && *in.DeliveryPreference != "incremental":
		return action.Invalid("deliveryPreference", *in.DeliveryPreference, "It must be incremental.")
	case seconds < 0 || seconds > maxCommitment:
		return action.Invalid("commitmentDuration", strconv.FormatInt(seconds, 10),
			"It must be from 0 to "+strconv.Itoa(maxCommitment)+" seconds.")
	default:
		r.Commitment = time.Duration(seconds) * time.Second
	}
	return moveStart(r, *in.StartDate, now)
}

// moveStart limits the start by the creation, because a scheduled reservation holds capacity without charge.
func moveStart(r *cloud.CapacityReservation, start, now time.Time) error {
	if !start.After(now) || start.After(r.Created.Add(maxLead)) {
		return action.Invalid("startDate", stamp(start),
			"It must be in the future, and at most 120 days after the reservation was created.")
	}
	r.Start = start.UTC()
	return nil
}

// setEnd changes the end of r if the request names one, and checks it against the start.
func setEnd(r *cloud.CapacityReservation, kind *string, end *time.Time, now time.Time) error {
	switch k := query.Val(kind); {
	case k != "" && k != "limited" && k != "unlimited":
		return action.Invalid("endDateType", k, "It must be limited or unlimited.")
	case k == "unlimited" && end != nil:
		return cloud.Faultf("InvalidParameterCombination", "EndDate cannot be combined with the EndDateType unlimited.")
	case k == "unlimited":
		r.End = time.Time{}
	case end != nil && !end.After(now):
		return action.Invalid("endDate", stamp(*end), "It must be in the future.")
	case end != nil:
		r.End = end.UTC()
	case k == "limited" && r.End.IsZero():
		return action.Missing("EndDate")
	}
	if !r.End.IsZero() && (!r.End.After(r.Start) || r.End.Before(r.Start.Add(r.Commitment))) {
		return action.Invalid("endDate", stamp(r.End), "It must be after the start date and the commitment duration.")
	}
	return nil
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// changeable returns the caller's reservation id, unless it has ended or is a Capacity Block.
func changeable(ctx context.Context, tx store.Tx, id string) (cloud.CapacityReservation, error) {
	r, err := action.Get(ctx, tx, ec2.CapacityReservations, id)
	switch {
	case err != nil:
	case r.Block:
		err = cloud.Faultf("UnsupportedOperation", "The Capacity Block '%s' cannot be modified or cancelled.", r.ID)
	case !r.Ongoing():
		err = cloud.Faultf("IncorrectState", "The Capacity Reservation '%s' is %s.", r.ID, r.State)
	}
	return r, err
}

// checkCommitment returns a Fault while r cannot be reduced or cancelled.
func checkCommitment(r *cloud.CapacityReservation, now time.Time) error {
	if end := r.Start.Add(r.Commitment); r.Commitment > 0 && r.State == cloud.ReservationActive && now.Before(end) {
		return cloud.Faultf("IncorrectState",
			"The Capacity Reservation '%s' cannot be reduced or cancelled until its commitment ends at %s.", r.ID, stamp(end))
	}
	return nil
}

func (s *Server) modifyCapacityReservation(
	ctx context.Context, tx store.Tx, in *wire.ModifyCapacityReservationInput,
) (*wire.ModifyCapacityReservationOutput, error) {
	if query.Val(in.Accept) || query.Val(in.AcceptModificationTerms) || in.AdditionalInfo != nil || in.QuoteId != nil {
		return nil, action.Unsupported("A modification with a quote or additional terms")
	}
	was, err := changeable(ctx, tx, *in.CapacityReservationId)
	if err != nil {
		return nil, err
	}
	r := was
	if in.InstanceCount != nil {
		err = setCount(&r, *in.InstanceCount)
	}
	if err == nil && r.Count < was.Count {
		err = checkCommitment(&r, tx.Now())
	}
	if err == nil && in.StartDate != nil {
		if err = moveStart(&r, *in.StartDate, tx.Now()); r.State != cloud.ReservationScheduled {
			err = cloud.Faultf("IncorrectState", "The Capacity Reservation '%s' has already started.", r.ID)
		}
	}
	err = cmp.Or(err, setCriteria(&r, in.InstanceMatchCriteria), setEnd(&r, in.EndDateType, in.EndDate, tx.Now()))
	if err != nil {
		return nil, err
	}
	used, _, err := ec2.SlotCounts(ctx, tx.Rx, r.ID)
	if err != nil {
		return nil, err
	}
	if r.Targeted != was.Targeted && used > 0 {
		return nil, cloud.Faultf("IncorrectState",
			"The instance match criteria of '%s' cannot be changed while instances run in it.", r.ID)
	}
	return &wire.ModifyCapacityReservationOutput{Return: new(true)}, s.put(ctx, tx, &r, r.Count-was.Count)
}

func (s *Server) cancelCapacityReservation(
	ctx context.Context, tx store.Tx, in *wire.CancelCapacityReservationInput,
) (*wire.CancelCapacityReservationOutput, error) {
	if in.ApplyCancellationCharges != nil || in.QuoteId != nil {
		return nil, action.Unsupported("A cancellation with a quote or charges")
	}
	r, err := changeable(ctx, tx, *in.CapacityReservationId)
	if err == nil {
		err = checkCommitment(&r, tx.Now())
	}
	if err == nil {
		err = ec2.EndCapacityReservation(ctx, tx, &r, cloud.ReservationCancelled)
	}
	return &wire.CancelCapacityReservationOutput{Return: new(true)}, err
}
