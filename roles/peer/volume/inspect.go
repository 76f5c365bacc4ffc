package volume

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"eucad/roles/peer"
	"eucad/store/block"
)

// The calls in this file concern the data of volumes. A simulated server has none, so List, Verify and
// Key return errors.ErrUnsupported.

// List returns all volumes of a server's pool.
func List(ctx context.Context, s Server) (block.Listing, error) {
	l, err := ListTaken(ctx, s)
	if err != nil || len(l.Others) == 0 {
		return l, err
	}
	m, err := AsMovable(s)
	if err != nil {
		return block.Listing{}, err
	}
	for _, id := range l.Others { // such as those of version 0.9.0 that have not been used since
		i, err := m.Describe(ctx, id)
		if err != nil {
			return block.Listing{}, err
		}
		if i.Size > 0 || i.Damaged != "" {
			l.Volumes = append(l.Volumes, i)
		}
	}
	l.Others = nil
	slices.SortFunc(l.Volumes, func(a, b block.Info) int { return strings.Compare(a.ID, b.ID) })
	return l, nil
}

// ListTaken is List, but only names the volumes of a shared pool that the server has not taken.
func ListTaken(ctx context.Context, s Server) (block.Listing, error) {
	l, ok := s.(interface {
		List(context.Context) (block.Listing, error)
	})
	if !ok {
		return block.Listing{}, errors.ErrUnsupported
	}
	return l.List(ctx)
}

// Space returns the used and total bytes of a server's storage, or errors.ErrUnsupported.
func Space(ctx context.Context, s Server) (used, total int64, err error) {
	m, ok := s.(interface {
		Space(context.Context) (int64, int64, error)
	})
	if !ok {
		return 0, 0, errors.ErrUnsupported
	}
	return m.Space(ctx)
}

// Verify reads a part of a volume, starting at offset. It returns where to continue, 0 at the end.
func Verify(ctx context.Context, s Server, id string, offset int64) (next int64, err error) {
	v, ok := s.(interface {
		Verify(context.Context, string, int64) (int64, error)
	})
	if !ok {
		return 0, errors.ErrUnsupported
	}
	return v.Verify(ctx, id, offset)
}

// Key returns the key of an encrypted volume, which may be the only copy after a restore.
func Key(ctx context.Context, s Server, id string) ([]byte, error) {
	k, ok := s.(interface {
		VolumeKey(context.Context, string) ([]byte, error)
	})
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return k.VolumeKey(ctx, id)
}

func writesLost(s Server, lease, host string, epoch uint64) bool {
	w, ok := s.(interface {
		WritesLost(string, string, uint64) bool
	})
	return ok && w.WritesLost(lease, host, epoch)
}

// restarted tells a server that the guest which has this lease on host was powered off.
func restarted(ctx context.Context, s Server, lease, host string, epoch uint64) error {
	r, ok := s.(interface {
		Restarted(context.Context, string, string, uint64) error
	})
	if !ok {
		return nil
	}
	return r.Restarted(ctx, lease, host, epoch)
}

// List returns the volumes that the server holds.
func (c There) List(ctx context.Context) (block.Listing, error) {
	a, err := c.do(ctx, "list", task{})
	return a.Listing, err
}

// Space returns the used and total bytes of the server's storage.
func (c There) Space(ctx context.Context) (used, total int64, err error) {
	a, err := c.do(ctx, "space", task{})
	return a.Used, a.Total, err
}

// Verify reads a part of a volume.
func (c There) Verify(ctx context.Context, id string, offset int64) (int64, error) {
	a, err := c.do(ctx, "verify", task{ID: id, Offset: offset})
	return a.Done, err
}

// VolumeKey returns the key of an encrypted volume.
func (c There) VolumeKey(ctx context.Context, id string) ([]byte, error) {
	a, err := c.do(ctx, "key", task{ID: id})
	return a.Key, err
}

// Restarted reports that a guest was powered off. The server knows this host by its certificate.
func (c There) Restarted(ctx context.Context, lease, _ string, epoch uint64) error {
	_, err := c.do(ctx, "restarted", task{ID: lease, Epoch: epoch})
	return err
}

func unsupported(err error) error {
	// The router's answer to an unknown call has a status, but no code.
	if e, ok := errors.AsType[*peer.Error](err); ok && e.Status == http.StatusNotFound {
		return fmt.Errorf("the zone's head runs an older version: %w", errors.ErrUnsupported)
	}
	return err
}
