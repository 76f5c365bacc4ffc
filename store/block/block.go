// Package block keeps volumes, and serves them to hypervisors over NBD.
//
// A volume is a directory with a sparse file, data, which has what was written since
// the volume was made; or the like in Ceph, see pool. What it was made of, a snapshot, is a base: another sparse
// file, which all volumes of that snapshot on this host share, and which is filled
// from where snapshots are kept, first with what somebody reads. So a volume is there
// at once, whatever its size.
//
// A table has a word for each block of 512 KiB: which parts of it data has, whether it
// has changed since the last snapshot, and whether the snapshot that is being made has
// yet to read it. Then whoever writes to that block saves first what it was. So a
// snapshot is what the volume had at one instant, and costs what has changed.
//
// What is written is the kernel's at once, and outlives this process; a flush has it on
// the disk. When the host loses its power, tables are made anew from what was durable
// before (sure, changed-N): a block may then count as changed that is not, never the
// other way round, and never is there less than at the last flush.
package block

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/store/file"
	"eucad/store/trouble"
)

// Sizes of what volumes consist of.
const (
	BlockSize   = 512 << 10 // of snapshots: that of EBS's direct APIs
	clusterSize = 64 << 10  // that is copied from the base when a part of it is written
	partBlocks  = 2048      // of a table's part: 1 GiB
)

// A Spec says what a volume should be.
type Spec struct {
	ID       string
	Size     int64  // bytes, a multiple of BlockSize
	Snapshot string `json:",omitempty"` // that it is made of; "": it is blank

	// Encrypted has all that it writes to the disk encrypted. So is its snapshot, by the
	// same key, but with PlainBase.
	Encrypted bool `json:",omitempty"`
	PlainBase bool `json:",omitempty"`
}

// Snapshots are where the content of volumes is kept for good. Its methods may be
// called at once, and again: what was done before is done.
type Snapshots interface {
	// Blocks returns how large a snapshot is, and a bit for each of its blocks, the
	// lowest of each byte first. The others are zeros.
	Blocks(ctx context.Context, id string) (size int64, has []byte, err error)

	// ReadBlock returns block n, which has been verified.
	ReadBlock(ctx context.Context, id string, n int64) ([]byte, error)

	// Begin begins a snapshot of so many bytes that has what another one has, and
	// reports whether that one is there; else it is empty.
	Begin(ctx context.Context, id, parent string, size int64) (bool, error)

	// WriteBlock gives a snapshot that has begun its block n; nil is one of zeros. It
	// is durable then.
	WriteBlock(ctx context.Context, id string, n int64, b []byte) error

	// End says that a snapshot is complete.
	End(ctx context.Context, id string) error
}

// Options say what a Server works with.
type Options struct {
	Dir       string // has the volumes; one Server at a time works on it, of all hosts that reach it
	Snapshots Snapshots
	Troubles  *trouble.List // is told which volumes are not as they should be

	// Ceph is the pool of Ceph's, or POOL/NAMESPACE, that has the volumes. Dir then has what
	// may be lost: what came of snapshots.
	Ceph string

	// Keys returns the key, of KeySize bytes, of an encrypted volume. It is asked once:
	// then the volume's directory has it, sealed by Key, of 32 bytes, which is elsewhere.
	// Without them there are no encrypted volumes.
	Keys func(ctx context.Context, id string) ([]byte, error)
	Key  []byte

	// disk is told of n bytes that are about to change from off on, and by -1 that all
	// of a file is durable now: tests lose what is not.
	disk func(f *os.File, off, n int64)
}

// A Server serves the volumes of a directory. Its methods may be called at once, and
// again: what was done before is done.
type Server struct {
	opt  Options
	boot string // of the host
	seal cipher.AEAD
	pool pool

	mu      sync.Mutex
	volumes map[string]*volume
	damaged map[string]error // those of which nothing is known
	bases   map[string]*base
	lent    map[*volume]string // and by which ticket
	stalled map[string]int     // volumes whose writes wait for room, and how many do

	floor floor

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

var (
	// ErrNoVolume says that there is no such volume here.
	ErrNoVolume = errors.New("there is no such volume")

	// ErrFenced says that a host may not open a volume: others have it.
	ErrFenced = errors.New("the volume server refuses this host")

	// ErrTaken says that another Server has the volumes.
	ErrTaken = errors.New("another host or process serves these volumes")

	// ErrBusy says that something else has to end before.
	ErrBusy = errors.New("the volume is busy")

	// ErrLost says that a snapshot can't be: the host went down while it was copied, or its disk failed.
	ErrLost = errors.New("its volume's host went down while it was copied, or could not read the volume")
)

// Open opens the volumes of a directory, which it makes if there is none, and goes on
// with the snapshots that were being made or fetched.
func Open(o Options) (*Server, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return nil, err
	}
	s := &Server{opt: o, boot: strings.TrimSpace(string(boot)), volumes: map[string]*volume{},
		bases: map[string]*base{}, lent: map[*volume]string{}, stalled: map[string]int{}}
	if o.Key != nil {
		k, err := aes.NewCipher(o.Key)
		if err != nil {
			return nil, err
		}
		if s.seal, err = cipher.NewGCMWithRandomNonce(k); err != nil {
			return nil, err
		}
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for _, dir := range []string{s.opt.Dir, s.basesDir()} {
		if err := file.MakeDir(dir, 0o700); err != nil {
			return nil, err
		}
	}
	if o.Ceph != "" {
		s.pool, err = openCeph(s)
	} else {
		s.pool, err = openFolders(s)
	}
	if err != nil {
		return nil, err
	}
	var all []about
	if all, s.damaged, err = s.pool.volumes(); err != nil {
		return nil, errors.Join(err, s.pool.close())
	}
	for _, a := range all {
		s.volumes[a.ID] = s.volume(a)
	}
	s.unfreeze()
	for _, v := range s.volumes {
		if err := v.resume(); err != nil {
			s.opt.Troubles.Set("snapshot "+v.about.Snapshot, err, "")
		}
	}
	s.resumeBases(all)
	return s, nil
}

func (s *Server) basesDir() string { return filepath.Join(s.opt.Dir, "bases") }

// isVolume reports whether a volume may have that name.
func isVolume(id string) bool { return strings.HasPrefix(id, "vol-") && id == filepath.Base(id) }

// Close ends all connections, and what is under way: the next Open goes on with it.
func (s *Server) Close() error {
	s.cancel()
	s.mu.Lock()
	all := make([]*volume, 0, len(s.volumes))
	for _, v := range s.volumes {
		all = append(all, v)
	}
	s.mu.Unlock()
	for _, v := range all {
		v.hangUp(func(*attachment) bool { return true })
	}
	s.running.Wait()
	var errs []error
	for _, b := range s.bases { // which nobody uses any more
		errs = append(errs, b.close())
	}
	errs = append(errs, s.pool.close())
	return errors.Join(errs...)
}

func (s *Server) find(id string) (*volume, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.volumes[id]; v != nil {
		return v, nil
	}
	if err := s.damaged[id]; err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%s: %w", id, ErrNoVolume)
}

// Has reports whether a volume is there with at least so many bytes, and Make has nothing to do.
func (s *Server) Has(id string, size int64) bool {
	v, err := s.find(id)
	if err != nil {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.about.Size >= size
}

// Make makes a volume, or has it grow.
func (s *Server) Make(ctx context.Context, want Spec) error {
	if want.Size <= 0 || want.Size%BlockSize != 0 {
		return fmt.Errorf("%s can't have %d bytes: that is no multiple of %d", want.ID, want.Size, BlockSize)
	}
	v, err := s.find(want.ID)
	if err == nil && v.made() {
		return v.grow(want.Size)
	}
	if err != nil && !errors.Is(err, ErrNoVolume) {
		return err
	}
	if err := file.CheckRoom(s.opt.Dir, 0); err != nil {
		return err
	}
	if want.Snapshot != "" { // it is known to be there, before anybody relies on it
		b, err := s.base(ctx, want.Snapshot)
		if err != nil {
			return err
		}
		defer s.leave(b)
	}
	if err != nil {
		v, err = s.add(want)
	}
	if err == nil {
		err = v.begin(ctx, want)
	}
	return err
}

// add adds a volume. One without a size has a lease, and no data.
func (s *Server) add(want Spec) (*volume, error) {
	if !isVolume(want.ID) || strings.HasSuffix(want.ID, goneSuffix) {
		return nil, fmt.Errorf("%.80q can't be the name of a volume", want.ID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.volumes[want.ID]; v != nil { // somebody else has added it
		return v, nil
	}
	a := about{ID: want.ID}
	a.be(want)
	err := s.pool.resize(a.ID, a.Size)
	if err == nil {
		err = s.pool.keep(a) // from now on there is one
	}
	if err != nil {
		return nil, fmt.Errorf("make %s: %w", want.ID, err)
	}
	v := s.volume(a)
	s.volumes[want.ID] = v
	return v, nil
}

// Delete deletes a volume that nobody has open: ErrBusy else, and while a snapshot of
// it is being made.
func (s *Server) Delete(_ context.Context, id string) error {
	v, err := s.find(id)
	if errors.Is(err, ErrNoVolume) {
		return nil
	}
	if err != nil { // nobody has it open
		v = s.volume(about{ID: id})
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.gone:
		return nil
	case len(v.attached) > 0:
		return fmt.Errorf("%s is in use by %s: %w", id, v.about.Holder, ErrBusy)
	case v.about.Snapshot != "":
		return fmt.Errorf("%s is being copied to %s: %w", id, v.about.Snapshot, ErrBusy)
	}
	if err := s.pool.remove(id); err != nil {
		return fmt.Errorf("delete %s: %w", id, err)
	}
	v.gone = true
	s.mu.Lock()
	delete(s.volumes, id)
	delete(s.damaged, id)
	s.mu.Unlock()
	s.opt.Troubles.Clear("volume " + id)
	s.trimBases()
	return nil
}

// Stalled returns the volumes whose writes wait, for the disk is full.
func (s *Server) Stalled(context.Context) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.stalled)), nil
}

// stall notes that one more write of a volume waits for room, or one less.
func (s *Server) stall(id string, more int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	what := "volume " + id
	if s.stalled[id] += more; s.stalled[id] > 0 {
		s.opt.Troubles.Set(what, errors.New("the disk of volumes is full: its instance waits, and goes on when there is "+
			"room"), "free space in "+s.opt.Dir+", or make that file system larger")
		return
	}
	delete(s.stalled, id)
	s.opt.Troubles.Clear(what)
}

// waitForRoom returns when there is room on the disk, or ctx ends.
func (s *Server) waitForRoom(ctx context.Context, id string) error {
	s.stall(id, 1)
	defer s.stall(id, -1)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			if file.CheckRoom(s.opt.Dir, clusterSize) == nil {
				return nil
			}
		}
	}
}
