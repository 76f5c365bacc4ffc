package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/hyper"
	"eucad/roles/plan"
	"eucad/store/base/file"
)

// Volumes returns the node's connection to the volume server of its zone.
func (a *Agent) Volumes() Volumes { return a.opt.Volumes }

// LocalFile returns the file that holds a node-local volume, attached to instance or kept (""). migrated reports
// that there is none because the data has moved to the volume server.
func (a *Agent) LocalFile(instance, volume string) (path string, migrated bool, err error) {
	if _, err := os.Stat(a.migratedPath(volume)); err == nil {
		return "", true, nil
	}
	for _, path = range []string{a.diskPath(instance, volume), a.keptPath(volume)} {
		if _, err = os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return path, false, err
}

// DiscardLocalFile deletes the file of a volume that has moved to the volume server. A marker stays behind: a store
// restored from an earlier backup still has the volume here, and it must not be recreated blank.
func (a *Agent) DiscardLocalFile(volume string) error {
	if err := file.Write(a.migratedPath(volume), nil); err != nil {
		return err
	}
	files, err := filepath.Glob(a.diskPath("*", volume))
	for _, path := range append(files, a.keptPath(volume)) {
		if rerr := os.Remove(path); !errors.Is(rerr, fs.ErrNotExist) {
			err = errors.Join(err, rerr)
		}
	}
	return err
}

// checkNotMigrated refuses to start a machine on a local disk whose data is on the volume server.
func (a *Agent) checkNotMigrated(want plan.Machine) error {
	for _, d := range want.Disks {
		if d.Epoch > 0 {
			continue
		}
		if _, err := os.Stat(a.migratedPath(d.ID)); err == nil {
			return fmt.Errorf("%w: %w", hyper.ErrInvalid, hyper.Refusal("volume "+d.ID+" was migrated after the backup "+
				"that the cloud was restored from; stop and start its instance"))
		}
	}
	return nil
}

func (a *Agent) migratedPath(volume string) string {
	return filepath.Join(a.opt.Dir, "volumes", volume+".migrated")
}
