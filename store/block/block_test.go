package block

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/scripts/tier"
)

const (
	sector  = 4 << 10 // that the tests write as a whole
	sectors = 8 * BlockSize / sector
)

// fill returns n sectors that say which write they are of.
func fill(n int, write uint32) []byte {
	return bytes.Repeat([]byte{byte(write), byte(write >> 8), byte(write >> 16), 1}, n*sector/4)
}

// writeOf returns which write a sector is of: 0 for one of zeros.
func writeOf(t *testing.T, b []byte) uint32 {
	t.Helper()
	if bytes.Equal(b, make([]byte, sector)) {
		return 0
	}
	w := uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16
	if !bytes.Equal(b, fill(1, w)) {
		t.Fatalf("a sector is torn: it begins with %x", b[:16])
	}
	return w
}

// contentOf returns which write each sector of a snapshot is of.
func (s *site) contentOf(t *testing.T, snapshot string, encrypted bool) (out []uint32) {
	t.Helper()
	var v *vault
	if encrypted {
		key, err := testKey(t.Context(), "")
		must(t, err)
		v, err = newVault(key)
		must(t, err)
	}
	for n := range int64(sectors * sector / BlockSize) {
		b, err := s.objects.Disks().ReadBlock(t.Context(), snapshot, n)
		must(t, err)
		v.decrypt(b, n*BlockSize)
		for at := 0; at < len(b); at += sector {
			out = append(out, writeOf(t, b[at:at+sector]))
		}
	}
	return out
}

// snapshot makes one, and waits until it is complete.
func (s *site) snapshot(t *testing.T, volume, id string) {
	t.Helper()
	must(t, s.Freeze(t.Context(), map[string]string{volume: id}))
	s.wait(t, volume, id)
}

func (s *site) wait(t *testing.T, volume, id string) {
	t.Helper()
	for {
		done, total, err := s.Progress(t.Context(), volume, id)
		must(t, err)
		if done == total {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// A history has what each sector may be: the last write that was flushed, and all since.
type history [sectors][]uint32

func (h *history) write(at, n int, w uint32) {
	for i := at; i < at+n; i++ {
		h[i] = append(h[i], w)
	}
}

func (h *history) flush() {
	for i := range h {
		h[i] = h[i][len(h[i])-1:]
	}
}

func (h *history) last() (out []uint32) {
	for _, v := range h {
		out = append(out, v[len(v)-1])
	}
	return out
}

// TestPowerLoss takes the power away from hosts that have volumes in a directory.
func TestPowerLoss(t *testing.T) {
	t.Parallel()
	seeds := uint64(4)
	if tier.Full() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			lossy := &lossyDisk{r: rand.New(rand.NewPCG(seed, 1)), files: map[string]map[int64][][]byte{}}
			testLives(t, t.TempDir(), Options{disk: lossy.note}, seed, lossy)
		})
	}
}

// testLives writes at random, makes snapshots, and has the server die, or its host lose its
// power: each sector is then what it was at the last flush, or was since, and the next
// snapshot has what the volume has. When only the server dies, nothing is lost.
func testLives(t *testing.T, dir string, o Options, seed uint64, lossy *lossyDisk) {
	r := rand.New(rand.NewPCG(seed, 0))
	o.Keys, o.Key = testKey, make([]byte, 32)
	s := newSite(t, dir, o)
	based, encrypted := seed%2 == 0, seed%3 > 0
	first := encrypted && (!based || seed%3 == 1) // else what it is based on is not
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: sectors * sector, Encrypted: first}))
	var h history
	h.write(0, sectors, 0)
	write := uint32(0)
	id, boot := "vol-0", s.boot
	if based {
		c, err := s.open(id, "", 0)
		must(t, err)
		for at := 0; at < sectors; at += 3 {
			write++
			must(t, c.write(fill(1, write), int64(at)*sector))
			h.write(at, 1, write)
		}
		s.snapshot(t, id, "snap-base")
		id = "vol-1"
		must(t, s.Make(t.Context(), Spec{ID: id, Size: sectors * sector, Snapshot: "snap-base",
			Encrypted: encrypted, PlainBase: encrypted && !first}))
		h.flush()
	}
	for life := range 4 {
		c, err := s.open(id, "", 0)
		must(t, err)
		for range 60 {
			n := 1 + r.IntN(40)
			at := r.IntN(sectors - n)
			switch r.IntN(10) {
			case 0:
				must(t, c.flush())
				h.flush()
			case 1:
				must(t, c.zero(int64(at)*sector, n*sector, r.IntN(2) == 0))
				h.write(at, n, 0)
			case 2:
				if r.IntN(4) == 0 {
					write++
					id2 := fmt.Sprintf("snap-%d-%d", life, write)
					want := h.last()
					must(t, s.Freeze(t.Context(), map[string]string{id: id2}))
					must(t, c.write(fill(1, write), 0)) // it counts no more
					h.write(0, 1, write)
					s.wait(t, id, id2)
					if got := s.contentOf(t, id2, encrypted); !slices.Equal(got, want) {
						t.Fatalf("%s has\n%v\nwhen the volume had\n%v", id2, got, want)
					}
				}
			default:
				write++
				must(t, c.write(fill(n, write), int64(at)*sector))
				h.write(at, n, write)
			}
		}
		// The next life begins.
		reboots := lossy != nil || life%2 == 0
		if lossy != nil {
			lossy.lose(t)
		}
		if !reboots || o.Ceph != "" { // which has every acknowledged write
			h.flush()
		}
		s.abandon()
		must(t, s.objects.Close())
		s = newSite(t, dir, o)
		if reboots {
			boot = fmt.Sprint("life ", life)
		}
		s.boot = boot
		if reboots && o.Ceph == "" {
			must(t, s.Restarted(t.Context(), id, "", 0))
		}
		c, err = s.open(id, "", 0)
		must(t, err)
		b := make([]byte, sectors*sector)
		c.readInParts(t, b)
		for i := range h {
			w := writeOf(t, b[i*sector:(i+1)*sector])
			if !slices.Contains(h[i], w) {
				t.Fatalf("life %d: sector %d is of write %d; it could be of %v", life, i, w, h[i])
			}
			h[i] = []uint32{w}
		}
		next := fmt.Sprint("snap-after-", life)
		s.snapshot(t, id, next)
		if got, want := s.contentOf(t, next, encrypted), h.last(); !slices.Equal(got, want) {
			t.Fatalf("life %d: the snapshot has\n%v\nand the volume\n%v", life, got, want)
		}
		must(t, c.flush())
	}
	s.close()
}

// abandon ends a Server as if its process had died: it writes nothing any more.
func (s *site) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.volumes {
		v.mu.Lock()
		v.settled.Store(true)
		v.users += 1000 // nobody is the last to leave
		if v.now != nil {
			unlock(v.now.file, v.save.File)
		}
		for _, d := range []disk{v.data, v.sure, v.changed, v.flushed} {
			if f, ok := d.(localFile); ok {
				unlock(f.File)
			}
		}
		v.mu.Unlock()
	}
	for _, b := range s.bases {
		if b.data != nil {
			unlock(b.data, b.now.file)
		}
	}
	if s.opt.disk != nil { // otherwise a fill that is still running may be reading it
		s.opt.disk = nil
	}
	s.cancel()
	if p, ok := s.pool.(*ceph); ok {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, m := range p.images {
			m.abandon()
		}
	} else {
		s.pool.close()
	}
}

// unlock gives up locks, as a file server does for a host that it does not hear of.
func unlock(files ...*os.File) {
	for _, f := range files {
		unix.Flock(int(f.Fd()), unix.LOCK_UN)
	}
}

// A lossyDisk loses what was not flushed when the power goes: each page is then as it
// was at the last flush, or at any time since.
type lossyDisk struct {
	mu    sync.Mutex
	r     *rand.Rand
	files map[string]map[int64][][]byte // earlier contents of pages, by path
}

func (l *lossyDisk) note(f *os.File, off, n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 {
		delete(l.files, f.Name())
		return
	}
	pages := l.files[f.Name()]
	if pages == nil {
		pages = map[int64][][]byte{}
		l.files[f.Name()] = pages
	}
	for p := off / sector; p*sector < off+n; p++ {
		b := make([]byte, sector)
		k, _ := f.ReadAt(b, p*sector)
		pages[p] = append(pages[p], b[:k])
	}
}

func (l *lossyDisk) lose(t *testing.T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for path, pages := range l.files {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		must(t, err)
		for p, was := range pages {
			if i := l.r.IntN(len(was) + 1); i < len(was) {
				b := make([]byte, sector) // what was behind the end of the file then is zeros
				if fi, err := f.Stat(); err == nil {
					b = b[:max(0, min(sector, fi.Size()-p*sector))]
				}
				copy(b, was[i])
				_, err := f.WriteAt(b, p*sector)
				must(t, err)
			}
		}
		must(t, f.Close())
	}
	clear(l.files)
}

// testLease has a volume change hands: who has lost it is refused, also when it comes late.
func testLease(t *testing.T, dir string, r *rig) {
	s := newSite(t, dir, r.options)
	defer s.close()
	ctx := t.Context()
	must(t, s.Make(ctx, Spec{ID: "vol-1", Size: BlockSize}))
	must(t, s.Fence(ctx, "vol-1", "n1", 1))
	first, err := s.open("vol-1", "n1", 1)
	must(t, err)
	must(t, first.write(fill(1, 1), 0))
	if _, err := s.open("vol-1", "n2", 2); !errors.Is(err, ErrFenced) {
		t.Errorf("n2 opens what n1 has open: %v", err)
	}
	must(t, s.Fence(ctx, "vol-1", "n2", 2))
	if err := first.write(fill(1, 2), 0); err == nil {
		t.Error("n1 writes after n2 got the lease")
	}
	for _, late := range []struct {
		host  string
		epoch uint64
	}{{"n1", 1}, {"n1", 2}, {"n2", 1}} {
		if _, err := s.open("vol-1", late.host, late.epoch); !errors.Is(err, ErrFenced) {
			t.Errorf("%s opens it with epoch %d: %v", late.host, late.epoch, err)
		}
	}
	if err := s.Fence(ctx, "vol-1", "n1", 2); !errors.Is(err, ErrFenced) {
		t.Errorf("an older word counts: %v", err)
	}
	second, err := s.open("vol-1", "n2", 2)
	must(t, err)
	b := make([]byte, sector)
	must(t, second.read(b, 0))
	if writeOf(t, b) != 1 {
		t.Error("what n1 wrote is lost")
	}
	if err := s.Delete(ctx, "vol-1"); !errors.Is(err, ErrBusy) {
		t.Errorf("it is deleted while it is open: %v", err)
	}
	must(t, s.Fence(ctx, "vol-1", "", 3))
	must(t, s.Delete(ctx, "vol-1"))
	if _, err := os.Stat(filepath.Join(s.opt.Dir, "vol-1")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("what is left of it: %v", err)
	}
}

// testGrow has a volume grow while it is open: who has it comes again, and sees that.
func testGrow(t *testing.T, dir string, r *rig) {
	s := newSite(t, dir, r.options)
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	if err := c.write(fill(1, 1), BlockSize); err == nil {
		t.Error("it takes more than its size")
	}
	must(t, c.write(fill(1, 1), 0))
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 3 << 30}))
	if c, err = s.open("vol-1", "", 0); err != nil || c.size != 3<<30 {
		t.Fatal(c, err)
	}
	must(t, c.write(fill(1, 2), 3<<30-sector))
	b := make([]byte, sector)
	must(t, c.read(b, 0))
	if writeOf(t, b) != 1 {
		t.Error("what it had before is lost")
	}
}

// testKill kills the process of a server again and again, while a client writes and
// snapshots are made: what was written is there, flushed or not.
func testKill(t *testing.T, dir string, rig *rig) {
	r := rand.New(rand.NewPCG(1, 1))
	var want [sectors]uint32
	write := uint32(0)
	var flying [sectors]bool // nobody knows
	for life := range 12 {
		p := startAlone(t, dir, rig.options)
		c := p.connect(t)
		b := make([]byte, sectors*sector)
		must(t, c.read(b, 0))
		for i := range want {
			if w := writeOf(t, b[i*sector:(i+1)*sector]); w != want[i] && !flying[i] {
				t.Fatalf("life %d: sector %d is of write %d, not %d", life, i, w, want[i])
			} else {
				want[i] = w
			}
			flying[i] = false
		}
		stop := time.AfterFunc(time.Duration(20+r.IntN(100))*time.Millisecond, p.kill)
		for {
			write++
			n := 1 + r.IntN(30)
			at := r.IntN(sectors - n)
			if err := c.write(fill(n, write), int64(at)*sector); err != nil {
				for i := at; i < at+n; i++ {
					flying[i] = true
				}
				break
			}
			for i := at; i < at+n; i++ {
				want[i] = write
			}
		}
		stop.Stop()
		p.kill()
		p.wait()
	}
	// All snapshots that were begun become complete, and the last one has it all.
	s := newSite(t, dir, rig.options)
	defer s.close()
	for {
		err := s.Freeze(t.Context(), map[string]string{"vol-1": "snap-last"})
		if err == nil {
			break
		}
		if !errors.Is(err, ErrBusy) {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
	}
	s.wait(t, "vol-1", "snap-last")
	got := s.contentOf(t, "snap-last", false)
	for i, w := range want {
		if got[i] != w && !flying[i] {
			t.Errorf("sector %d of the snapshot is of write %d, not %d", i, got[i], w)
		}
	}
}
