package frontend

import (
	"context"
	"errors"
	"path/filepath"

	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/share"
	"eucad/roles/peer/volume"
	"eucad/store/block"
	"eucad/store/object"
)

func (f *FrontEnd) stateSpace() (used, total int64, err error) { return block.DirSpace(f.cfg.Dir) }

func (f *FrontEnd) volumeSpace(ctx context.Context, zone string) (used, total int64, err error) {
	return f.poolSpace(ctx, zone, "")
}

func (f *FrontEnd) poolSpace(ctx context.Context, zone, pool string) (used, total int64, err error) {
	s, err := f.volumes(ctx, zone)
	if err != nil {
		return 0, 0, err
	}
	return volume.PoolSpace(ctx, s, pool)
}

func (f *FrontEnd) binStorage() recycle.Storage {
	return recycle.Storage{Zones: f.clusters, Volumes: f.poolSpace, Snapshots: func() (used, total int64, err error) {
		// An external backend does not report its size, and a running backup keeps deleted blocks.
		if f.cfg.Objects != "" || f.objects.Store.Held() {
			return 0, 0, errors.ErrUnsupported
		}
		return f.stateSpace()
	}}
}

func (f *FrontEnd) newShares(objects *object.Store) *share.Guard {
	o := share.Options{Zones: f.clusters, Server: f.volumes, InstanceStore: f.instanceStore, Objects: objects,
		ImagePath: f.opt.ImagePath}
	if f.cfg.Objects == "" {
		o.Dir = filepath.Join(f.cfg.Dir, "objects")
	}
	return share.New(f.db, o)
}
