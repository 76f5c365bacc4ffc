package volume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"

	"eucad/hyper"
	"eucad/roles/peer"
	"eucad/store/block"
	"eucad/store/block/fence"
)

// A Member is one host's server of a shared pool; see block.Server. It returns block.ErrMoved for volumes that it has
// not taken.
type Member interface {
	Server
	Serves(id string) bool
	Take(ctx context.Context, id string, epoch uint64) error
	Release(ctx context.Context, ids []string) error
	Prefetch(ctx context.Context, base string) error
	Describe(ctx context.Context, id string) (block.Info, error)
}

// A Movable is a server of a shared pool as the front end sees it.
type Movable interface {
	Server

	// Acquire takes a volume that the cloud has assigned to the server, which fences the previous one.
	Acquire(ctx context.Context, id string) error

	// Release, Prefetch and Describe are those of block.Server.
	Release(ctx context.Context, ids []string) error
	Prefetch(ctx context.Context, base string) error
	Describe(ctx context.Context, id string) (block.Info, error)
}

// An Assignment asks for the epoch with which a host may take a volume.
type Assignment struct {
	Volume string
	Host   string
	Above  uint64 `json:",omitempty"` // the epoch in the pool, which a restored store does not know
	Orphan bool   `json:",omitempty"` // the front end itself needs the volume, which may have no row
}

// An Assigner knows which host serves each volume.
type Assigner interface {
	// Assign returns a server epoch, or block.ErrMoved if another host is the volume's server.
	Assign(ctx context.Context, a Assignment) (epoch uint64, err error)
}

// Shared is a Member that takes volumes when they are first needed. Only then does it ask the front end.
type Shared struct {
	Member
	Cloud Assigner
	Host  string
}

var (
	_ Movable = Shared{}
	_ Movable = There{}
)

// maxTakes allows for a stale claim, and then for an epoch that a restored store has forgotten.
const maxTakes = 3

// Acquire implements Movable.
func (s Shared) Acquire(ctx context.Context, id string) error {
	return s.acquire(ctx, Assignment{Volume: id})
}

func (s Shared) acquire(ctx context.Context, a Assignment) (err error) {
	if s.Serves(a.Volume) {
		return nil
	}
	a.Host = s.Host
	for range maxTakes {
		var epoch uint64
		if epoch, err = s.Cloud.Assign(ctx, a); err != nil {
			return err
		}
		err = s.Take(ctx, a.Volume, epoch)
		newer, superseded := errors.AsType[fence.Superseded](err)
		if !superseded {
			return err
		}
		a.Above = newer.Epoch
	}
	return err
}

// with calls f once the server has the volumes of some leases. If f finds that another server has had one of them
// meanwhile, it may have been assigned back, so with tries once more.
func (s Shared) with(ctx context.Context, f func() error, leases ...string) (err error) {
	for range 2 {
		for _, lease := range leases {
			id, _, _ := strings.Cut(lease, "/")
			if err := s.Acquire(ctx, id); err != nil {
				return err
			}
		}
		if err = f(); !errors.Is(err, block.ErrMoved) {
			break
		}
	}
	return err
}

// Make implements Server.
func (s Shared) Make(ctx context.Context, d hyper.Disk) error {
	return s.with(ctx, func() error { return s.Member.Make(ctx, d) }, d.ID)
}

// Delete implements Server.
func (s Shared) Delete(ctx context.Context, id string) error {
	if err := s.acquire(ctx, Assignment{Volume: id, Orphan: true}); err != nil {
		return err
	}
	return s.Member.Delete(ctx, id)
}

// Fence implements Server.
func (s Shared) Fence(ctx context.Context, lease, holder string, epoch uint64) error {
	return s.with(ctx, func() error { return s.Member.Fence(ctx, lease, holder, epoch) }, lease)
}

// Lend implements Server.
func (s Shared) Lend(ctx context.Context, id, host string, epoch uint64, to, ticket string) error {
	return s.with(ctx, func() error { return s.Member.Lend(ctx, id, host, epoch, to, ticket) }, id)
}

// Pass implements Server.
func (s Shared) Pass(ctx context.Context, id, host string, epoch uint64, ticket string) error {
	return s.with(ctx, func() error { return s.Member.Pass(ctx, id, host, epoch, ticket) }, id)
}

// Freeze implements Server.
func (s Shared) Freeze(ctx context.Context, all map[string]string) error {
	return s.with(ctx, func() error { return s.Member.Freeze(ctx, all) }, slices.Sorted(maps.Keys(all))...)
}

// Progress implements Server.
func (s Shared) Progress(ctx context.Context, id, snapshot string) (done, total int64, err error) {
	err = s.with(ctx, func() (err error) {
		done, total, err = s.Member.Progress(ctx, id, snapshot)
		return err
	}, id)
	return done, total, err
}

// Serve implements Server. After block.ErrMoved the hypervisor reconnects, and so repeats it.
func (s Shared) Serve(ctx context.Context, c net.Conn, host string, d hyper.Disk) error {
	if err := s.Acquire(ctx, d.ID); err != nil {
		return errors.Join(err, c.Close())
	}
	return s.Member.Serve(ctx, c, host, d)
}

// Restarted reports that a guest was powered off.
func (s Shared) Restarted(ctx context.Context, lease, host string, epoch uint64) error {
	return s.with(ctx, func() error { return restarted(ctx, s.Member, lease, host, epoch) }, lease)
}

// Verify reads a part of a volume.
func (s Shared) Verify(ctx context.Context, id string, offset int64) (next int64, err error) {
	err = s.with(ctx, func() (err error) {
		next, err = Verify(ctx, s.Member, id, offset)
		return err
	}, id)
	return next, err
}

// WritesLost reports whether Serve would refuse a host with block.ErrWritesLost.
func (s Shared) WritesLost(lease, host string, epoch uint64) bool {
	return writesLost(s.Member, lease, host, epoch)
}

// List returns the volumes that the server has taken, and the names of the others.
func (s Shared) List(ctx context.Context) (block.Listing, error) { return ListTaken(ctx, s.Member) }

// Space returns the used and total bytes of the pool.
func (s Shared) Space(ctx context.Context) (used, total int64, err error) {
	return Space(ctx, s.Member)
}

// VolumeKey returns the key of an encrypted volume, if this host has sealed it.
func (s Shared) VolumeKey(ctx context.Context, id string) ([]byte, error) {
	if err := s.acquire(ctx, Assignment{Volume: id, Orphan: true}); err != nil {
		return nil, err
	}
	return Key(ctx, s.Member, id)
}

// AsMovable returns s as a server of a shared pool.
func AsMovable(s Server) (Movable, error) {
	if m, ok := s.(Movable); ok {
		return m, nil
	}
	return nil, fmt.Errorf("its volume pool is not shared: %w", errors.ErrUnsupported)
}

// Acquire implements Movable.
func (c There) Acquire(ctx context.Context, id string) error {
	_, err := c.do(ctx, "acquire", task{ID: id})
	return err
}

// Release implements Movable.
func (c There) Release(ctx context.Context, ids []string) error {
	_, err := c.do(ctx, "release", task{IDs: ids})
	return err
}

// Prefetch implements Movable.
func (c There) Prefetch(ctx context.Context, base string) error {
	_, err := c.do(ctx, "prefetch", task{Snapshot: base})
	return err
}

// Describe implements Movable.
func (c There) Describe(ctx context.Context, id string) (block.Info, error) {
	a, err := c.do(ctx, "describe", task{ID: id})
	return a.Info, err
}

// Assign implements Assigner.
func (c Snapshots) Assign(ctx context.Context, a Assignment) (epoch uint64, err error) {
	err = c.Call(ctx, http.MethodPost, SnapshotPath+"assign", a, &epoch)
	return epoch, decoded(err)
}

// RelayedHandler is Handler for a node. The front end's calls may arrive from a head of its zone.
func RelayedHandler(s Server, zone string) http.Handler {
	h := handler(s, peer.FrontEnd, peer.Cluster)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if who := peer.Caller(r.Context()); who.Role != peer.FrontEnd && who.Zone != zone {
			peer.ServeError(w, r, peer.Errorf(http.StatusForbidden, peer.WrongZone, "%s is not in zone %s", who, zone))
			return
		}
		h.ServeHTTP(w, r)
	})
}
