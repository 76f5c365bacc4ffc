package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// A Repair fixes what version 0.7.0 left behind: copies of snapshots that are completed but empty,
// and the blocks of deleted snapshots, which it never freed. The second is what makes the first
// repairable, so nothing is collected until the repair has ended.
//
// Only the last step changes rows, in one transaction. A repair that was interrupted starts again
// and finds the copies that it has already filled.
type Repair struct {
	DB       *store.DB
	Contents Contents
	Disks    object.Disks
	Trail    *audit.Trail
}

const whyEmpty = "it was copied without its data by an earlier version of this cloud, and its source cannot be " +
	"found; delete it and copy or import it again"

// Run repairs the store if that is due.
func (r Repair) Run(ctx context.Context) error {
	var due bool
	err := r.DB.Read(ctx, func(rx store.Rx) (err error) {
		due, err = ec2.CopyRepairDue(ctx, rx)
		return err
	})
	if err != nil || !due {
		return err
	}
	l, err := r.readLineage(ctx)
	if err != nil {
		return err
	}
	var failed []emptyCopy
	for _, c := range l.emptyCopies() {
		switch err := r.fill(ctx, l, c); {
		case errors.Is(err, ErrNoContent):
			slog.Error("empty snapshot copy cannot be repaired", "snapshot", c.id, "err", err)
			failed = append(failed, c)
		case err != nil:
			return fmt.Errorf("repair snapshot %s: %w", c.id, err)
		}
	}
	if l.disks, err = r.Disks.List(ctx); err != nil { // now with the deleted copies that were filled
		return err
	}
	return r.DB.Write(ctx, func(tx store.Tx) error { return finishRepair(ctx, tx, l, failed) })
}

// fill copies the content that c should have had.
func (r Repair) fill(ctx context.Context, l *lineage, c emptyCopy) error {
	source, encrypt, ok := l.origin(c)
	if !ok {
		return fmt.Errorf("%w: neither the store nor the audit trail identifies it", ErrNoContent)
	}
	var key []byte
	if encrypt {
		err := r.DB.Read(ctx, func(rx store.Rx) (err error) {
			key, err = ec2.UnwrapDiskKey(ctx, rx, c.key)
			return err
		})
		if err != nil {
			return err
		}
	}
	if err := r.Contents.Copy(ctx, source, c.id, key, func(_, _ int64) {}); err != nil {
		return err
	}
	slog.Info("empty snapshot copy repaired", "snapshot", c.id, "source", source)
	return nil
}

// finishRepair marks the copies that stay empty, and queues leaked blocks for collection. Blocks
// that may be the source of a failed copy are kept, for an operator to adopt or remove.
func finishRepair(ctx context.Context, tx store.Tx, l *lineage, failed []emptyCopy) error {
	for _, c := range failed {
		if err := ec2.FailSnapshot(ctx, tx, c.id, whyEmpty); err != nil {
			return err
		}
	}
	untraced := slices.DeleteFunc(slices.Clone(failed), func(c emptyCopy) bool {
		_, _, traced := l.origin(c)
		return traced
	})
	for _, id := range slices.Sorted(maps.Keys(l.disks)) {
		_, exists, err := ec2.Snapshots.Find(ctx, tx, id)
		switch {
		case err != nil:
		case exists:
		case slices.ContainsFunc(untraced, func(c emptyCopy) bool { return l.fits(id, c.id) }):
			err = ec2.ForgetSnapshot(ctx, tx, id)
		case l.wasDeleted(id):
			err = ec2.DiscardSnapshot(ctx, tx, id)
		}
		if err != nil {
			return err
		}
	}
	return ec2.EndCopyRepair(ctx, tx)
}
