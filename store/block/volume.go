package block

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// An about is what is known about a volume.
type about struct {
	ID   string
	Size int64
	Base string `json:",omitempty"` // the snapshot that it was made of

	Encrypted bool   `json:",omitempty"`
	PlainBase bool   `json:",omitempty"`
	Key       []byte `json:",omitempty"` // sealed

	lease                   // see Fence
	Guests map[string]lease `json:",omitempty"` // the leases of guests that share it

	// Since is the snapshot that changes are relative to. Which GiBs may have any is in
	// the files changed-First to changed-Last.
	Since       string `json:",omitempty"`
	First, Last int

	Snapshot string `json:",omitempty"` // that is being made
	Frozen   bool   `json:",omitempty"` // the table says what it needs

	// With are all snapshots that have the instant of Snapshot: none counts before all are Frozen.
	With []string `json:",omitempty"`

	Blocks int64  `json:",omitempty"` // that it needed
	Lost   string `json:",omitempty"` // the last snapshot that was given up; see ErrLost

	// Boot is of the host when the volume was last opened: the table is good for that
	// one. When it was closed well it is good for any, and Boot is "".
	Boot string `json:",omitempty"`
}

// be has a volume be what it should, of which there was nothing before.
func (a *about) be(want Spec) {
	a.Size, a.Base, a.Since = want.Size, want.Snapshot, want.Snapshot
	a.Encrypted, a.PlainBase = want.Encrypted, want.PlainBase
}

// A volume is one of a Server's.
type volume struct {
	s   *Server
	dir string // has its files that are good for this life of the host
	of  string // about.Base

	mu       sync.Mutex // of about, and of who has it open
	about    about
	loan     loan // to a host where its machine is to go on
	gone     bool
	copies   string // the last snapshot that this process has begun to copy
	attached map[*attachment]bool
	users    int    // attachments and others who need its files
	vault    *vault // once it was needed

	// Files, while it has users: first those of the pool, then those that are good for this
	// life of the host.
	data, sure disk
	changed    disk // changed-Last
	save       localFile
	now        *table
	base       *base

	gate   sync.RWMutex // writes have it for reading, and the beginning of a snapshot for writing
	blocks [64]sync.Mutex

	syncMu sync.Mutex     // of one flush at a time, where there is a base
	newMu  sync.Mutex     // of fresh and active
	fresh  map[int64]bool // blocks of which data has more than sure says
	active map[int64]bool // GiBs that changed-Last names
}

func (v *volume) path(name string) string { return filepath.Join(v.dir, name) }

func changedFile(n int) string { return fmt.Sprintf("changed-%d", n) }

// volume returns what a is about.
func (s *Server) volume(a about) *volume {
	return &volume{s: s, dir: filepath.Join(s.opt.Dir, a.ID), of: a.Base, about: a, attached: map[*attachment]bool{}}
}

// made reports whether the volume has a size, and not a lease alone.
func (v *volume) made() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.about.Size > 0
}

// begin gives a volume that had only a lease what it should have, and any its key.
func (v *volume) begin(ctx context.Context, want Spec) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.about.Size > 0 {
		return v.unlock(ctx)
	}
	if err := v.s.pool.resize(v.about.ID, want.Size); err != nil {
		return err
	}
	was := v.about
	v.about.be(want)
	if err := v.keep(); err != nil {
		v.about = was
		return err
	}
	v.s.mu.Lock()
	v.of = want.Snapshot
	v.s.mu.Unlock()
	return v.unlock(ctx)
}

// keep writes what is known about the volume.
func (v *volume) keep() error { return v.s.pool.keep(v.about) }

// use opens the files for somebody, who calls leave when done. v.mu is held.
func (v *volume) use(ctx context.Context) (err error) {
	if v.gone || v.about.Size == 0 {
		return fmt.Errorf("%s: %w", v.about.ID, ErrNoVolume)
	}
	if err := v.unlock(ctx); err != nil {
		return err
	}
	if v.users++; v.users > 1 {
		return nil
	}
	defer func() {
		if err != nil {
			v.users--
			v.closeFiles()
		}
	}()
	if v.about.Base != "" {
		if v.base, err = v.s.base(ctx, v.about.Base); err != nil {
			return err
		}
	}
	for name, to := range map[string]*disk{"data": &v.data, "sure": &v.sure, changedFile(v.about.Last): &v.changed} {
		if *to, err = v.s.pool.open(v.about.ID, name); err != nil {
			return err
		}
	}
	save, err := openFile(v.path("save"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	v.save = localFile{save, v.s, true}
	now, err := openFile(v.path("now"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	known := v.about.Boot == v.s.boot || v.about.Boot == ""
	if !known {
		err = now.Truncate(0)
	}
	if err == nil {
		v.now, err = openTable(now, v.about.Size/BlockSize)
	}
	if err != nil {
		return errors.Join(err, now.Close())
	}
	v.fresh = map[int64]bool{}
	switch {
	case !known:
		err = v.recover()
	case v.about.Boot != "": // the last process died, and what was fresh with it
		for b := v.now.next(0, ownAll); b >= 0; b = v.now.next(b+1, ownAll) {
			v.fresh[b] = true
		}
	}
	if err == nil {
		v.active, err = v.activeIn(v.changed)
	}
	if err == nil && v.about.Snapshot != "" && !v.about.Frozen { // it never began
		err = v.thaw()
	}
	if err != nil || v.about.Boot == v.s.boot {
		return err
	}
	v.about.Boot = v.s.boot
	return v.keep()
}

// leave ends use.
func (v *volume) leave() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.left()
}

// left is leave while v.mu is held. The last one to leave has all of the volume on the disk.
func (v *volume) left() {
	if v.users--; v.users > 0 {
		return
	}
	if v.gone { // since its snapshot was complete
		v.closeFiles()
		return
	}
	err := v.trySync()
	if err == nil { // with what a snapshot needs that is being made
		err = errors.Join(v.save.sync(), v.now.file.Sync())
	}
	if err == nil && v.s.opt.Ceph == "" { // which has no tables: this host's is good for nobody else
		v.about.Boot = ""
		err = v.keep()
	}
	if err != nil { // the table counts for this life of the host
		v.s.opt.Troubles.Set("volume "+v.about.ID, err, "see to the disk of "+v.s.opt.Dir)
	}
	v.closeFiles()
}

func (v *volume) closeFiles() {
	for _, f := range []*disk{&v.data, &v.sure, &v.changed} {
		if *f != nil {
			(*f).close() // all that counts was synced
			*f = nil
		}
	}
	if v.save.File != nil {
		v.save.Close()
		v.save.File = nil
	}
	if v.now != nil {
		v.now.file.Close()
		v.now = nil
	}
	if v.base != nil {
		v.s.leave(v.base)
		v.base = nil
	}
}

// recover makes the table anew after the host went down. What a snapshot needed that
// was being made is not known any more.
func (v *volume) recover() error {
	sure, err := readAll(v.sure, v.about.Size/BlockSize)
	if err != nil {
		return err
	}
	for b, own := range sure {
		if own != 0 {
			if err := v.now.change(int64(b), uint32(own), 0); err != nil {
				return err
			}
		}
	}
	if err := v.changeActive(); err != nil {
		return err
	}
	if v.about.Snapshot != "" {
		v.about.Lost, v.about.Snapshot, v.about.Frozen = v.about.Snapshot, "", false
	}
	return v.save.Truncate(0)
}

// changeActive has all blocks count as changed that may be, by what is durable.
func (v *volume) changeActive() (err error) {
	for n := v.about.First; n <= v.about.Last; n++ {
		f := v.changed
		if n < v.about.Last {
			if f, err = v.s.pool.open(v.about.ID, changedFile(n)); err != nil {
				return err
			}
			defer f.close()
		}
		active, err := v.activeIn(f)
		if err != nil {
			return err
		}
		for gib := range active {
			for b := gib * partBlocks; b < min((gib+1)*partBlocks, v.about.Size/BlockSize); b++ {
				if err := v.now.change(b, isChanged, 0); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// activeIn returns the GiBs that a file changed-N names.
func (v *volume) activeIn(f disk) (map[int64]bool, error) {
	b, err := readAll(f, (v.about.Size/BlockSize+partBlocks-1)/partBlocks)
	out := map[int64]bool{}
	for gib, is := range b {
		if is != 0 {
			out[int64(gib)] = true
		}
	}
	return out, err
}

// readAll reads n bytes of a file: behind its end they are 0.
func readAll(f disk, n int64) ([]byte, error) {
	b := make([]byte, n)
	err := f.read(context.Background(), b, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b, err
}

// grow makes the volume larger. Who has it open comes again, and sees that.
func (v *volume) grow(size int64) error {
	v.mu.Lock()
	if size <= v.about.Size || size%BlockSize != 0 || v.gone {
		defer v.mu.Unlock()
		if v.gone || size%BlockSize != 0 {
			return fmt.Errorf("%s can't have %d bytes", v.about.ID, size)
		}
		return nil // it never shrinks
	}
	if err := v.s.pool.resize(v.about.ID, size); err != nil {
		v.mu.Unlock()
		return err
	}
	was := v.about.Size
	v.about.Size = size
	if err := v.keep(); err != nil {
		v.about.Size = was
		v.mu.Unlock()
		return err
	}
	if v.now != nil {
		v.now.grow(size / BlockSize)
	}
	v.mu.Unlock()
	v.hangUp(func(*attachment) bool { return true })
	return nil
}
