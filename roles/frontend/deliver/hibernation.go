package deliver

import (
	"context"
	"log/slog"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/ec2"
)

// addMemoryKey gives a machine the key of its memory image, if it has one. Without the key its node reports a failure.
func (s *Sender) addMemoryKey(ctx context.Context, rx store.Rx, m *plan.Machine) error {
	if m.Memory == nil {
		return nil
	}
	v, _, err := s.rows.volumes.find(ctx, rx, m.Memory.Disk.ID)
	if err != nil {
		return err
	}
	if m.Memory.Key, err = ec2.UnwrapDiskKey(ctx, rx, v.DiskKey()); err == nil || store.Unusable(err) || ctx.Err() != nil {
		return err
	}
	slog.Warn("cannot decrypt the key of a memory image", "instance", m.ID, "err", err)
	return nil
}
