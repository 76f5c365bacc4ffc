package instance

import (
	"context"
	"encoding/json"
	"fmt"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// NewSpotRequest returns a request, not yet stored, that launches in on the given terms; see SpotTerms. It
// authorizes that launch for the caller of RequestSpotInstances.
func (s *Server) NewSpotRequest(
	ctx context.Context, tx store.Tx, in *wire.RunInstancesInput, terms cloud.SpotRequest,
) (cloud.SpotRequest, error) {
	in, err := s.resolve(ctx, tx.Rx, in)
	if err != nil {
		return terms, err
	}
	terms.Origin = authz.OriginOf(ctx)
	l, err := s.readLaunch(in, &terms)
	if err != nil {
		return terms, err
	}
	if err := (&Launch{s, l}).Authorize(ctx, tx, "RequestSpotInstances"); err != nil {
		return terms, err
	}
	return l.spot.newRequest(ctx, tx)
}

// FulfilSpot launches the instance of an open request, and stores the request. Like Launch.Run, it may have written
// rows when it fails.
func (s *Server) FulfilSpot(ctx context.Context, tx store.Tx, r cloud.SpotRequest) error {
	in := new(wire.RunInstancesInput)
	if err := json.Unmarshal(r.Launch, in); err != nil {
		return fmt.Errorf("read the launch specification of %s: %w", r.ID, err)
	}
	if r.SealedData != nil {
		data, err := tx.Unseal(r.SealedData, spotUserData)
		if err != nil {
			return fmt.Errorf("read the user data of %s: %w", r.ID, err)
		}
		in.UserData = new(string(data))
	}
	l, err := s.readLaunch(in, &r)
	if err != nil {
		return err
	}
	_, err = s.launch(ctx, tx, l)
	return err
}

// checkSpotStop applies EC2's rule that a Spot instance can stop only if its request can start it again.
func checkSpotStop(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if !i.IsSpot() || i.State != cloud.Running && i.State != cloud.Pending {
		return nil
	}
	r, err := action.Get(ctx, tx, ec2.SpotRequests, i.Spot.RequestID)
	switch {
	case err != nil:
		return err
	case !r.Persistent:
		return cloud.Faultf("UnsupportedOperation", "You can't stop the Spot Instance '%s' because it is associated "+
			"with a one-time Spot Instance request. You can only stop Spot Instances associated with persistent Spot "+
			"Instance requests.", i.ID)
	case r.LaunchGroup != "":
		return cloud.Faultf("UnsupportedOperation", "You can't stop the Spot Instance '%s' because it is in a launch group.",
			i.ID)
	case r.Ended():
		return cloud.Faultf("IncorrectSpotRequestState",
			"You can't stop the Spot Instance '%s' because its Spot Instance request is %s.", i.ID, r.State)
	}
	return nil
}

// startSpotForOwner starts a Spot instance that its owner has stopped.
func (s *Server) startSpotForOwner(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	r, err := action.Get(ctx, tx, ec2.SpotRequests, i.Spot.RequestID)
	if err != nil {
		return err
	}
	if r.Abandoned() || r.Interrupted() {
		return cloud.Faultf("IncorrectSpotRequestState", "You can't start the Spot Instance '%s' because the associated "+
			"Spot Instance request is not in an appropriate state to support start: %s, %s.", i.ID, r.State, r.Status)
	}
	return s.StartSpot(ctx, tx, i, &r, "")
}

// authorizeStart is for starts in the background, which have passed no declaration.
func (s *Server) authorizeStart(ctx context.Context, rx store.Rx, i *cloud.Instance) error {
	c := permission.NewChecker(ctx, s.Env, rx, "StartInstances")
	c.Existing("instance", i.ID)
	return c.Err()
}

// StartSpot starts a stopped Spot instance, if the price is within the maximum of its request.
func (s *Server) StartSpot(
	ctx context.Context, tx store.Tx, i *cloud.Instance, r *cloud.SpotRequest, why string,
) error {
	if err := s.authorizeStart(ctx, tx.Rx, i); err != nil {
		return err
	}
	t, ok := s.Cfg.Types.Get(i.Type)
	if !ok { // the operator has removed the type
		t = cloud.Type{Name: i.Type, CPUs: i.CPUs, MemoryMiB: i.MemoryMiB, Devices: i.Devices}
	}
	price, decided, err := s.quote(ctx, tx, t, i.Zone)
	if err != nil {
		return err
	}
	if r.MaxPrice > 0 && price > r.MaxPrice {
		return priceTooLow(r.MaxPrice, price)
	}
	return s.start(ctx, tx, i, why, decided.Decision())
}
