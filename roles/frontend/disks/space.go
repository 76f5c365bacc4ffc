package disks

import (
	"errors"
	"path/filepath"

	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/share"
	"eucad/store/block"
)

// StateSpace measures the disk of the state directory.
func (d *Disks) StateSpace() (used, total int64, err error) { return block.DirSpace(d.Config.Dir) }

func (d *Disks) binStorage() recycle.Storage {
	snapshots := func() (used, total int64, err error) {
		// An external backend does not report its size, and a running backup keeps deleted blocks.
		if d.Config.Objects != "" || d.S3.Store.Held() {
			return 0, 0, errors.ErrUnsupported
		}
		return d.StateSpace()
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
