package fleet

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// unhealthy reports whether ReplaceUnhealthyInstances applies to an instance.
func (f *fleet) unhealthy(i *cloud.Instance, now time.Time) bool {
	return query.Val(f.config.ReplaceUnhealthyInstances) && !i.TerminationProtected && (i.Impaired || i.Unresponsive()) &&
		i.State == cloud.Running && now.Sub(i.StatusSince) >= unhealthyFor
}

// terminate terminates an instance or, if that is in doubt, makes the fleet try again later.
func (f *fleet) terminate(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	if f.unhealthy(i, tx.Now()) {
		if alone, err := failedAlone(ctx, tx.Rx, i); err != nil {
			return err
		} else if alone {
			ctx = deletion.Exempt(ctx)
		}
	}
	err := ec2.EndInstance(ctx, tx, i, new(cloud.UserInitiated))
	if !errors.Is(err, deletion.ErrInDoubt) {
		return err
	}
	f.postponed = true
	fault, _ := errors.AsType[*cloud.Fault](err)
	// One event stands for all instances, which could otherwise crowd out the history.
	if !slices.ContainsFunc(f.History, func(e cloud.FleetEvent) bool {
		return e.SubType == fault.Code && tx.Now().Sub(e.At) < 24*time.Hour
	}) {
		f.Record(cloud.FleetEvent{At: tx.Now(), Type: serviceError, SubType: fault.Code, InstanceID: i.ID, Text: fault.Msg})
	}
	return nil
}

// failedAlone reports whether an instance's host has failed in a working zone, and not during maintenance.
func failedAlone(ctx context.Context, rx store.Rx, i *cloud.Instance) (bool, error) {
	c, err := deletion.ClockOf(ctx, rx, deletion.Scope{Zone: i.Zone})
	node, _, nodeErr := ec2.Nodes.Find(ctx, rx, i.Node)
	waited, stopped := c.Waited(i.StatusSince)
	return waited >= unhealthyFor && stopped == "" && !node.Cordoned, cmp.Or(err, nodeErr)
}

// replan ends the waits that fleets began while the clock was ahead.
func replan(ctx context.Context, tx store.Tx) error {
	all, err := ec2.Fleets.All(ctx, tx)
	limit := tx.Now().Add(keepDeleted)
	for _, f := range all {
		if err == nil && (f.Due.After(limit) || f.Resume.After(limit)) {
			f.Due, f.Resume = tx.Now(), time.Time{}
			err = ec2.Fleets.Put(ctx, tx, f)
		}
	}
	return err
}
