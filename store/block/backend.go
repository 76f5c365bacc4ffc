package block

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"eucad/store/base/file"
)

// A Location says where a pool is, as Options.Dir and Options.Ceph do.
type Location struct{ Dir, Ceph string }

// String returns the name by which operators know the pool.
func (l Location) String() string {
	if l.Ceph != "" {
		return CephIDPrefix + l.Ceph
	}
	return l.Dir
}

// A backend is a pool and this host's state of it. Each has its own copies of the bases, so that all of a volume's
// blocks are on the same kind of disk.
type backend struct {
	Location
	s    *Server
	boot string // for which its tables are valid
	pool pool
	ceph *ceph // the pool, if it is shared

	bases map[string]*base // guarded by s.mu

	floor     floor
	measuring chan struct{} // full while measure runs
	used      atomic.Bool   // a volume or base has been opened or created
}

func (s *Server) openBackends(boot string) error {
	for _, at := range append([]Location{{s.opt.Dir, s.opt.Ceph}}, s.opt.More...) {
		b := &backend{Location: at, s: s, boot: boot, bases: map[string]*base{}, measuring: make(chan struct{}, 1)}
		if err := b.openPool(); err != nil {
			if _, broken := errors.AsType[*fs.PathError](err); !broken || at.Ceph != "" || len(s.backends) == 0 {
				return err
			}
			s.opt.Troubles.Set("the volume pool "+at.Dir, err, "repair, mount or create it and restart eucad, or remove it "+
				"from --volume-pool")
			continue // the other pools' guests must not wait for that
		}
		if s.backends = append(s.backends, b); b.ceph != nil && s.shared == nil {
			s.shared = b
		}
	}
	return nil
}

func (b *backend) openPool() (err error) {
	if b.Ceph == "" && len(b.s.backends) > 0 { // a mistyped or unmounted path must not be created on the root disk
		if _, err := os.Stat(b.Dir); err != nil {
			return err
		}
	}
	if err := errors.Join(file.MakeDir(b.Dir, 0o700), file.MakeDir(b.basesDir(), 0o700)); err != nil {
		return err
	}
	if b.Ceph != "" {
		if b.ceph, err = openCeph(b); err != nil {
			return err
		}
		b.pool = b.ceph
	}
	if len(b.s.opt.More) > 0 { // before the lock, which would blame another process
		id, _ := b.id()
		if other, err := b.s.backendWithID(id); err == nil {
			return fmt.Errorf("the volume pools %s and %s are the same, or one is a copy of the other: remove one of them "+
				"from --volume-pool", other, b)
		}
	}
	if b.Ceph == "" {
		b.pool, err = openFolders(b)
	}
	return err
}

// poolOrFirst returns the pool with an ID, or for "" the first.
func (s *Server) poolOrFirst(id string) (*backend, error) {
	if id == "" {
		return s.backends[0], nil
	}
	return s.backendWithID(id)
}

func (s *Server) backendWithID(id string) (*backend, error) {
	for _, b := range s.backends {
		if own, err := b.id(); err == nil && own == id {
			return b, nil
		}
	}
	return nil, errors.New("the volume server does not have the pool: mount it, or add it with --volume-pool")
}

func (b *backend) basesDir() string { return filepath.Join(b.Dir, "bases") }

// localPath returns the path of a volume's file that stays on this host even if the pool is in Ceph.
func (b *backend) localPath(id, name string) string { return filepath.Join(b.Dir, id, name) }

func (b *backend) checkSize(id string, size int64) error {
	if limit := b.pool.maxSize(); size > limit {
		return fmt.Errorf("%s cannot have %d GiB: the pool's limit is %d GiB", id, size>>30, limit>>30)
	}
	return nil
}

// A Pool measures and restricts the space of one of a server's pools.
type Pool struct{ b *backend }

// Pool returns the pool with an ID, or for "" the first.
func (s *Server) Pool(id string) (Pool, error) {
	b, err := s.poolOrFirst(id)
	return Pool{b}, err
}

// HasSeveralPools reports whether a new volume's pool has to be chosen.
func (s *Server) HasSeveralPools() bool { return len(s.opt.More) > 0 }
