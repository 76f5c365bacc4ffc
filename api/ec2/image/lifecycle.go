package image

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Create authorizes and performs CreateImage in another service's transaction, and adds that service's system tags.
func Create(
	ctx context.Context, e *action.Env, tx store.Tx, in *wire.CreateImageInput, system action.TagSpecifications,
) (id string, err error) {
	c := permission.NewChecker(ctx, e, tx.Rx, "CreateImage")
	if checkCreateImage(ctx, c, in); c.Err() != nil {
		return "", c.Err()
	}
	out, err := (&Server{e}).createImage(ctx, tx, in)
	if err != nil {
		return "", err
	}
	m, err := action.Own(ctx, tx, ec2.Images, *out.ImageId)
	if err == nil && m.Restart { // it gets its snapshots once the instance has shut down
		m.SnapTags = append(m.SnapTags, system["snapshot"]...)
		err = ec2.Images.Put(ctx, tx, m)
	}
	if err != nil {
		return "", err
	}
	for _, snapshot := range Snapshots(&m) {
		if err := system.Put(ctx, tx, "snapshot", snapshot); err != nil {
			return "", err
		}
	}
	return m.ID, system.Put(ctx, tx, "image", m.ID)
}

// Deregister authorizes and performs DeregisterImage in another service's transaction.
func Deregister(ctx context.Context, e *action.Env, tx store.Tx, id string) error {
	c := permission.NewChecker(ctx, e, tx.Rx, "DeregisterImage")
	if c.Existing("image", id); c.Err() != nil {
		return c.Err()
	}
	_, err := (&Server{e}).deregisterImage(ctx, tx, &wire.DeregisterImageInput{ImageId: &id})
	return err
}

// Snapshots returns the IDs of the snapshots that an image has so far.
func Snapshots(m *cloud.Image) (ids []string) {
	for _, mapping := range m.Mappings {
		ids = append(ids, mapping.SnapshotID)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}
