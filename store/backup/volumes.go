package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/module/ec2"
)

// Volumes is what a full backup needs of a running front end to include volumes.
type Volumes interface {
	// Snapshot snapshots all volumes and waits. Their owners cannot delete the snapshots until Release.
	Snapshot(ctx context.Context, progress func(done, total int64)) (Snapshots, error)
	Release(ctx context.Context)
}

// Snapshots is the outcome of snapshotting all volumes. Each element begins with the ID of a volume.
type Snapshots struct {
	Completed []string
	Failures  []string
	Notes     []string // these do not make the backup incomplete
}

// snapshotVolumes returns a function that releases the snapshots, unless it fails.
func snapshotVolumes(ctx context.Context, o Options) (s Snapshots, release func(), err error) {
	if !o.SnapshotVolumes {
		return s, func() {}, nil
	}
	s, err = o.Volumes.Snapshot(ctx, func(done, total int64) {
		if o.Progress != nil {
			o.Progress("snapshotting volumes", done, total)
		}
	})
	if err != nil {
		return s, nil, fmt.Errorf("--snapshot-volumes: %w", err)
	}
	return s, func() { o.Volumes.Release(ctx) }, nil
}

// confirm adds the volumes that have no snapshot in the checked copy of the store in tmp. A restore has only that
// copy, and the hold on snapshots can end early, as it does at a takeover.
func (s *Snapshots) confirm(ctx context.Context, tmp string) error {
	return store.Inspect(ctx, filepath.Join(tmp, checkDir, StoreFile), func(rx store.Rx) error {
		ids, err := ec2.VolumesWithoutBackupSnapshot(ctx, rx)
		for _, id := range ids {
			names := func(line string) bool { return strings.HasPrefix(line, id) }
			switch {
			case slices.Contains(s.Completed, id):
				s.Failures = append(s.Failures, id+": its snapshot was deleted")
			case !slices.ContainsFunc(s.Failures, names) && !slices.ContainsFunc(s.Notes, names):
				s.Notes = append(s.Notes, id+" is not in the backup: it was created after the backup began")
			}
		}
		return err
	})
}
