package block

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// twoPools returns options with the second pool "other" in dir.
func twoPools(dir string) Options {
	_ = os.Mkdir(filepath.Join(dir, "other"), 0o700) // it exists after a restart
	return Options{More: []Location{{Dir: filepath.Join(dir, "other")}}, Keys: testKey, Key: make([]byte, 32)}
}

func (s *site) poolID(n int) string {
	id, err := s.backends[n].id()
	must(s.t, err)
	return id
}

// order repeats an order until it is done or has failed.
func (s *site) order(id string, o MoveOrder) MoveStatus {
	s.t.Helper()
	for {
		status, err := s.Move(context.Background(), id, o)
		if must(s.t, err); status.Done || status.Failure != "" {
			return status
		}
	}
}

func (s *site) moveTo(id string, pool int) {
	s.t.Helper()
	if status := s.order(id, MoveOrder{To: s.poolID(pool)}); !status.Done || len(status.Strays) > 0 {
		s.t.Fatalf("the move of %s ends with %+v", id, status)
	}
	s.wantOnlyIn(id, pool)
}

func (s *site) wantOnlyIn(id string, pool int) {
	s.t.Helper()
	for n, b := range s.backends {
		names, err := b.pool.names()
		if must(s.t, err); slices.Contains(names, id) != (n == pool) {
			s.t.Fatalf("pool %d has %v, and %s should be only in pool %d", n, names, id, pool)
		}
	}
}

// A writer plays the guest of vol-1, and knows what each sector should be.
type writer struct {
	*client
	t       *testing.T
	r       *rand.Rand
	content [sectors]uint32
}

// newWriter makes vol-1. For an even seed it has a base, and for one that 3 does not divide it is encrypted.
func newWriter(t *testing.T, s *site, seed uint64) *writer {
	w := &writer{t: t, r: rand.New(rand.NewPCG(seed, 0))}
	spec := Spec{ID: "vol-0", Size: sectors * sector, Encrypted: seed%3 > 0}
	create := func() {
		must(t, s.Make(t.Context(), spec))
		var err error
		w.client, err = s.open(spec.ID, "n1", 1)
		must(t, err)
		w.scribble(20)
	}
	if seed%2 == 0 {
		create()
		spec.Snapshot = "snap-base"
		s.snapshot(t, spec.ID, spec.Snapshot)
	}
	spec.ID = "vol-1"
	create()
	return w
}

func (w *writer) scribble(times int) {
	for range times {
		n, value := 1+w.r.IntN(20), 1+w.r.Uint32N(1<<23)
		at := w.r.IntN(sectors - n)
		var err error
		if w.r.IntN(5) == 0 {
			value, err = 0, w.zero(int64(at)*sector, n*sector, true)
		} else {
			err = w.write(fill(n, value), int64(at)*sector)
		}
		if err != nil {
			w.t.Errorf("the guest's write fails: %v", err)
		}
		copy(w.content[at:], slices.Repeat([]uint32{value}, n))
	}
}

func wantContent(t *testing.T, c *client, want [sectors]uint32) {
	t.Helper()
	b := make([]byte, sectors*sector)
	must(t, c.read(b, 0))
	for n := range want {
		if got := writeOf(t, b[n*sector:][:sector]); got != want[n] {
			t.Fatalf("sector %d is of write %d, want %d", n, got, want[n])
		}
	}
}

func (s *site) wantSnapshot(t *testing.T, id string, encrypted bool, want [sectors]uint32) {
	t.Helper()
	if s.snapshot(t, "vol-1", id); !slices.Equal(s.contentOf(t, id, encrypted), want[:]) {
		t.Fatalf("%s differs from its volume", id)
	}
}

func TestMoveWhileInUse(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		dir := t.TempDir()
		testMoves(t, dir, twoPools(dir), seed, 1, 0, 1)
	}
}

func TestMoveWithCeph(t *testing.T) {
	tier.Require(t, tier.Ceph)
	startCeph(t)
	for seed := range uint64(2) {
		dir := t.TempDir()
		o := twoPools(dir)
		o.More = nil
		for _, name := range []string{"a", "b"} {
			o.More = append(o.More, Location{filepath.Join(dir, name), fmt.Sprint("eucad/", name, seed)})
			run(t, "rbd", "namespace", "create", o.More[len(o.More)-1].Ceph)
		}
		awaitCephSpace(t)
		testMoves(t, dir, o, seed+2, 1, 2, 0, 1)
	}
}

func awaitCephSpace(t testing.TB) {
	tier.Wait(t, 2*time.Minute, "Ceph's manager has statistics", func() error {
		_, _, err := cephSpace(t.Context(), "eucad")
		return err
	})
}

// testMoves moves a volume through some pools, while one connection writes and another reads.
func testMoves(t *testing.T, dir string, o Options, seed uint64, route ...int) {
	s := newSite(t, dir, o)
	w := newWriter(t, s, seed)
	reader, err := s.open("vol-1", "n1", 1)
	must(t, err)
	for n, pool := range route {
		var guest sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		for _, use := range []func(){func() { w.scribble(1) }, func() {
			if err := errors.Join(reader.read(make([]byte, 40*sector), 0), reader.flush()); err != nil {
				t.Errorf("the guest's read or flush fails: %v", err)
			}
		}} {
			guest.Go(func() {
				for ctx.Err() == nil && !t.Failed() {
					use()
				}
			})
		}
		s.moveTo("vol-1", pool)
		stop()
		guest.Wait()
		wantContent(t, w.client, w.content)
		s.wantSnapshot(t, fmt.Sprint("snap-", n), seed%3 > 0, w.content)
	}
	s.close()

	// The last pool does not need the others.
	last := o.More[route[len(route)-1]-1]
	must(t, errors.Join(os.RemoveAll(s.Dir), os.Rename(last.Dir, s.Dir)))
	o.Ceph, o.More = last.Ceph, nil
	s = newSite(t, dir, o)
	defer s.close()
	if _, err := s.open("vol-1", "n2", 1); !errors.Is(err, ErrFenced) {
		t.Errorf("another host opens the moved volume: %v", err)
	}
	c, err := s.open("vol-1", "n1", 1)
	must(t, err)
	wantContent(t, c, w.content)
}

// The cost of a move, and of the next snapshot, follows the written data.
func TestMoveKeepsHolesAndChanges(t *testing.T) {
	t.Parallel()
	const size = 1 << 40
	dir := t.TempDir()
	s := newSite(t, dir, twoPools(dir))
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: size, Encrypted: true}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	for n := range int64(8) {
		must(t, c.write(fill(1, 1), n*BlockSize))
	}
	s.snapshot(t, "vol-1", "snap-1")
	must(t, c.write(fill(1, 2), size-sector))
	if got := s.order("vol-1", MoveOrder{To: s.poolID(1)}); !got.Done || got.Copied > 4*BlockSize {
		t.Errorf("the move of 9 sectors ends with %+v", got)
	}
	data, err := os.Open(filepath.Join(dir, "other", "vol-1", "data"))
	must(t, err)
	defer data.Close()
	stored := make([]byte, sector)
	if _, err := data.Read(stored); err != nil || bytes.Equal(stored, fill(1, 1)) {
		t.Errorf("the copy is not encrypted: %v", err)
	}
	if got := AllocatedBytes(data.Name()); got > 4*BlockSize {
		t.Errorf("9 sectors take %d bytes", got)
	}
	reads(t, c, size-sector, 2)
	s.snapshot(t, "vol-1", "snap-2")
	if _, blocks, _ := s.Progress(t.Context(), "vol-1", "snap-2"); blocks != 1 {
		t.Errorf("the next snapshot has copied %d blocks, want 1", blocks)
	}
}

// TestMoveInterrupted starts a server on the files as they are after each step of a move.
func TestMoveInterrupted(t *testing.T) {
	t.Parallel()
	type state struct {
		step, dir string
		content   [sectors]uint32
	}
	var states []state
	var w *writer
	dir := t.TempDir()
	o := twoPools(dir)
	lossy := &lossyDisk{r: rand.New(rand.NewPCG(1, 1)), files: map[string]map[int64][][]byte{}}
	o.disk = lossy.note
	o.moveStep = func(step string) {
		if step != "staged" && step != "committed" && len(states) < 8 {
			w.scribble(3)
			must(t, w.flush())
		}
		states = append(states, state{step, t.TempDir(), w.content})
		lossy.copyAfterPowerLoss(t, dir, states[len(states)-1].dir)
	}
	s := newSite(t, dir, o)
	w = newWriter(t, s, 2)
	<-s.bases["snap-base"].filled
	s.moveTo("vol-1", 1)
	s.close()

	committed := false
	for _, at := range states {
		committed = committed || at.step == "committed"
		for _, fault := range []string{"crash", "power loss", "lost source", "lost destination"} {
			t.Run(at.step+"/"+fault, func(t *testing.T) {
				dir := t.TempDir()
				run(t, "cp", "-a", at.dir+"/.", dir)
				usable := true
				switch fault {
				case "lost source":
					must(t, os.RemoveAll(filepath.Join(dir, "volumes")))
					usable = committed && at.step != "committed"
				case "lost destination":
					must(t, os.RemoveAll(filepath.Join(dir, "other")))
					usable = !committed
				case "power loss":
					run(t, "sh", "-c", `rm -f "$0"/*/vol-1/now`, dir)
				}
				s := newSite(t, dir, twoPools(dir))
				defer s.close()
				if fault == "power loss" {
					must(t, s.Restarted(t.Context(), "vol-1", "n1", 1))
				}
				c, err := s.open("vol-1", "n1", 1)
				if (err == nil) != usable {
					t.Fatalf("opening it returns %v; should it be usable: %t", err, usable)
				}
				if usable {
					if got := s.order("vol-1", MoveOrder{To: s.poolID(1)}); !got.Done {
						t.Fatalf("the next move ends with %+v", got)
					}
					s.wantOnlyIn("vol-1", 1)
					wantContent(t, c, at.content)
					s.wantSnapshot(t, "snap-after", true, at.content)
				}
			})
		}
	}
	if !committed {
		t.Error("no state is after the commit")
	}
}

// copyAfterPowerLoss copies a directory, and loses unflushed writes in the copy.
func (l *lossyDisk) copyAfterPowerLoss(t *testing.T, from, to string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	run(t, "cp", "-a", from+"/.", to)
	copied := lossyDisk{r: l.r, files: map[string]map[int64][][]byte{}}
	for path, pages := range l.files {
		copied.files[to+strings.TrimPrefix(path, from)] = pages
	}
	copied.lose(t)
}

// A faultyPool passes the writes to a volume's data through a function.
type faultyPool struct {
	pool
	fault func(b []byte) ([]byte, error)
}

type faultyDisk struct {
	disk
	fault func(b []byte) ([]byte, error)
}

func (p faultyPool) open(id, name string) (disk, error) {
	d, err := p.pool.open(id, name)
	if err == nil && name == "data" {
		d = faultyDisk{d, p.fault}
	}
	return d, err
}

func (d faultyDisk) write(ctx context.Context, b []byte, off int64) error {
	b, err := d.fault(b)
	if err != nil {
		return err
	}
	return d.disk.write(ctx, b, off)
}

func TestMoveToBadDestination(t *testing.T) {
	t.Parallel()
	for want, fault := range map[string]func([]byte) ([]byte, error){
		"free space in":                func([]byte) ([]byte, error) { return nil, syscall.ENOSPC },
		"input/output error":           func([]byte) ([]byte, error) { return nil, syscall.EIO },
		"differ from what was written": func(b []byte) ([]byte, error) { return append([]byte{^b[0]}, b[1:]...), nil },
	} {
		dir := t.TempDir()
		s := newSite(t, dir, twoPools(dir))
		w, sound := newWriter(t, s, 3), s.backends[1].pool
		s.backends[1].pool = faultyPool{sound, fault}
		if got := s.order("vol-1", MoveOrder{To: s.poolID(1)}); got.Done || !strings.Contains(got.Failure, want) {
			t.Errorf("the move ends with %+v, want a failure with %q", got, want)
		}
		s.wantOnlyIn("vol-1", 0)
		s.backends[1].pool = sound
		s.moveTo("vol-1", 1)
		wantContent(t, w.client, w.content)
		s.close()
	}
}

// A destination that hangs during the switch does not hold up the guest.
func TestMoveToHangingDestination(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var w *writer
	var last sync.Once
	var hangs atomic.Bool
	o := twoPools(dir)
	o.moveStep = func(step string) {
		if step == "copied" {
			last.Do(func() {
				must(t, w.write(fill(1, 7), 0))
				w.content[0] = 7
				hangs.Store(true)
			})
		}
	}
	s := newSite(t, dir, o)
	defer s.close()
	w = newWriter(t, s, 3)
	s.backends[1].pool = faultyPool{s.backends[1].pool, func(b []byte) ([]byte, error) {
		if hangs.Swap(false) {
			w.scribble(5) // this write ends only after the guest's
		}
		return b, nil
	}}
	s.moveTo("vol-1", 1)
	wantContent(t, w.client, w.content)
}

// A move ends although its guest is faster than the destination.
func TestMoveConverges(t *testing.T) {
	t.Parallel()
	const pages = 1024
	dir := t.TempDir()
	s := newSite(t, dir, twoPools(dir))
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: pages * BlockSize}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	s.backends[1].pool = faultyPool{s.backends[1].pool, func(b []byte) ([]byte, error) {
		time.Sleep(10 * time.Millisecond)
		return b, nil
	}}
	var want [pages]uint32
	var guest sync.WaitGroup
	write := func(n uint32) {
		want[n*389%pages] = n
		if err := c.write(fill(1, n), int64(n*389%pages)*BlockSize); err != nil {
			t.Error(err)
		}
	}
	for n := range uint32(pages) {
		write(n + 1)
	}
	ctx, stop := context.WithCancel(t.Context())
	guest.Go(func() {
		for n := uint32(1); ctx.Err() == nil && !t.Failed(); n++ {
			if write(n); n%8 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
	})
	s.moveTo("vol-1", 1)
	stop()
	guest.Wait()
	for page, n := range want {
		reads(t, c, int64(page)*BlockSize, n)
	}
}

// TestMoveSteered changes the order or the volume in the middle of a move.
func TestMoveSteered(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(*testing.T, *site, *writer){
		"resume": func(_ *testing.T, s *site, _ *writer) { s.moveTo("vol-1", 1) },
		"cancel": func(t *testing.T, s *site, _ *writer) {
			s.order("vol-1", MoveOrder{})
			s.wantOnlyIn("vol-1", 0)
		},
		"remove the copy's file": func(t *testing.T, s *site, _ *writer) {
			must(t, os.Remove(s.backends[1].localPath("vol-1", "data")))
			if got := s.order("vol-1", MoveOrder{To: s.poolID(1)}); got.Done {
				t.Errorf("the move ends with %+v", got)
			}
			s.wantOnlyIn("vol-1", 0)
		},
		"snapshot": func(t *testing.T, s *site, w *writer) {
			must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
			frozen := w.content
			w.scribble(10)
			s.moveTo("vol-1", 1)
			s.wantSnapshot(t, "snap-1", false, frozen)
			s.wantSnapshot(t, "snap-2", false, w.content)
		},
		"grow and change hands": func(t *testing.T, s *site, w *writer) {
			must(t, errors.Join(s.Make(t.Context(), Spec{ID: "vol-1", Size: 2 << 30}), s.Fence(t.Context(), "vol-1", "n2", 2)))
			c, err := s.open("vol-1", "n2", 2)
			must(t, err)
			must(t, c.write(fill(1, 9), 2<<30-sector))
			s.moveTo("vol-1", 1)
			reads(t, c, 2<<30-sector, 9)
			w.client = c
		},
		"delete": func(t *testing.T, s *site, w *writer) {
			must(t, s.Fence(t.Context(), "vol-1", "", 2))
			tier.Wait(t, time.Minute, "it is deleted", func() error { return s.Delete(t.Context(), "vol-1") })
			s.wantOnlyIn("vol-1", -1)
			w.client = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, created := t.TempDir(), make(chan struct{})
			o := twoPools(dir)
			o.moveStep = func(step string) {
				if step == "created" {
					close(created)
				}
			}
			s := newSite(t, dir, o)
			defer s.close()
			w := newWriter(t, s, 3)
			_, err := s.Move(atOnce, "vol-1", MoveOrder{To: s.poolID(1), Rate: 1})
			<-created
			got, err2 := s.Move(t.Context(), "vol-1", MoveOrder{To: s.poolID(1), Paused: true})
			if must(t, errors.Join(err, err2)); got.Done || got.Copied > 0 || got.Total == 0 {
				t.Fatalf("a move that is limited and then paused has %+v", got)
			}
			w.scribble(10)
			if then(t, s, w); w.client != nil {
				wantContent(t, w.client, w.content)
			}
		})
	}
}

func TestTwoActiveCopies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSite(t, dir, twoPools(dir))
	w := newWriter(t, s, 3)
	s.close()
	first := filepath.Join(s.Dir, "vol-1")
	run(t, "cp", "-a", first, s.backends[1].Dir)
	s = newSite(t, dir, twoPools(dir))
	defer s.close()
	if _, err := s.open("vol-1", "n1", 1); !errors.Is(err, ErrMissing) {
		t.Errorf("opening one of two copies returns %v", err)
	}
	must(t, os.RemoveAll(first))
	c, err := s.open("vol-1", "n1", 1)
	must(t, err)
	wantContent(t, c, w.content)
}

func TestBrokenFurtherPool(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "other", "lock"), 0o700))
	s := newSite(t, dir, twoPools(dir))
	defer s.close()
	w := newWriter(t, s, 3)
	if wantContent(t, w.client, w.content); len(s.opt.Troubles.All()) != 1 {
		t.Errorf("the troubles are %v, want the second pool", s.opt.Troubles.All())
	}
}

// A fullPool takes no metadata once it is full.
type fullPool struct {
	pool
	full *atomic.Bool
}

func (p fullPool) keep(a about) error {
	if p.full.Load() {
		return syscall.ENOSPC
	}
	return p.pool.keep(a)
}

func TestMoveFromSourceThatFills(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	dir := t.TempDir()
	o := twoPools(dir)
	o.moveStep = func(string) { full.Store(true) }
	s := newSite(t, dir, o)
	defer s.close()
	s.pool = fullPool{s.pool, &full}
	w := newWriter(t, s, 3)
	got := s.order("vol-1", MoveOrder{To: s.poolID(1)})
	if !strings.Contains(got.Failure, s.Dir) || strings.Contains(got.Failure, s.backends[1].Dir) || len(got.Strays) > 0 {
		t.Errorf("the move ends with %+v, want a failure that names only the source", got)
	}
	s.wantOnlyIn("vol-1", 0)
	w.scribble(5)
	wantContent(t, w.client, w.content)

	full.Store(false)
	must(t, s.Make(t.Context(), Spec{ID: "vol-closed", Size: BlockSize}))
	full.Store(true)
	if got := s.order("vol-closed", MoveOrder{To: s.poolID(1)}); !strings.Contains(got.Failure, s.Dir) {
		t.Errorf("the move of a closed volume ends with %+v, want a failure that names the source", got)
	}
}

func TestSamePoolTwice(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink(".", filepath.Join(dir, "link")))
	_, err := Open(Options{Dir: dir, More: []Location{{Dir: filepath.Join(dir, "link")}}})
	if err == nil || !strings.Contains(err.Error(), "are the same") {
		t.Errorf("Open = %v, want a refusal", err)
	}
}
