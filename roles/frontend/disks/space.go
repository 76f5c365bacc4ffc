package disks

import (
	"errors"
	"path/filepath"

	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/share"
	"eucad/store/block"
)

// Shares returns what knows each account's part of the disks.
func (d *Disks) Shares() *share.Guard { return d.Contents.shares }

func (d *Disks) binStorage() recycle.Storage {
	snapshots := func() (used, total int64, err error) {
		// An external backend does not report its size, and a running backup keeps deleted blocks.
		if d.Config.Objects != "" || d.S3.Store.Held() {
			return 0, 0, errors.ErrUnsupported
		}
		return block.DirSpace(d.Config.Dir)
	}
	return recycle.Storage{Zones: d.Zones.Clusters, Volumes: d.Pools.Space, Snapshots: snapshots,
		Usage: d.Contents.shares.BinUsage}
}

func (d *Disks) newShares() *share.Guard {
	o := share.Options{Zones: d.Zones.Clusters, Server: d.Pools.Server, InstanceStore: d.Guests.InstanceStore,
		Objects: d.S3.Store, ImagePath: d.ImagePath}
	if d.Config.Objects == "" {
		o.Dir = filepath.Join(d.Config.Dir, "objects")
	}
	return share.New(d.DB, o)
}
