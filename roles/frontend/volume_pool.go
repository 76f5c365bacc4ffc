package frontend

import (
	"context"
	"fmt"

	"eucad/roles/plan"
	"eucad/store/cloud"
)

// keepPool carries a zone's volume pool over to its next row, so that the pool does not follow the gateway. The first
// head of a zone is its volume server.
func keepPool(next *cloud.Cluster, was cloud.Cluster) {
	if was.Volumes == nil && was.Head == "" {
		was.Head = next.Head
	}
	next.Volumes = new(was.Pool())
}

// fenceVolumes gives leases to their new holders, each at the server of its volume. In a shared pool that server first
// fences the previous one.
func (f *FrontEnd) fenceVolumes(ctx context.Context, zone string, leases []plan.VolumeLease) error {
	if len(leases) == 0 {
		return nil
	}
	s, err := f.volumes(ctx, zone)
	if err != nil {
		return err
	}
	for _, l := range leases {
		if err := s.Fence(ctx, l.Volume, l.Holder, l.Epoch); err != nil {
			return fmt.Errorf("volume %s: %w", l.Volume, err)
		}
	}
	return nil
}
