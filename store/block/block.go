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
// snapshot is what the volume had at one instant, and costs what has changed. Further
// snapshots wait in a queue, each with its own instant; see queuedSnapshot.
//
// What is written is the kernel's at once, and outlives this process; a flush has it on
// the disk. When the host loses its power, tables are made anew from what was durable
// before (sure, changed-N): a block may then count as changed that is not, never the
// other way round, and never is there less than at the last flush. Guests that had unflushed
// writes are refused until they restart; see ErrWritesLost. On Ceph and NFS every write is
// durable before it is acknowledged.
//
// Several servers share a pool in Ceph. Each serves the volumes that it was told to Take.
//
// A server can have several pools, each a backend, and moves volumes between them while they are in use (move.go). The
// pools themselves say which copy of a volume is the active one (locate.go), so no restore of a database can confuse
// them.
package block

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"eucad/store/base/file"
	"eucad/store/base/trouble"
)

// Sizes of what volumes consist of.
const (
	BlockSize   = 512 << 10 // of snapshots: that of EBS's direct APIs
	clusterSize = 64 << 10  // that is copied from the base when a part of it is written
	partBlocks  = 2048      // of a table's part: 1 GiB
	maxVolume   = 64 << 40  // as on EC2; the layout of Ceph images depends on it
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

	// More are further pools.
	More []Location

	// Keys returns the key, of KeySize bytes, of an encrypted volume. It is asked once:
	// then the volume's directory has it, sealed by Key, of 32 bytes, which is elsewhere.
	// Without them there are no encrypted volumes.
	Keys func(ctx context.Context, id string) ([]byte, error)
	Key  []byte

	// disk is told of n bytes that are about to change from off on, and by -1 that all
	// of a file is durable now: tests lose what is not.
	disk func(f *os.File, off, n int64)

	syncFault   func(f *os.File) error // tests let syncs fail
	moveStep    func(name string)      // tests interrupt a move after each step
	readTimeout time.Duration          // tests shorten it
	idleFlush   time.Duration          // tests lengthen it
}

// A Server serves the volumes of a directory. Its methods may be called at once, and
// again: what was done before is done.
type Server struct {
	opt  Options
	seal cipher.AEAD

	backends []*backend
	shared   *backend // the first one in Ceph, if any

	mu      sync.Mutex
	volumes map[string]*volume
	lent    map[*volume]string // and by which ticket
	stalled map[stalled]int    // how many requests wait

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

var (
	// ErrNoVolume says that there is no such volume here.
	ErrNoVolume = errors.New("there is no such volume")

	// ErrMissing says that a volume has existed, and that its data is gone or incomplete.
	ErrMissing = errors.New("the volume's data is missing or damaged")

	// ErrNoSnapshot is returned by Snapshots for one that does not exist. Copying to it ends.
	ErrNoSnapshot = errors.New("there is no such snapshot")

	// ErrFenced says that a host may not open a volume: others have it.
	ErrFenced = errors.New("the volume server rejects this host")

	// ErrTaken says that another Server has the volumes.
	ErrTaken = errors.New("another host or process serves these volumes")

	// ErrMoved says that this Server does not serve a volume of its shared pool.
	ErrMoved = errors.New("this host is not the volume's server")

	// ErrBusy says that something else has to end before.
	ErrBusy = errors.New("the volume is busy")

	// ErrLost says that a snapshot can't be: the host went down while it was copied, or its disk failed.
	ErrLost = errors.New("the volume's host went down during the snapshot, or could not read the volume")
)

// Open opens the volumes of a directory, which it makes if there is none, and goes on
// with the snapshots that were being made or fetched.
func Open(o Options) (*Server, error) {
	boot, err := bootID()
	if err != nil {
		return nil, err
	}
	o.readTimeout, o.idleFlush = cmp.Or(o.readTimeout, readTimeout), cmp.Or(o.idleFlush, idleFlush)
	o.Snapshots = withDeadlines{o.Snapshots, o.readTimeout}
	s := &Server{opt: o, volumes: map[string]*volume{}, lent: map[*volume]string{}, stalled: map[stalled]int{}}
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
	if err = s.openBackends(strings.TrimSpace(string(boot))); err == nil {
		err = s.loadVolumes()
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	for _, v := range s.all() {
		if v.about.Size == 0 && !v.cached { // it may have files beside its leases
			_ = v.refresh() // which every use of it repeats
		}
		if err := v.loadPending(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	s.unfreeze()
	for _, v := range s.all() {
		if err := v.resume(); err != nil {
			s.opt.Troubles.Set("snapshot "+v.about.pending(), err, "")
		}
	}
	s.resumeBases()
	s.running.Go(s.flushIdle)
	return s, nil
}

// isVolume reports whether a volume may have that name.
func isVolume(id string) bool {
	return strings.HasPrefix(id, "vol-") && id == filepath.Base(id) && !strings.HasSuffix(id, goneSuffix) &&
		!strings.HasSuffix(id, leasesSuffix)
}

// Close ends all connections, and what is under way: the next Open goes on with it.
func (s *Server) Close() error {
	s.cancel()
	for _, v := range s.all() {
		v.hangUp(func(*attachment) bool { return true })
	}
	s.running.Wait()
	var errs []error
	for _, home := range s.backends {
		for _, b := range home.bases { // which nobody uses any more
			errs = append(errs, b.close())
		}
		errs = append(errs, home.pool.close())
	}
	return errors.Join(errs...)
}

// find returns a volume, also one whose files have appeared since the server started.
func (s *Server) find(id string) (*volume, error) {
	s.mu.Lock()
	v := s.volumes[id]
	s.mu.Unlock()
	if v == nil && isVolume(id) {
		v = s.discover(id)
	}
	switch {
	case v != nil && !v.moved.Load():
		return v, nil
	case s.shared != nil:
		return nil, notServed(id)
	}
	return nil, fmt.Errorf("%s: %w", id, ErrNoVolume)
}

// Make makes a volume, or has it grow. It never replaces missing files of a volume: that is
// ErrMissing. Whether a volume that the pool has nothing of has existed is for the caller to know.
func (s *Server) Make(ctx context.Context, want Spec) error { return s.MakeIn(ctx, want, "") }

// MakeIn is Make with the ID of the pool for a new volume; "" is the server's first.
func (s *Server) MakeIn(ctx context.Context, want Spec, pool string) error {
	if want.Size <= 0 || want.Size%BlockSize != 0 {
		return fmt.Errorf("%s cannot be %d bytes: the size must be a multiple of %d", want.ID, want.Size, BlockSize)
	}
	state, err := s.State(want.ID)
	if err != nil {
		return err
	}
	if state.Size > 0 {
		v, err := s.find(want.ID)
		if err != nil {
			return err
		}
		return v.grow(want.Size)
	}
	home, err := s.poolOrFirst(pool)
	if err != nil {
		return err
	}
	if err := cmp.Or(home.checkSize(want.ID, want.Size), file.CheckRoom(home.Dir, 0)); err != nil {
		return err
	}
	if want.Snapshot != "" { // it is known to be there, before anybody relies on it
		b, err := home.base(ctx, want.Snapshot)
		if err != nil {
			return err
		}
		defer s.leave(b)
	}
	v, err := s.add(want.ID)
	if err != nil {
		return err
	}
	return v.begin(ctx, want, home)
}

// add returns a volume. If the server has none of that name, it adds one without data.
func (s *Server) add(id string) (*volume, error) {
	if !isVolume(id) {
		return nil, fmt.Errorf("%.80q is not a valid volume name", id)
	}
	if s.shared != nil {
		return s.find(id)
	}
	return s.addIn(s.backends[0], id), nil
}

func (s *Server) addIn(home *backend, id string) *volume {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.volumes[id] == nil {
		s.volumes[id] = home.volume(about{ID: id})
	}
	return s.volumes[id]
}

// Delete deletes a volume that nobody has open: ErrBusy else, and while a snapshot of
// it is being made.
func (s *Server) Delete(_ context.Context, id string) error {
	v, err := s.find(id)
	if errors.Is(err, ErrNoVolume) {
		return nil
	}
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.moved.Load():
		return notServed(id)
	case v.gone:
		return nil
	case len(v.attached) > 0:
		return fmt.Errorf("%s is in use by %s: %w", id, v.about.Holder, ErrBusy)
	case v.about.pending() != "" && v.damage == nil:
		return fmt.Errorf("%s is being copied to %s: %w", id, v.about.pending(), ErrBusy)
	case v.abortMove():
		return fmt.Errorf("the copy of %s in another pool is being removed: %w", id, ErrBusy)
	}
	v.removing.Store(true)
	defer v.removing.Store(false)
	if err := v.home().pool.remove(id); err != nil {
		return fmt.Errorf("delete %s: %w", id, err)
	}
	v.gone = true
	v.cancel()
	v.dropClaims()
	s.mu.Lock()
	delete(s.volumes, id)
	s.mu.Unlock()
	s.opt.Troubles.Clear("volume " + id)
	s.opt.Troubles.Clear(flushTrouble + id)
	s.trimBases()
	return nil
}

// waitForRoom returns when there is room on the disk, or ctx ends.
func (v *volume) waitForRoom(ctx context.Context) error {
	v.stall(StallOnSpace, 1)
	defer v.stall(StallOnSpace, -1)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			if file.CheckRoom(v.home().Dir, clusterSize) == nil {
				return nil
			}
		}
	}
}
