package block

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	copiers   = 16 // blocks of a snapshot that are copied at once
	copyAgain = 5 * time.Second
)

// Freeze begins snapshots of volumes, all at one instant: all has the id of each one's by
// its volume's. When it returns, each will have what its volume had then, whatever is
// written from now on. ErrBusy says that another snapshot of one of them is being made.
func (s *Server) Freeze(ctx context.Context, all map[string]string) (err error) {
	var begin []*volume
	for _, id := range slices.Sorted(maps.Keys(all)) { // in one order: nobody waits for each other
		v, err := s.find(id)
		if err != nil {
			return err
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		switch a := &v.about; {
		case a.Snapshot == all[id] && a.Frozen, a.Since == all[id], a.Lost == all[id]:
			continue // it was before
		case a.Snapshot != "" && a.Snapshot != all[id]:
			return fmt.Errorf("%s is being copied to %s: %w", id, a.Snapshot, ErrBusy)
		}
		if err := v.use(ctx); err != nil { // until its snapshot is complete
			return err
		}
		defer func() {
			if !v.about.Frozen {
				err = errors.Join(err, v.thaw())
				v.left()
			}
		}()
		if err := v.prepare(ctx, all[id]); err != nil {
			return fmt.Errorf("snapshot %s of %s: %w", all[id], id, err)
		}
		begin = append(begin, v)
	}
	if err := freeze(begin); err != nil {
		return err
	}
	with := slices.Sorted(maps.Values(all))
	for _, v := range begin {
		v.about.Frozen, v.about.With, v.about.Blocks = true, with, v.now.count(isWanted)
		if err := v.keep(); err != nil {
			for _, v := range begin {
				v.about.Frozen = false
			}
			return err
		}
	}
	for _, v := range begin {
		v.copy()
	}
	return nil
}

// freeze is the instant of a snapshot: nobody writes.
func freeze(all []*volume) error {
	for _, v := range all {
		v.gate.Lock()
		defer v.gate.Unlock()
	}
	for _, v := range all {
		err := v.now.all(func(_ int64, word uint32) uint32 {
			if word&isChanged != 0 {
				word = word&^isChanged | isWanted
			}
			return word &^ isSaved
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// thaw gives a snapshot up that has not begun: what it would have copied has changed
// since the one before. v.mu is held.
func (v *volume) thaw() error {
	v.gate.Lock()
	defer v.gate.Unlock()
	err := v.now.all(func(_ int64, word uint32) uint32 {
		if word&isWanted != 0 {
			word = word&^(isWanted|isSaved) | isChanged
		}
		return word
	})
	if err != nil {
		return err
	}
	v.about.Snapshot = ""
	return v.keep()
}

// unfreeze has snapshots begin anew that have one instant with others, when the last process
// died before it had noted that of all of them.
func (s *Server) unfreeze() {
	half := map[string]bool{}
	for _, v := range s.volumes {
		half[v.about.Snapshot] = !v.about.Frozen
	}
	for _, v := range s.volumes {
		if v.about.Frozen && slices.ContainsFunc(v.about.With, func(id string) bool { return half[id] }) {
			v.about.Frozen = false
			s.opt.Troubles.Note("snapshot "+v.about.Snapshot, v.keep(), "")
		}
	}
}

// resume goes on with a snapshot that the last process has begun.
func (v *volume) resume() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.about.Snapshot == "" || v.about.Snapshot == v.copies {
		return nil
	}
	if err := v.use(v.s.ctx); err != nil {
		return err
	}
	if v.about.Snapshot == "" { // it had not begun, or is lost
		v.left()
		return nil
	}
	v.copy()
	return nil
}

// copy copies what the snapshot needs, and leaves then. v.mu is held.
func (v *volume) copy() {
	id := v.about.Snapshot
	v.copies = id
	v.s.running.Go(func() {
		v.copyOut(v.s.ctx, id)
		v.leave()
	})
}

// prepare does for a snapshot what may take its time. v.mu is held.
func (v *volume) prepare(ctx context.Context, snapshot string) error {
	parent := v.about.Since
	if v.about.PlainBase && parent == v.about.Base { // which has nothing encrypted
		parent = ""
	}
	has, err := v.s.opt.Snapshots.Begin(ctx, snapshot, parent, v.about.Size)
	if err != nil {
		return err
	}
	if !has && v.about.Since != "" { // what it was relative to is gone: it needs all there is
		if err := v.changeAll(); err != nil {
			return err
		}
	}
	v.about.Snapshot, v.about.Frozen = snapshot, false
	v.about.Last++
	if err := v.s.pool.erase(v.about.ID, changedFile(v.about.Last)); err != nil {
		return err
	}
	f, err := v.s.pool.open(v.about.ID, changedFile(v.about.Last))
	if err != nil {
		return err
	}
	// What has changed lately will again: then nobody has to wait until the disk knows.
	active := map[int64]bool{}
	for n := v.now.next(0, isChanged); n >= 0; n = v.now.next((n/partBlocks+1)*partBlocks, isChanged) {
		active[n/partBlocks] = true
		if err := f.write(ctx, []byte{1}, n/partBlocks); err != nil {
			return errors.Join(err, f.close())
		}
	}
	if err := errors.Join(f.sync(), v.keep()); err != nil {
		return errors.Join(err, f.close())
	}
	// From now on both files name what changes, for it may come before the instant or after.
	v.newMu.Lock()
	defer v.newMu.Unlock()
	v.changed.close()
	v.changed, v.active = f, active
	return nil
}

// changeAll has all blocks count as changed that may be other than zeros.
func (v *volume) changeAll() error {
	if v.base != nil {
		for n := range v.base.size / BlockSize {
			if err := v.now.change(n, isChanged, 0); err != nil {
				return err
			}
		}
	}
	for off := int64(0); ; {
		from, to, err := v.data.extent(off)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		off = to
		for n := from / BlockSize; n*BlockSize < off; n++ {
			if err := v.now.change(n, isChanged, 0); err != nil {
				return err
			}
		}
	}
}

// saveBlock keeps what a block was at the instant of a snapshot, for it is about to
// change. Its lock is held.
func (v *volume) saveBlock(ctx context.Context, block int64) error {
	b := bufferOf(BlockSize)
	defer free(b)
	if err := v.read(ctx, b, block*BlockSize); err != nil {
		return err
	}
	v.vault.encrypt(b, block*BlockSize)
	if err := v.save.write(ctx, b, block*BlockSize); err != nil {
		return err
	}
	return v.now.change(block, isSaved, 0)
}

// frozen returns what a block was at the instant of the snapshot.
func (v *volume) frozen(ctx context.Context, block int64, b []byte) error {
	lock := &v.blocks[block%int64(len(v.blocks))]
	lock.Lock()
	defer lock.Unlock()
	if v.now.get(block)&isSaved != 0 {
		err := v.save.read(ctx, b, block*BlockSize)
		if err == nil {
			v.vault.decrypt(b, block*BlockSize)
		}
		return err
	}
	return v.read(ctx, b, block*BlockSize)
}

// copyOut copies what the snapshot needs that has begun. What fails is tried again
// until ctx ends.
func (v *volume) copyOut(ctx context.Context, id string) {
	what := "snapshot " + id
	for {
		err := v.tryCopy(ctx, id)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errUnreadable) {
			v.s.opt.Troubles.Set("volume "+v.about.ID, err, "see to the disk of "+v.s.opt.Dir)
			err = v.giveUp()
		}
		v.s.opt.Troubles.Note(what, err, "")
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(copyAgain):
		}
	}
}

// errUnreadable is what no further try will mend.
var errUnreadable = errors.New("the disk can't read it")

// giveUp ends a snapshot that has begun. The next one needs what that has copied, too.
func (v *volume) giveUp() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.changeActive(); err != nil {
		return err
	}
	v.about.Lost, v.about.Frozen = v.about.Snapshot, false
	if err := errors.Join(v.thaw(), v.save.Truncate(0)); err != nil { // it is over all the same
		slog.Warn("a snapshot that was given up is not tidied away", "volume", v.about.ID, "err", err)
	}
	return nil
}

var zeros [BlockSize]byte

func (v *volume) tryCopy(ctx context.Context, id string) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(copiers)
	for n := v.now.next(0, isWanted); n >= 0 && gctx.Err() == nil; n = v.now.next(n+1, isWanted) {
		g.Go(func() error {
			if err := v.bring(gctx, n*BlockSize, BlockSize); err != nil { // no write must wait for that
				return err
			}
			b := bufferOf(BlockSize)
			defer free(b)
			if err := v.frozen(gctx, n, b); errors.Is(err, syscall.EIO) {
				return fmt.Errorf("block %d: %w: %w", n, errUnreadable, err)
			} else if err != nil {
				return fmt.Errorf("read %s: %w", v.about.ID, err)
			}
			content := b
			if bytes.Equal(b, zeros[:]) {
				content = nil
			}
			v.vault.encrypt(content, n*BlockSize)
			if err := v.s.opt.Snapshots.WriteBlock(gctx, id, n, content); err != nil {
				return err
			}
			return v.now.change(n, 0, isWanted|isSaved)
		})
	}
	if err := cmp.Or(g.Wait(), ctx.Err()); err != nil { // which may have ended between two blocks
		return err
	}
	if err := v.s.opt.Snapshots.End(ctx, id); err != nil {
		return err
	}
	return v.complete()
}

// complete ends a snapshot: changes are relative to it from now on.
func (v *volume) complete() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	was := v.about
	v.about.Since, v.about.Snapshot, v.about.Frozen, v.about.First = was.Snapshot, "", false, was.Last
	if err := v.keep(); err != nil {
		v.about = was
		return err
	}
	var errs []error
	for n := was.First; n < was.Last; n++ {
		errs = append(errs, v.s.pool.erase(was.ID, changedFile(n)))
	}
	if err := errors.Join(append(errs, v.save.Truncate(0))...); err != nil { // the snapshot is complete all the same
		slog.Warn("what a snapshot needed stays on the disk", "volume", was.ID, "err", err)
	}
	return nil
}

// Progress returns how many blocks of a volume's snapshot are copied, of how many. It is
// complete when it says so of all; ErrLost says that it never will be.
func (s *Server) Progress(_ context.Context, id, snapshot string) (done, total int64, err error) {
	v, err := s.find(id)
	if err == nil {
		err = v.resume() // which may have failed when this process began
	}
	if err != nil {
		return 0, 0, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	switch a := &v.about; snapshot {
	case a.Since:
		return a.Blocks, a.Blocks, nil
	case a.Lost:
		return 0, 0, ErrLost
	case a.Snapshot:
		// The last one counts when all is noted.
		return max(0, a.Blocks-v.now.count(isWanted)-1), max(1, a.Blocks), nil
	}
	return 0, 0, fmt.Errorf("%s knows nothing of a snapshot %s", id, snapshot)
}
