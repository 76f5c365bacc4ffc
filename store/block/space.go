package block

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"syscall"

	"eucad/store/base/file"
)

// Space returns the sums of Pool.Space.
func (s *Server) Space(ctx context.Context) (used, total int64, _ error) {
	for _, b := range s.backends {
		u, t, err := Pool{b}.Space(ctx)
		if err != nil {
			return 0, 0, err
		}
		used, total = used+u, total+t
	}
	return used, total, nil
}

// Space returns the used and total bytes of the file system that holds the volumes; see DirSpace.
// For Ceph it returns those of the pool.
func (p Pool) Space(ctx context.Context) (used, total int64, err error) {
	if p.b.Ceph != "" {
		return cephSpace(ctx, p.b.Ceph)
	}
	var result struct{ used, total int64 }
	err = p.b.measure(ctx, func() (err error) {
		result.used, result.total, err = DirSpace(p.b.Dir)
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	return result.used, result.total, nil
}

// measure waits for f until ctx ends. System calls cannot be canceled, and hang while an NFS server is down. Only one
// call may be stuck in them.
func (b *backend) measure(ctx context.Context, f func() error) error {
	select {
	case b.measuring <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() {
		done <- f()
		<-b.measuring
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// DirSpace returns the used and total bytes of the file system of dir. The total leaves out reserved
// space, so that both are equal when guests are paused and uploads are refused.
func DirSpace(dir string) (used, total int64, err error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, 0, fmt.Errorf("statfs %s: %w", dir, err)
	}
	used = int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize)
	return used, used + file.Room(fs), nil
}

// Deficit returns the bytes of the disk reserve that are in use, or 0 if it cannot tell. DirSpace shows free space only
// once that much has been freed.
func Deficit(dir string) int64 {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil {
		return 0
	}
	return max(0, -file.Surplus(fs))
}

// cephSpace asks Ceph's monitors about a pool, which may be given as POOL/NAMESPACE.
func cephSpace(ctx context.Context, pool string) (used, total int64, err error) {
	pool, _, _ = strings.Cut(pool, "/")
	b, err := runCeph(ctx, "ceph", "df", "detail", "--format", "json")
	if err != nil {
		return 0, 0, err
	}
	var df struct {
		Pools []struct {
			Name  string
			Stats struct {
				Stored    int64 `json:"stored"`
				Available int64 `json:"max_avail"`
				Quota     int64 `json:"quota_bytes"`
			}
		}
	}
	if err := json.Unmarshal(b, &df); err != nil {
		return 0, 0, fmt.Errorf("ceph df: %w", err)
	}
	for _, p := range df.Pools {
		// Ceph also reports 0 while it lacks the statistics of its OSDs, which must not look like a full pool.
		if s := p.Stats; p.Name == pool && s.Available > 0 {
			if total = s.Stored + s.Available; s.Quota > 0 {
				total = min(total, s.Quota)
			}
			return s.Stored, total, nil
		}
	}
	return 0, 0, fmt.Errorf("ceph df shows no free space for the pool %s: it is full, or Ceph's manager is down", pool)
}
