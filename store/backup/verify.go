package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/zeebo/xxh3"
	"golang.org/x/sync/errgroup"
)

// A Verified is a backup that was read to its end. Error says what is wrong with it.
type Verified struct {
	Entry
	OK bool `json:"ok"` // it is intact and complete

	damaged bool // in the target, as opposed to incomplete from the start
}

// Verify reads the backup at a location, or all of the cloud's backups in a directory or S3 prefix, with their packs.
// In the second case, it also reads the continuous log.
// It needs no disk space, and holds no content in memory. keyFile is as for Entries. If a backup is damaged or
// incomplete, Verify returns the results and an error.
func Verify(ctx context.Context, dir, at, keyFile string, progress Progress) ([]Verified, error) {
	place, only := at, ""
	info, err := os.Stat(at)
	if err == nil && !info.IsDir() || strings.HasPrefix(at, scheme) && strings.HasSuffix(at, suffix) &&
		strings.Count(at, "/") > 2 {
		place, only = placeOf(at), path.Base(at)
	}
	repo, err := openExisting(ctx, dir, place, keyFile)
	if err != nil {
		return nil, err
	}
	all, sizes, err := repo.entries(ctx, only)
	if err != nil {
		return nil, err
	}
	own := len(all) - count(all, func(e Entry) bool { return e.Kind == KindForeign })
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no backup at %s", at)
	} else if own == 0 {
		return nil, fmt.Errorf("the key opens no backup at %s; pass the cloud's %s with --key", at, KeyFile)
	}
	out, err := repo.verifyAll(ctx, dir, all, sizes, progress)
	if bad := own - count(out, func(v Verified) bool { return v.OK }); err == nil && bad > 0 {
		err = fmt.Errorf("%d of %d backups are damaged or incomplete; make a new backup and verify it, and then "+
			"delete their %s files", bad, own, suffix)
	}
	if err == nil && only == "" {
		err = repo.verifyLog(ctx)
	}
	return out, err
}

func count[T any](all []T, match func(T) bool) int {
	return len(all) - len(slices.DeleteFunc(slices.Clone(all), match))
}

// verifyAll reads backups, and each of their packs once. It fails only if the target cannot be read. sizes has the
// packs that the target lists.
func (r *repository) verifyAll(
	ctx context.Context, dir string, all []Entry, sizes map[string]int64, progress Progress,
) ([]Verified, error) {
	packs, err := r.packsOf(ctx, all)
	if err != nil {
		return nil, err
	}
	var total int64
	for name := range packs {
		total += sizes[name]
	}
	for _, e := range all {
		total += e.size
	}
	v := &verifier{repository: r, meter: progress.start("verifying", total), damage: map[string]error{}}
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(packWorkers)
	for _, e := range all {
		g.Go(func() error { return v.file(reading, e.name, func(in io.Reader) error { return verify(in, r.key) }) })
	}
	for name, sum := range packs {
		g.Go(func() error {
			return v.file(reading, r.packs+name, func(in io.Reader) error { return v.pack(in, sum) })
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	for name := range packs {
		if damage := v.damage[r.packs+name]; damage != nil {
			if err := abandonPack(dir, name); err != nil {
				v.damage[r.packs+name] = fmt.Errorf("%w; the next backup would use it again: %w", damage, err)
			}
		}
	}
	out := make([]Verified, len(all))
	for n, e := range all {
		if out[n], err = v.judge(ctx, e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// packsOf returns the packs that backups need. Manifests are read one at a time, because each lists most of them.
func (r *repository) packsOf(ctx context.Context, all []Entry) (map[string]packSum, error) {
	packs := map[string]packSum{}
	for _, e := range all {
		m, err := r.manifestOf(ctx, e)
		if err != nil {
			return nil, err
		}
		for _, name := range m.Packs {
			packs[name] = cmp.Or(packs[name], m.Sums[name])
		}
	}
	return packs, nil
}

// manifestOf returns an empty manifest for a backup that was listed without one.
func (r *repository) manifestOf(ctx context.Context, e Entry) (*manifest, error) {
	if e.Kind != KindFull && e.Kind != KindNoVolumes && e.Kind != KindIncomplete {
		return &manifest{}, nil
	}
	m, err := r.manifest(ctx, e.name)
	if err != nil || m == nil {
		return nil, fmt.Errorf("read %s: %w", e.Path, cmp.Or(err, errors.New("it has changed")))
	}
	return m, nil
}

// A verifier collects what is wrong with the files of a target.
type verifier struct {
	*repository
	meter *meter

	mu     sync.Mutex
	damage map[string]error // by file
}

// file records the verdict of check. An outage or a missing permission says nothing about the file, and is returned.
func (v *verifier) file(ctx context.Context, name string, check func(io.Reader) error) error {
	in, err := v.open(ctx, name)
	damage := errors.New("it is missing")
	if err == nil {
		defer in.Close()
		watched := &watchedReader{ctx: ctx, r: in, meter: v.meter}
		damage = check(watched)
		err = watched.err
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EIO) {
		return fmt.Errorf("read %s: %w", join(v.place, name), s3Error(err))
	}
	if damage != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.damage[name] = damage
	}
	return nil
}

// hashBuffers fit in the processor's cache.
var hashBuffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

// pack compares a pack with its hash. One without a hash is decrypted instead.
func (v *verifier) pack(in io.Reader, want packSum) error {
	if want.XXH128 == "" {
		return authenticate(in, v.key)
	}
	buf := hashBuffers.Get().(*[128 << 10]byte)
	defer hashBuffers.Put(buf)
	hash := xxh3.New()
	switch size, err := io.CopyBuffer(hash, in, buf[:]); {
	case err != nil:
		return err
	case size != want.Size:
		return fmt.Errorf("it has %d bytes instead of %d", size, want.Size)
	case hashText(hash) != want.XXH128:
		return errors.New("it does not match its hash")
	}
	return nil
}

// judge returns the verdict on a backup whose files have been read.
func (v *verifier) judge(ctx context.Context, e Entry) (Verified, error) {
	if e.Kind == KindForeign {
		e.Error = "it was encrypted with another key"
		return Verified{Entry: e}, nil
	}
	if err := v.damage[e.name]; err != nil {
		e.Kind, e.Error = KindUnreadable, "the archive is damaged: "+err.Error()
		return Verified{Entry: e, damaged: true}, nil
	}
	if e.Kind == KindUnreadable { // it was listed during an outage, so its packs are unknown
		return Verified{}, fmt.Errorf("read %s: %s; the file is intact, so try again", e.Path, e.Error)
	}
	m, err := v.manifestOf(ctx, e)
	if err != nil {
		return Verified{}, err
	}
	out, found := Verified{Entry: e}, m.omissions()
	for _, name := range m.Packs {
		if err := v.damage[v.packs+name]; err != nil {
			found.add(fmt.Sprintf("%s%s: %v", v.packs, name, err))
			out.Kind, out.damaged = KindIncomplete, true
		}
	}
	out.OK, out.Error = found.count == 0, found.String()
	return out, nil
}

// A watchedReader reports progress, stops with its context, and remembers why reading failed.
type watchedReader struct {
	ctx   context.Context
	r     io.Reader
	meter *meter
	err   error
}

func (w *watchedReader) Read(b []byte) (n int, err error) {
	if err = context.Cause(w.ctx); err == nil {
		n, err = w.r.Read(b)
		w.meter.add(int64(n))
	}
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}
