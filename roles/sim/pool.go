package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"eucad/hyper"
	"eucad/roles/peer/volume"
	"eucad/store/block"
	"eucad/store/block/fence"
)

// A sharedPool stands in for Ceph. Its lock also guards the claims of all poolServers.
type sharedPool struct {
	mu      sync.Mutex
	records map[string]map[string]fence.Record // by volume and client
	blocked map[string]bool
	writes  map[string][]string // by volume
	clients int
}

func newSharedPool() *sharedPool {
	return &sharedPool{records: map[string]map[string]fence.Record{}, blocked: map[string]bool{},
		writes: map[string][]string{}}
}

// A poolImage is a fence.Image. The pool's lock is held.
type poolImage struct {
	*sharedPool
	id string
}

func (m poolImage) Records() ([]fence.Record, error) {
	return slices.Collect(maps.Values(m.records[m.id])), nil
}

func (m poolImage) Store(r fence.Record) error {
	if m.records[m.id] == nil {
		m.records[m.id] = map[string]fence.Record{}
	}
	m.records[m.id][r.Client] = r
	return nil
}

func (m poolImage) Remove(r fence.Record) error   { delete(m.records[m.id], r.Client); return nil }
func (m poolImage) Blocklist(client string) error { m.blocked[client] = true; return nil }
func (m poolImage) Connect() (string, error)      { m.clients++; return fmt.Sprint(m.clients), nil }
func (m poolImage) Disconnect()                   {}
func (m poolImage) Lock() error                   { return nil }

// A poolServer is a host's volume.Member. It takes and fences images as block.Server does, and leaves leases and
// snapshots to the cloud's one lease table.
type poolServer struct {
	volume.Server
	pool   *sharedPool
	host   string
	claims map[string]fence.Record // without a client while the image is closed
}

// open returns block.ErrMoved unless the server can write to a volume. The pool's lock is held.
func (s *poolServer) open(id string) error {
	r, ok := s.claims[id]
	if !ok {
		return fmt.Errorf("%s: %w", id, block.ErrMoved)
	}
	if r.Client != "" && !s.pool.blocked[r.Client] {
		return nil
	}
	r, err := fence.Open(poolImage{s.pool, id}, r.Claim)
	if s.claims[id] = r; err != nil {
		delete(s.claims, id)
		return fmt.Errorf("%s: %w: %w", id, block.ErrMoved, err)
	}
	return nil
}

// with calls f if the server can write to the volumes of some leases.
func (s *poolServer) with(f func() error, leases ...string) (err error) {
	s.pool.mu.Lock()
	for _, lease := range leases {
		id, _, _ := strings.Cut(lease, "/")
		err = errors.Join(err, s.open(id))
	}
	s.pool.mu.Unlock()
	if err != nil {
		return err
	}
	return f()
}

// restart drops the server's clients. Its claims are on its disk.
func (s *poolServer) restart() {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	for id, r := range s.claims {
		s.claims[id] = fence.Record{Claim: r.Claim}
	}
}

func (s *poolServer) Serves(id string) bool {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	_, ok := s.claims[id]
	return ok
}

func (s *poolServer) Take(_ context.Context, id string, epoch uint64) error {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	if _, ok := s.claims[id]; !ok {
		s.claims[id] = fence.Record{Claim: fence.Claim{Epoch: epoch, Owner: s.host}}
	}
	return s.open(id)
}

func (s *poolServer) Release(_ context.Context, ids []string) (err error) {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	for _, id := range ids {
		if r := s.claims[id]; r.Client != "" {
			r.Closed = true
			err = errors.Join(err, poolImage{s.pool, id}.Store(r))
		}
		delete(s.claims, id)
	}
	return err
}

func (s *poolServer) Prefetch(context.Context, string) error { return nil }

func (s *poolServer) Describe(context.Context, string) (block.Info, error) {
	return block.Info{}, errors.ErrUnsupported
}

func (s *poolServer) Make(ctx context.Context, d hyper.Disk) error {
	return s.with(func() error { return s.Server.Make(ctx, d) }, d.ID)
}

func (s *poolServer) Delete(ctx context.Context, id string) error {
	if err := s.with(func() error { return s.Server.Delete(ctx, id) }, id); err != nil {
		return err
	}
	return s.Release(ctx, []string{id})
}

func (s *poolServer) Fence(ctx context.Context, lease, holder string, epoch uint64) error {
	return s.with(func() error { return s.Server.Fence(ctx, lease, holder, epoch) }, lease)
}

func (s *poolServer) Lend(ctx context.Context, id, host string, epoch uint64, to, ticket string) error {
	return s.with(func() error { return s.Server.Lend(ctx, id, host, epoch, to, ticket) }, id)
}

func (s *poolServer) Pass(ctx context.Context, id, host string, epoch uint64, ticket string) error {
	return s.with(func() error { return s.Server.Pass(ctx, id, host, epoch, ticket) }, id)
}

func (s *poolServer) Freeze(ctx context.Context, all map[string]string) error {
	return s.with(func() error { return s.Server.Freeze(ctx, all) }, slices.Sorted(maps.Keys(all))...)
}

func (s *poolServer) Progress(ctx context.Context, id, snapshot string) (done, total int64, err error) {
	err = s.with(func() (err error) {
		done, total, err = s.Server.Progress(ctx, id, snapshot)
		return err
	}, id)
	return done, total, err
}

// write appends to a volume. It checks no lease, so that only the fence keeps a stale server out.
func (s *poolServer) write(id, text string) error {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	err := s.open(id)
	if err == nil {
		s.pool.writes[id] = append(s.pool.writes[id], text)
	}
	return err
}
