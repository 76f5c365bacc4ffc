package disks

import "context"

// RecordNeverStored is content.Checker.RecordNeverStored for this cloud, which must be a simulated one.
func (d *Disks) RecordNeverStored(ctx context.Context) error {
	return d.NewChecker().RecordNeverStored(ctx, d.DB)
}
