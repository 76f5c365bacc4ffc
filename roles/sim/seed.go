package sim

import (
	"context"
	"errors"
	"strings"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// AddAccount makes an account with a default VPC in all zones and without limits,
// and returns its id.
func (c *Cloud) AddAccount(ctx context.Context, name string) (id string, err error) {
	err = c.Write(ctx, func(ctx context.Context, tx store.Tx) error {
		a, _, _, err := admin.AddAccount(ctx, tx, name, c.opt.Zones)
		id, a.Limits.Unlimited = a.ID, true
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	})
	if err == nil {
		_, err = c.Key(ctx, id) // cached, so that requests can be signed while the front end is down
	}
	return id, err
}

// AddImage makes an image of an account, which all may launch, and the snapshot
// that it is of.
func (c *Cloud) AddImage(ctx context.Context, account, name string, sizeGiB int64) (
	m cloud.Image, s cloud.Snapshot, err error,
) {
	content, err := c.StoreImage(strings.NewReader("simulated image " + name + "\n"))
	if err != nil {
		return m, s, err
	}
	err = c.Write(ctx, func(ctx context.Context, tx store.Tx) error {
		const root = "/dev/sda1"
		s = cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: account, State: "completed", Hash: content.Hash,
			SizeGiB: sizeGiB, SizeBytes: sizeGiB << 30, Description: "disk", Created: tx.Now()}
		m = cloud.Image{AccountID: account, Name: name, Type: "machine", Arch: "x86_64", State: "available",
			RootDevice: root, Hash: s.Hash, SizeBytes: s.SizeBytes, Public: true, EnaSupport: true,
			Mappings: []cloud.ImageMapping{{Device: root, SnapshotID: s.ID, SizeGiB: sizeGiB, DeleteOnTermination: true,
				VolumeType: "gp3"}}}
		return errors.Join(ec2.Snapshots.Put(ctx, tx, s), ec2.AddImage(ctx, tx, &m))
	})
	return m, s, err
}
