package storage

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
)

// Why a snapshot is only crash-consistent.
const (
	errDetached    hyper.Refusal = "the volume is not attached to exactly one instance"
	errInterrupted hyper.Refusal = "the attempt was interrupted"
	errUnreachable hyper.Refusal = "the instance's host did not respond"
)

// withFrozenGuest calls take, which gives snapshots their instant. If they ask for it, their guest's file systems
// are frozen meanwhile. A guest that cannot be frozen never prevents a snapshot.
//
// Only the first attempt freezes. One that seems to fail may have fixed the instant, so a later freeze would prove
// nothing about the snapshot, and a failing volume server would stall the guest again and again.
func (k *Keeper) withFrozenGuest(ctx context.Context, all []cloud.Snapshot, take func() error) error {
	var wanted bool
	var guest cloud.Instance
	err := k.db.Read(ctx, func(rx store.Rx) (err error) {
		if wanted, err = dlm.AwaitsFreeze(ctx, rx, all[0]); wanted {
			guest, err = guestOf(ctx, rx, all)
		}
		return err
	})
	if err != nil {
		return err
	}
	if !wanted {
		return take()
	}
	why := errInterrupted
	if guest.ID == "" {
		why = errDetached
	} else if guest.State != cloud.Running {
		why = hyper.ErrNotRunning
	}
	if err := k.recordFreeze(ctx, all, why); err != nil {
		return err
	}
	if why != errInterrupted {
		return take()
	}
	req := plan.Freeze{Instance: guest.ID, Token: rand.Text()}
	why = k.askNode(ctx, guest.Node, req)
	err = take()
	if req.Thaw = true; why == "" { // otherwise the node thaws by itself
		why = k.askNode(ctx, guest.Node, req)
	}
	if err != nil {
		return err
	}
	return k.recordFreeze(ctx, all, why)
}

// guestOf returns the only instance that has the snapshots' volumes, or the zero value.
func guestOf(ctx context.Context, rx store.Rx, all []cloud.Snapshot) (i cloud.Instance, err error) {
	var ids []string
	for _, s := range all {
		v, _, err := ec2.Volumes.Find(ctx, rx, s.VolumeID)
		if err != nil || len(v.Attachments()) != 1 {
			return i, err
		}
		ids = append(ids, v.InstanceID)
	}
	if ids = slices.Compact(ids); len(ids) == 1 {
		i, _, err = ec2.Instances.Find(ctx, rx, ids[0])
	}
	return i, err
}

func (k *Keeper) askNode(ctx context.Context, node string, req plan.Freeze) hyper.Refusal {
	ctx, cancel := k.db.Clock().WithTimeout(ctx, plan.FreezeTime+askTime)
	defer cancel()
	result, err := k.opt.Freeze(ctx, node, req)
	if err != nil {
		slog.Warn("cannot freeze a guest's file systems for a snapshot", "instance", req.Instance, "node", node, "err", err)
		return errUnreachable
	}
	return result.Refusal
}

func (k *Keeper) recordFreeze(ctx context.Context, all []cloud.Snapshot, why hyper.Refusal) error {
	return k.db.Write(ctx, func(tx store.Tx) error {
		for _, s := range all {
			if err := dlm.RecordFreeze(ctx, tx, s.ID, string(why)); err != nil {
				return err
			}
		}
		return nil
	})
}
