package volume

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"eucad/hyper"
	"eucad/roles/peer"
	"eucad/store/block"
)

// Make makes a volume, or has it grow. A pool cannot tell a new volume from one that it has lost,
// so the cloud's records decide: block.ErrMissing if the volume has existed before.
func (h Here) Make(ctx context.Context, d hyper.Disk) error {
	want := block.Spec{ID: d.ID, Size: d.SizeBytes, Snapshot: d.Base, Encrypted: d.Encrypted, PlainBase: d.PlainBase}
	have, err := h.State(want.ID)
	var pool string
	switch {
	case err != nil:
	case have.Size == 0:
		if pool, err = h.prepare(ctx, want); errors.Is(err, block.ErrMissing) {
			if now, stateErr := h.State(want.ID); stateErr == nil && now.Size > 0 { // another caller has just made it
				return h.Make(ctx, d)
			}
		}
	case have.Size < want.Size && slices.Contains([]peer.Role{peer.Node, peer.Cluster}, peer.Caller(ctx).Role):
		err = h.Cloud.Confirm(ctx, Claim{Spec: want})
	}
	if err == nil {
		err = h.MakeIn(ctx, want, pool)
	}
	if err != nil || have.Size > 0 && !have.Unrecorded {
		return err
	}
	// No guest starts before this has succeeded, so a volume with data is always on record.
	if err := h.Cloud.Created(ctx, want.ID); err != nil {
		return err
	}
	h.Recorded(want.ID)
	return nil
}

// prepare gets the pool and the permission to create a volume, and shuts out guests that knew it with other content.
func (h Here) prepare(ctx context.Context, want block.Spec) (pool string, err error) {
	if h.HasSeveralPools() {
		pool, err = h.Cloud.ChoosePool(ctx, want.ID)
	}
	if err == nil && pool == "" {
		pool, err = h.PoolID()
	}
	if err != nil {
		return "", err
	}
	stale, err := h.Cloud.MayCreate(ctx, Creation{want, pool})
	for _, c := range stale {
		if err == nil {
			err = h.Invalidate(c.Lease, c.Holder, c.Epoch)
		}
	}
	return pool, err
}

// A Creation is a volume that a server is about to create.
type Creation struct {
	block.Spec
	Pool string `json:",omitempty"` // see block.Server.PoolID
}

// MayCreate asks whether a volume may be created.
func (c Snapshots) MayCreate(ctx context.Context, want Creation) (stale []Claim, err error) {
	err = c.Call(ctx, http.MethodPost, SnapshotPath+"may-create", want, &stale)
	return stale, decoded(err)
}

// Created reports that a volume exists.
func (c Snapshots) Created(ctx context.Context, volume string) error {
	return c.Call(ctx, http.MethodPost, SnapshotPath+"created", volume, nil)
}
