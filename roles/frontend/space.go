package frontend

import (
	"context"

	"eucad/roles/peer/volume"
	"eucad/store/block"
)

func (f *FrontEnd) stateSpace() (used, total int64, err error) { return block.DirSpace(f.cfg.Dir) }

func (f *FrontEnd) volumeSpace(ctx context.Context, zone string) (used, total int64, err error) {
	s, err := f.volumes(ctx, zone)
	if err != nil {
		return 0, 0, err
	}
	return volume.Space(ctx, s)
}
