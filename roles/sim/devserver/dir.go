package devserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/dbcopy"
	"eucad/store/base/file"
	"eucad/store/module/ec2"
	"eucad/store/sql/sqlite"
)

// A marker file proves that a state directory is a simulator's. It is renamed during a reset, which needs no free
// space, so that the next start finishes a reset that was interrupted.
const (
	marker    = "simulator"
	resetting = "simulator.resetting"
)

// maxDirLength leaves room for the admin socket's name within macOS's limit of 104 bytes.
const maxDirLength = 90

// IsStateDir reports whether dir belongs to eucad sim.
func IsStateDir(dir string) bool { return hasFile(dir, marker) || hasFile(dir, resetting) }

// hasFile ignores a user's own file or folder of that name: the marker is empty.
func hasFile(dir, name string) bool {
	info, err := os.Lstat(filepath.Join(dir, name))
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// claimDir prepares and locks the state directory, and settles o.Dir and o.Region.
func (o *Options) claimDir(ctx context.Context) (release func() error, err error) {
	remove := func() error { return nil }
	if o.Dir == "" {
		if o.Dir, err = tempDir(); err != nil {
			return nil, fmt.Errorf("create a temporary state directory: %w; set TMPDIR or --dir", err)
		}
		unmark, err := sqlite.MarkTemporary(o.Dir)
		if err != nil {
			return nil, errors.Join(err, os.Remove(o.Dir))
		}
		remove = func() error {
			unmark()
			return os.RemoveAll(o.Dir)
		}
	}
	lock, err := o.lockDir(ctx)
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	return func() error { return errors.Join(lock.Close(), remove()) }, nil
}

func tempDir() (string, error) {
	const pattern = "eucad-sim-"
	if len(os.TempDir()+"/"+pattern+"4294967295") > maxDirLength { // as under some test runners
		return os.MkdirTemp("/tmp", pattern)
	}
	return os.MkdirTemp("", pattern)
}

func (o *Options) lockDir(ctx context.Context) (*os.File, error) {
	if abs, err := filepath.Abs(o.Dir); err == nil && len(abs) <= maxDirLength {
		o.Dir = abs // for clients in other working directories
	}
	if len(o.Dir) > maxDirLength {
		return nil, fmt.Errorf("--dir is too long for the admin socket; use a path of at most %d bytes, such as a "+
			"relative one", maxDirLength)
	}
	if err := checkDir(o.Dir); err != nil {
		return nil, err
	}
	saved := config.StoredRegion(o.Dir)
	if o.Region = cmp.Or(o.Region, saved, config.DefaultRegion); saved != "" && saved != o.Region {
		return nil, fmt.Errorf("the simulator in %s has the region %s; omit --region, or choose another --dir", o.Dir, saved)
	}
	lock, err := file.LockStateDir(ctx, o.Dir)
	if err != nil {
		return nil, err
	}
	if hasFile(o.Dir, resetting) {
		err = finishWipe(o.Dir)
	} else if !hasFile(o.Dir, marker) {
		err = os.WriteFile(filepath.Join(o.Dir, marker), nil, 0o600)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// checkDir refuses other directories, above all a real cloud's: simulated hosts or a reset would destroy it.
func checkDir(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || IsStateDir(dir) {
		return nil
	}
	foreign := func(e fs.DirEntry) bool { return e.Name() != "lost+found" && e.Name() != "eucad.lock" }
	if slices.ContainsFunc(entries, foreign) {
		return fmt.Errorf("%s is not empty, and eucad sim did not create it; choose a new or empty --dir", dir)
	}
	return err
}

// checkStore runs before anything changes the saved store. It refuses another cloud's, which eucad restore can put
// beside the marker, and one with nodes that this run lacks, because launches on them would hang.
func (s *Server) checkStore() error {
	if err := backup.Finish(s.opt.Dir); err != nil {
		return err
	}
	// A missing store has no rows, and the start explains an unreadable one.
	name := filepath.Join(s.opt.Dir, frontend.StoreFile)
	accounts, _ := store.ReadReplacedRows(store.Accounts, store.ReplacedFile(name))
	nodes, _ := store.ReadReplacedRows(ec2.Nodes, store.ReplacedFile(name))
	hosts, err := s.hosts()
	if err != nil {
		return err
	}
	_, hasAccount := accounts[accountID]
	_, hasNode := nodes[hosts[0].Node.Name] // in case the user has deleted the account
	if len(accounts) > 0 && !hasAccount && !hasNode {
		return fmt.Errorf("%s holds a cloud that eucad sim did not create; choose another --dir, or to run that cloud "+
			"with --role, delete the file %s", s.opt.Dir, filepath.Join(s.opt.Dir, marker))
	}
	for _, h := range hosts {
		delete(nodes, h.Node.Name)
	}
	if len(nodes) > 0 {
		return fmt.Errorf("the saved state has the node %s; repeat the earlier --zones and --nodes, or choose "+
			"another --dir", slices.Max(slices.Collect(maps.Keys(nodes))))
	}
	return nil
}

// wipe deletes the cloud's state. Backups and the user's own files stay.
func wipe(dir string) error {
	if err := os.Rename(filepath.Join(dir, marker), filepath.Join(dir, resetting)); err != nil {
		return err
	}
	if err := file.SyncDir(dir); err != nil {
		return err
	}
	return finishWipe(dir)
}

func finishWipe(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		ofDatabase := func(p dbcopy.Part) bool { return strings.HasPrefix(name, p.File) }
		if slices.ContainsFunc(backup.Databases(".").Parts(), ofDatabase) ||
			slices.Contains([]string{"audit", "flow-logs", "images", "objects"}, name) {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return os.Rename(filepath.Join(dir, resetting), filepath.Join(dir, marker))
}
