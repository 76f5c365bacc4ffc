package instance

import (
	"context"
	"slices"

	"eucad/api/authz"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// A Launch is a checked RunInstances request, for callers other than that action. All methods act for the account of
// their context; background work sets it with action.Env.ActFor.
type Launch struct {
	s *Server
	l *launch
}

// Check applies the launch template of a request and validates the result. It does not look up the image, subnet or
// other resources.
func (s *Server) Check(ctx context.Context, rx store.Rx, in *wire.RunInstancesInput) (*Launch, error) {
	l, err := s.resolveLaunch(ctx, rx, in)
	if err != nil {
		return nil, err
	}
	return &Launch{s, l}, nil
}

// Authorize checks now what Run could not check without a caller: the permissions of the launch, for RunInstances
// and the named action, and the KMS keys of its volumes. If policies restrict the caller, all resources must exist.
func (c *Launch) Authorize(ctx context.Context, tx store.Tx, name string) error {
	disks, err := c.s.prepare(ctx, tx, c.l, name)
	if cloud.FaultCode(err) != "" && !authz.Restricted(ctx) && !c.l.namesKey() {
		return nil // the launch will report it
	}
	if err != nil {
		return err
	}
	i := cloud.Instance{AccountID: action.Account(ctx)}
	for n := range disks {
		if disks[n].Virtual != "" {
			continue
		}
		if _, err := c.s.newVolume(ctx, tx, c.l, &i, &disks[n]); err != nil {
			return err
		}
	}
	return nil
}

// namesKey reports whether the request names a KMS key, whose policy can deny even a root key.
func (l *launch) namesKey() bool {
	return slices.ContainsFunc(l.disks, func(m wire.BlockDeviceMapping) bool { return query.Val(m.Ebs).KmsKeyId != nil })
}

// ProfileARN returns the ARN of the launch's instance profile, or "" if it has none.
func (c *Launch) ProfileARN(ctx context.Context, rx store.Rx) (string, error) {
	if c.l.profileRef == "" {
		return "", nil
	}
	p, err := c.s.findProfile(ctx, rx, c.l.profileRef)
	return p.ARN, err
}

// Tag adds tags to the instances. Their keys may start with "aws:".
func (c *Launch) Tag(tags ...cloud.Tag) {
	c.l.tags["instance"] = slices.Concat(c.l.tags["instance"], tags)
}

// SetTargetState sets the instances' cloud.Instance.TargetState.
func (c *Launch) SetTargetState(state string) { c.l.base.TargetState = state }

// SetInFleet sets cloud.SpotRequest.InFleet of a Spot launch.
func (c *Launch) SetInFleet() {
	if c.l.spot != nil {
		c.l.spot.request.InFleet = true
	}
}

// LookUp returns a Fault if the image or another resource of the launch does not exist.
func (c *Launch) LookUp(ctx context.Context, tx store.Tx) error {
	_, err := c.s.lookUp(ctx, tx, c.l)
	return err
}

// Run launches from MinCount to MaxCount instances. Call it once. It may have written rows when it fails, so the caller
// must fail the transaction or use store.Tx.Try.
func (c *Launch) Run(ctx context.Context, tx store.Tx) ([]cloud.Instance, error) {
	items, err := c.s.launch(ctx, tx, c.l)
	all := make([]cloud.Instance, len(items))
	for n, it := range items {
		all[n] = it.Instance
	}
	return all, err
}

// Start starts a stopped on-demand instance in the background. The caller stores i, or rolls back after an error.
func (s *Server) Start(ctx context.Context, tx store.Tx, i *cloud.Instance, why string) error {
	if err := s.authorizeStart(ctx, tx.Rx, i); err != nil {
		return err
	}
	return s.start(ctx, tx, i, why, nil)
}
