package disks

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"eucad/roles/frontend/storage"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// MayCreate allows a volume server to create a volume that has never existed; see volume.Cloud.
func (c serverContents) MayCreate(ctx context.Context, want volume.Creation) (stale []volume.Claim, err error) {
	v, err := c.volumeOfCaller(ctx, want.ID)
	if err != nil {
		return nil, err
	}
	if !v.MayCreate() {
		return nil, fmt.Errorf("%s: %w: the pool of zone %s does not have it", v.ID, block.ErrMissing, v.Zone)
	}
	if err := c.pools.VerifyPool(ctx, c.clusterOf(v.Zone), want.Pool); err != nil {
		return nil, err
	}
	if err := c.Confirm(ctx, volume.Claim{Spec: want.Spec}); err != nil || !v.Replaced {
		return nil, err
	}
	for _, a := range v.Attachments() {
		v.TurnTo(a.InstanceID)
		stale = append(stale, volume.Claim{Lease: v.Lease(), Holder: a.Holder, Epoch: a.Epoch})
	}
	return stale, nil
}

// ChoosePool returns the pool of a new volume's type, and records it; see volume.Cloud.
func (c serverContents) ChoosePool(ctx context.Context, id string) (pool string, _ error) {
	if v, err := c.volumeOfCaller(ctx, id); err != nil || !v.MayCreate() { // MayCreate says why
		return "", err
	}
	err := c.db.Write(ctx, func(tx store.Tx) error {
		v, ok, err1 := ec2.Volumes.Find(ctx, tx, id)
		set, err2 := ec2.PoolsOf(ctx, tx.Rx, v.Zone)
		if err := cmp.Or(err1, err2); err != nil || !ok {
			return err
		}
		pool = set.Home(&v)
		if p, _ := set.Find(pool); p.Absent {
			return peer.Errorf(http.StatusConflict, peer.WrongHost, "%s", identity.AbsentPool(set.Zone, p.Location))
		}
		if v.PoolID == pool {
			return nil
		}
		v.PoolID = pool
		return ec2.Volumes.Put(ctx, tx, v)
	})
	return pool, err
}

// Created records that a volume exists; see volume.Cloud.
func (c serverContents) Created(ctx context.Context, id string) error {
	if v, err := c.volumeOfCaller(ctx, id); err != nil || !v.Unprovisioned {
		return err
	}
	return c.db.Write(ctx, func(tx store.Tx) error {
		v, ok, err := ec2.Volumes.Find(ctx, tx, id)
		if err != nil || !ok {
			return err
		}
		v.Unprovisioned, v.Replaced = false, false
		return ec2.Volumes.Put(ctx, tx, v)
	})
}

// volumeOfCaller returns a volume, unless the caller is a host of another zone.
func (c *Contents) volumeOfCaller(ctx context.Context, id string) (v cloud.Volume, err error) {
	var ok bool
	err = c.db.Read(ctx, func(rx store.Rx) (err error) {
		v, ok, err = ec2.Volumes.Find(ctx, rx, id)
		return err
	})
	if who := peer.Caller(ctx); err == nil && (!ok || who.Role != "" && who.Zone != c.clusterOf(v.Zone)) {
		err = peer.Errorf(http.StatusConflict, peer.WrongHost, "%.80s does not match the cloud's records", id)
	}
	return v, err
}

// Assign returns the epoch with which a server may take a volume; see volume.Assigner.
func (c *Contents) Assign(ctx context.Context, a volume.Assignment) (uint64, error) {
	return storage.Assign(ctx, c.db, peer.Caller(ctx).Zone, a)
}
