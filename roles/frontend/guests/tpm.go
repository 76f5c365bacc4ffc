package guests

import (
	"context"
	"errors"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/ec2"
)

// SyncTPM stores and returns the TPM state of an instance that is on a node or is migrating to it. Problems of the
// one instance are in the reply, because the node holds back its reports while the call fails.
func (g *Guests) SyncTPM(ctx context.Context, node string, in plan.TPMUpdate) (out plan.TPMReply, err error) {
	if len(in.State.Data) > hyper.MaxTPMState {
		return plan.TPMReply{Refused: "the state is too large"}, nil
	}
	err = g.db.Write(ctx, func(tx store.Tx) (err error) {
		out, err = syncTPM(ctx, tx, node, in)
		return err
	})
	return out, err
}

func syncTPM(ctx context.Context, tx store.Tx, node string, in plan.TPMUpdate) (out plan.TPMReply, err error) {
	i, ok, err := ec2.Instances.Find(ctx, tx, in.ID)
	if store.Damaged(err) {
		return plan.TPMReply{Refused: err.Error()}, nil
	}
	if err != nil {
		return out, err
	}
	if !ok || !i.HasTPMState() || i.Node != node && i.Next() != node {
		return plan.TPMReply{Refused: "the instance is not on this node"}, nil
	}
	stored, err := ec2.ReadTPM(ctx, tx.Rx, i.ID)
	if errors.Is(err, ec2.ErrTPMLost) {
		out.Lost = err.Error()
	} else if err != nil {
		return out, err
	}
	newest := hyper.TPMState{TPMVersion: hyper.TPMVersion(stored.Version), Data: stored.Data}
	switch unused := out.Lost == "" && len(newest.Data) == 0; {
	case in.State.Before(newest.TPMVersion), len(in.State.Data) == 0 && !unused:
		if !in.Fetch {
			return plan.TPMReply{Refused: "the node's copy is outdated"}, nil
		}
	case newest.Before(in.State.TPMVersion), out.Lost != "": // a current copy repairs a damaged row
		newest, out.Lost = in.State, ""
		err := ec2.PutTPM(ctx, tx, i.ID, ec2.TPM{Version: ec2.TPMVersion(newest.TPMVersion), Data: newest.Data})
		if err != nil {
			return out, err
		}
	}
	if in.Fetch && out.Lost == "" {
		out.TPMStart = hyper.TPMStart{Key: ec2.TPMKey(tx.Rx, i.ID), State: newest}
	}
	return out, nil
}
