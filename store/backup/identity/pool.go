package identity

import (
	"context"

	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Pool returns the volume pool that a zone's server has listed.
func Pool(zone string, l block.Listing) Storage {
	return Storage{key: "volumes/" + zone, id: l.ID, what: "the volume pool of zone " + zone, accept: "volumes " + zone,
		fix: "mount it on the zone's head, or correct --volumes",
		census: func(ctx context.Context, rx store.Rx) (c census, err error) {
			sound := map[string]bool{}
			for _, v := range l.Volumes {
				if v.Damaged == "" {
					sound[v.ID] = true
				}
			}
			rows, err := ec2.VolumesServedIn(ctx, rx, zone)
			for _, v := range rows {
				if v.MayCreate() || v.State == cloud.VolumeDeleting {
					delete(sound, v.ID)
				} else {
					c.expected, c.present = true, c.present || sound[v.ID]
				}
			}
			c.occupied = len(sound)+len(l.Others) > 0
			return c, err
		}}
}

// VerifyPoolID returns a *Mismatch unless a zone is bound to the pool with this ID.
func VerifyPoolID(ctx context.Context, db *store.DB, zone, id string) error {
	s := Pool(zone, block.Listing{})
	return db.Read(ctx, func(rx store.Rx) error {
		if recorded, err := s.recorded(ctx, rx); err != nil || recorded == id {
			return err
		}
		return s.mismatch("is not the one that this host has")
	})
}
