package host

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/roles/config"
	"eucad/store/base/file"
	"eucad/store/block"
)

// poolLocations returns the pool of --volumes, and then those of --volume-pool.
func poolLocations(c config.Config) (all []block.Location, err error) {
	names := append([]string{cmp.Or(c.Volumes, filepath.Join(c.Dir, "volumes"))}, c.VolumePools...)
	for _, name := range names {
		at := block.Location{Dir: name}
		switch pool, inCeph := strings.CutPrefix(name, "rbd:"); {
		case !inCeph:
			err = checkPool(name)
		case pool == "":
			err = errors.New("--volumes rbd:POOL needs the name of a Ceph pool")
		default:
			at.Ceph = pool
			at.Dir, err = cephDir(c.Dir, name, names)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, at)
	}
	return all, nil
}

// cephDir returns the directory of this host's state of a pool in Ceph. It stays the same when other pools come and go,
// and is "ceph" for the first one that the host has had.
func cephDir(state, pool string, all []string) (string, error) {
	own := filepath.Join(state, fmt.Sprintf("ceph-%.3x", sha256.Sum256([]byte(pool))))
	if _, err := os.Stat(own); !errors.Is(err, fs.ErrNotExist) {
		return own, err
	}
	first := filepath.Join(state, "ceph")
	switch owner, err := os.ReadFile(filepath.Join(first, "pool")); {
	case string(owner) == pool:
		return first, nil
	case slices.Contains(all, string(owner)):
		return own, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", err
	}
	return first, errors.Join(file.MakeDir(first, 0o700), file.Write(filepath.Join(first, "pool"), []byte(pool)))
}
