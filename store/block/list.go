package block

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
)

// A Listing is the content of a pool.
type Listing struct {
	ID string `json:",omitempty"` // see Server.PoolID

	MaxSize int64  // of a volume, in bytes
	Volumes []Info // sorted by ID

	Others []string `json:",omitempty"` // the volumes of a shared pool that this server has not taken

	Pools []PoolInfo `json:",omitempty"` // all of the server's; version 0.11.0 sends none
}

// A PoolInfo describes one of a server's pools.
type PoolInfo struct {
	ID, Location string
	MaxSize      int64
	Occupied     bool     `json:",omitempty"` // it has volumes
	Hosts        []string `json:",omitempty"` // that have it, in the merged listing of a zone's servers

	// Successors has the locations of the pools that volumes have moved to, by ID.
	Successors map[string]string `json:",omitempty"`
}

// AllPools returns Pools, or the only pool of a server that names none.
func (l Listing) AllPools() []PoolInfo {
	if len(l.Pools) == 0 {
		return []PoolInfo{{ID: l.ID, MaxSize: l.MaxSize}}
	}
	return l.Pools
}

// PoolOf returns the ID of the pool that has a listed volume, or "" if that is unknown.
func (l Listing) PoolOf(i Info) string {
	if i.Pool == "" && i.Size > 0 && len(l.Pools) <= 1 {
		return l.ID
	}
	return i.Pool
}

// An Info describes a volume as its pool has it.
type Info struct {
	ID        string
	Size      int64  // in bytes; 0 if the volume's metadata is unreadable
	Base      string `json:",omitempty"` // the snapshot or image that it was created from
	Encrypted bool   `json:",omitempty"`
	PlainBase bool   `json:",omitempty"`
	InUse     bool   `json:",omitempty"` // a host has it open
	Holder    string `json:",omitempty"` // of the volume's own lease
	Epoch     uint64 `json:",omitempty"` // the highest of its leases
	Damaged   string `json:",omitempty"` // why it cannot be served

	// Unreadable says that its metadata may become readable again, so it may need any base.
	Unreadable bool `json:",omitempty"`

	ServerEpoch uint64 `json:",omitempty"` // with which the server of a shared pool took it

	Pool   string   `json:",omitempty"` // see Listing.PoolOf
	Moves  int      `json:",omitempty"` // how often it has changed pools
	Strays []string `json:",omitempty"` // see MoveStatus
}

func (a *about) info(damage error) Info {
	i := Info{ID: a.ID, Size: max(a.Size, 0), Base: a.Base, Encrypted: a.Encrypted, PlainBase: a.PlainBase,
		Holder: a.Holder, Epoch: a.Epoch, Moves: a.Moves, Strays: a.Strays}
	for _, l := range a.Guests {
		i.Epoch = max(i.Epoch, l.Epoch)
	}
	if damage != nil {
		i.Damaged = damage.Error()
	}
	return i
}

// List returns all volumes of the server's pools, and checks that each has its files.
func (s *Server) List(ctx context.Context) (l Listing, _ error) {
	others := map[string]bool{}
	for _, b := range s.backends {
		id, _ := b.id() // a pool that cannot be marked, as on a full disk, is identified by its volumes
		names, err := b.pool.names()
		var successors map[string]string
		if err == nil && id != "" { // a dead disk must not hide the other pools
			successors, err = b.pool.successors()
		}
		if err != nil {
			return Listing{}, err
		}
		for _, name := range names {
			if b.ceph != nil {
				others[name] = true
			} else if _, err := s.find(name); errors.Is(err, ErrMoved) {
				others[name] = true
			}
		}
		l.Pools = append(l.Pools, PoolInfo{ID: id, Location: b.String(), MaxSize: b.pool.maxSize(), Occupied: len(names) > 0,
			Successors: successors})
	}
	for _, v := range s.all() {
		if err := ctx.Err(); err != nil {
			return Listing{}, err
		}
		if v.removing.Load() && v.home().ceph != nil {
			delete(others, v.id)
		} else if i, home := v.inspect(); i.Size > 0 || i.Damaged != "" {
			if len(l.Pools) > 1 {
				i.Pool = l.Pools[slices.Index(s.backends, home)].ID
			}
			l.Volumes = append(l.Volumes, i)
			delete(others, i.ID)
		}
	}
	for n, b := range s.backends {
		if id, _ := b.id(); id != l.Pools[n].ID {
			return Listing{}, errors.New("the volume directory was mounted or unmounted while it was listed")
		}
	}
	l.ID, l.MaxSize, l.Others = l.Pools[0].ID, l.Pools[0].MaxSize, slices.Sorted(maps.Keys(others))
	return l, nil
}

// Describe reads the metadata of any volume of a shared pool. The result has no size if the volume's creation has not
// finished, and may be some minutes old.
func (s *Server) Describe(_ context.Context, id string) (Info, error) {
	if s.shared == nil || !isVolume(id) {
		return Info{}, fmt.Errorf("%.80s: %w", id, ErrNoVolume)
	}
	if len(s.backends) == 1 {
		return s.shared.ceph.describe(id)
	}
	found := Info{ID: id}
	for _, b := range s.backends {
		i, err := b.describeIfPresent(id)
		if err == nil && (i.Size > 0 || i.Damaged != "") {
			found = i
			found.Pool, err = b.id()
		}
		if err != nil || i.Size > 0 {
			return found, err
		}
	}
	return found, nil
}

func (b *backend) describeIfPresent(id string) (Info, error) {
	if b.ceph != nil {
		if images, err := b.ceph.list(absentFor); err != nil || !images[id] {
			return Info{}, err
		}
		return b.ceph.describe(id)
	}
	if a, damage := b.pool.load(about{ID: id}); !errors.Is(damage, ErrNoVolume) {
		return a.info(damage), nil
	}
	return Info{}, nil
}

func (v *volume) inspect() (Info, *backend) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.home().ceph != nil {
		return v.inspectShared(), v.home()
	}
	return v.inspectDirectory(), v.home()
}

func (v *volume) inspectDirectory() Info {
	if v.gone {
		return Info{}
	}
	err := v.refresh()
	if v.users > 0 { // its open files may have been removed
		err = v.home().pool.check(v.about)
	}
	if !errors.Is(err, ErrMissing) { // other errors say nothing new about its files
		err = v.damage
	}
	i := v.about.info(err)
	i.InUse = len(v.attached) > 0
	return i
}

// List returns the volumes of a directory pool without locking or changing it.
func List(dir string) ([]Info, error) {
	p := &folders{backend: &backend{Location: Location{Dir: dir}}}
	ids, err := p.directories()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []Info
	for _, id := range ids {
		if a, damage := p.load(about{ID: id}); !errors.Is(damage, ErrNoVolume) {
			all = append(all, a.info(damage))
		}
	}
	return all, err
}
