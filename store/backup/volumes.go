package backup

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"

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

	err error // why there is no outcome at all
}

// snapshotVolumes returns a function that releases the snapshots. If none can be made, as while eucad is stopped, the
// rest is still worth a backup.
func snapshotVolumes(ctx context.Context, o Options) (_ Snapshots, release func()) {
	if o.Volumes == nil {
		return Snapshots{}, func() {}
	}
	s, err := o.Volumes.Snapshot(ctx, func(done, total int64) {
		if o.Progress != nil {
			o.Progress("snapshotting volumes", done, total)
		}
	})
	if err != nil {
		return Snapshots{err: err}, func() {}
	}
	return s, sync.OnceFunc(func() { o.Volumes.Release(ctx) })
}

// noteVolumes records what the checked copy of the store in tmp has of the volumes. A restore has only that copy, and
// the hold on snapshots can end early, as it does at a takeover.
func (m *manifest) noteVolumes(ctx context.Context, dir, tmp string, o Options, s *Snapshots) error {
	return store.Inspect(ctx, filepath.Join(tmp, checkDir, StoreFile), func(rx store.Rx) error {
		groups, err := ec2.VolumeGroups(ctx, rx)
		m.Kind = KindFull
		switch {
		case err != nil || len(groups) == 0:
			return err
		case o.Volumes == nil:
			m.Kind = KindNoVolumes
			return nil
		case s.err != nil:
			m.Volumes = []string{"all volumes: " + s.err.Error()}
			return nil
		}
		if err := s.confirm(ctx, rx); err != nil {
			return err
		}
		if m.Volumes = s.Failures; o.Database == nil { // another front end's directory has another pool
			m.OwnPool, err = ownPool(ctx, rx, dir, groups)
		}
		return err
	})
}

// confirm adds the volumes that have no snapshot.
func (s *Snapshots) confirm(ctx context.Context, rx store.Rx) error {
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
}
