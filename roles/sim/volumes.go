package sim

import (
	"context"
	"errors"

	"eucad/roles/frontend/hosts"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/module/ec2"
)

// blankHead returns the head of a zone as the front end sees it, or nil.
func (c *Cloud) blankHead(zone string) hosts.Head {
	h := c.headOf(zone)
	if h == nil {
		return nil
	}
	return blankHead{h, c, zone}
}

// A blankHead is a head whose volume server stores its snapshots.
type blankHead struct {
	hosts.Head
	c    *Cloud
	zone string
}

// Volumes returns the volume server, while the head is up.
func (h blankHead) Volumes() volume.Server {
	s := h.Head.Volumes()
	if s == nil {
		return nil
	}
	return blankVolumes{s, h.c, h.zone}
}

// blankVolumes stores each snapshot as a disk of zeros, because simulated volumes hold no
// data. The front end then copies, checks and deletes it like any other snapshot.
type blankVolumes struct {
	volume.Server
	c    *Cloud
	zone string
}

// volumeCapacity is the simulated size of each zone's volume storage, in bytes. It is not enforced.
const volumeCapacity = 10 << 40

// A poolUse is the size of a zone's volumes at a revision of their table.
type poolUse struct {
	db    *store.DB
	rev   uint64
	bytes int64
}

// Space counts the zone's volumes at their full size. It reads the store, because one simulated
// server stands in for those of all zones.
func (v blankVolumes) Space(ctx context.Context) (used, total int64, err error) {
	if _, err := v.Stalled(ctx); err != nil { // the server is down
		return 0, 0, err
	}
	f := v.c.FrontEnd()
	if f == nil {
		return 0, 0, errors.New("the front end is down")
	}
	// A real server's answer does not cost more with more volumes.
	now := poolUse{db: f.DB(), rev: f.DB().RevOf(ec2.Volumes.Kind)}
	if last, ok := v.c.poolUse.Load(v.zone); ok && last.(poolUse).db == now.db && last.(poolUse).rev == now.rev {
		return last.(poolUse).bytes, volumeCapacity, nil
	}
	err = f.DB().Read(ctx, func(rx store.Rx) error {
		all, err := ec2.VolumesServedIn(ctx, rx, v.zone)
		for _, one := range all {
			now.bytes += one.SizeGiB << 30
		}
		return err
	})
	if err == nil {
		v.c.poolUse.Store(v.zone, now)
	}
	return now.bytes, volumeCapacity, err
}

// Progress stores the snapshot before it reports it complete.
func (v blankVolumes) Progress(ctx context.Context, id, snapshot string) (done, total int64, err error) {
	if done, total, err = v.Server.Progress(ctx, id, snapshot); err != nil || done < total {
		return done, total, err
	}
	f := v.c.FrontEnd()
	if f == nil {
		return 0, 0, errors.New("the front end is down")
	}
	var sizeGiB int64
	var exists bool
	err = f.DB().Read(ctx, func(rx store.Rx) error {
		s, ok, err := ec2.Snapshots.Find(ctx, rx, snapshot)
		sizeGiB, exists = s.SizeGiB, ok
		return err
	})
	if err != nil || !exists {
		return done, total, err
	}
	if _, err := f.Disks.Snapshots().Begin(ctx, snapshot, "", sizeGiB<<30); err != nil {
		return 0, 0, err
	}
	return done, total, f.Disks.Snapshots().End(ctx, snapshot)
}
