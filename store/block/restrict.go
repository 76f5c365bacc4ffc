package block

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// A Usage says what takes the space of a pool.
type Usage struct {
	FileSystem string           // see FileSystemID; "" for Ceph
	Bytes      map[string]int64 // allocated, by the ID of a volume or base
	Deficit    int64            `json:",omitempty"` // see Deficit
	Location   string           `json:",omitempty"` // see Location.String
}

// InCeph reports whether the pool is.
func (u *Usage) InCeph() bool { return u.FileSystem == "" }

// Usage measures all volumes, and the bases in a directory.
func (p Pool) Usage(ctx context.Context) (Usage, error) {
	if p.b.ceph != nil {
		u, err := cephUsage(ctx, p.b.Ceph)
		u.Location = p.b.String()
		return u, err
	}
	u := Usage{Bytes: map[string]int64{}, Location: p.b.String()}
	err := p.b.measure(ctx, func() (err error) {
		for _, dir := range []string{p.b.Dir, p.b.basesDir()} {
			entries, err := os.ReadDir(dir)
			if err != nil {
				return err
			}
			for _, e := range entries {
				files, _ := os.ReadDir(filepath.Join(dir, e.Name())) // it may be a file, or deleted by now
				for _, f := range files {
					u.Bytes[e.Name()] += AllocatedBytes(filepath.Join(dir, e.Name(), f.Name()))
				}
			}
		}
		u.Deficit = Deficit(p.b.Dir)
		u.FileSystem, err = FileSystemID(p.b.Dir)
		return err
	})
	if err != nil {
		return Usage{}, err
	}
	return u, nil
}

// cephUsage measures the images of a pool, which may be given as POOL/NAMESPACE.
func cephUsage(ctx context.Context, pool string) (Usage, error) {
	pool, namespace, _ := strings.Cut(pool, "/")
	b, err := runCeph(ctx, "rbd", "du", "--pool", pool, "--namespace", namespace, "--format", "json")
	if err != nil {
		return Usage{}, err
	}
	var du struct {
		Images []struct { // an image has one more for each of its snapshots
			Name string
			Used int64 `json:"used_size"`
		}
	}
	if err := json.Unmarshal(b, &du); err != nil {
		return Usage{}, fmt.Errorf("rbd du: %w", err)
	}
	u := Usage{Bytes: map[string]int64{}}
	for _, image := range du.Images {
		u.Bytes[image.Name] += image.Used
	}
	return u, nil
}

// AllocatedBytes returns the disk space of a sparse file, or 0 if it is missing.
func AllocatedBytes(path string) int64 {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return 0
	}
	return st.Blocks * 512
}

// FileSystemID returns a value that is equal for all directories of one file system on one host.
func FileSystemID(dir string) (string, error) {
	var st syscall.Stat_t
	if err := syscall.Stat(dir, &st); err != nil {
		return "", fmt.Errorf("stat %s: %w", dir, err)
	}
	boot, err := bootID()
	return fmt.Sprintf("%d %s", st.Dev, boot), err
}

// A Restriction makes the disk full early for some volumes, and for the background download of some bases. In Ceph,
// which does not say whether a write needs space, it pauses all their writes at once.
type Restriction struct {
	IDs   map[string]bool
	Leave int64         // bytes that they must leave free
	For   time.Duration // unless it is renewed
}

// A restriction is the Restriction in force.
type restriction struct {
	Restriction
	until time.Time
}

// A restrictor is the part of a floor that applies to some volumes only.
type restrictor struct {
	current atomic.Pointer[restriction]
	free    atomic.Int64 // bytes at the last look
}

var errRestricted = errors.New("the remaining disk space is for other volumes")

// Restrict replaces the pool's Restriction. A restart forgets it.
func (p Pool) Restrict(_ context.Context, r Restriction) error {
	p.b.floor.current.Store(&restriction{r, time.Now().Add(r.For)})
	return nil
}

// blocks reports whether a volume or base may not grow, as of the last look at the disk.
func (r *restrictor) blocks(id string) bool {
	c := r.current.Load()
	return c != nil && r.free.Load() < c.Leave && c.names(id)
}

func (c *restriction) names(id string) bool {
	return c != nil && c.IDs[id] && time.Now().Before(c.until)
}

// retryRestricted repeats do each second while it returns errRestricted.
func retryRestricted(ctx context.Context, do func() error) error {
	for {
		if err := do(); !errors.Is(err, errRestricted) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// awaitUnrestricted returns when the base may grow, or ctx ends.
func (b *base) awaitUnrestricted(ctx context.Context) {
	if c := b.home.floor.current.Load(); c != nil && c.IDs[b.id] {
		_ = retryRestricted(ctx, func() error { return b.home.checkRoom(b.id) }) // the download reports other errors
	}
}
