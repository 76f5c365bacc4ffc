package block

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// pread reads from a file that has all of it. With a ctx that is over it does so only
// from memory: errSlow else.
func pread(ctx context.Context, f *os.File, b []byte, off int64) error {
	if ctx.Err() != nil {
		n, err := readCached(f, b, off)
		if err != nil || n < len(b) {
			return errSlow
		}
		return nil
	}
	_, err := f.ReadAt(b, off)
	return err
}

// read implements device.
func (v *volume) read(ctx context.Context, b []byte, off int64) error {
	if v.failed.Load() {
		return ErrWritesLost
	}
	if d := v.dirty.Load(); d != nil {
		d.guest.add(1)
		defer d.guest.add(-1)
	}
	if v.vault != nil && len(b) > clusterSize && ctx.Err() != nil {
		return errSlow
	}
	if v.base.Load() == nil {
		err := v.readData(ctx, b, off)
		if err == nil {
			v.vault.decrypt(b, off)
		}
		return err
	}
	for len(b) > 0 {
		own, n := v.run(off, int64(len(b)))
		var err error
		if own {
			err = v.readData(ctx, b[:n], off)
		} else if err = v.bring(ctx, off, n); err == nil {
			v.reading.RLock()
			err = v.base.Load().read(ctx, b[:n], off)
			v.reading.RUnlock()
		}
		if err != nil {
			return err
		}
		if own || !v.about.PlainBase {
			v.vault.decrypt(b[:n], off)
		}
		b, off = b[n:], off+n
	}
	return nil
}

// readData reads the volume's own file, without decrypting.
func (v *volume) readData(ctx context.Context, b []byte, off int64) error {
	v.reading.RLock()
	defer v.reading.RUnlock()
	return v.data.read(ctx, b, off)
}

// run returns how many of n bytes from off on are in one place, and whether that is data.
func (v *volume) run(off, n int64) (own bool, length int64) {
	for at := off; at < off+n; {
		word := v.now.get(at / BlockSize)
		next := at - at%BlockSize + BlockSize
		is := word&ownAll == ownAll
		if !is {
			is = word&clusterBit(at) != 0
			next = at - at%clusterSize + clusterSize
		}
		if at == off {
			own = is
		} else if is != own {
			return own, at - off
		}
		at = next
	}
	return own, n
}

func clusterBit(off int64) uint32 { return 1 << (off % BlockSize / clusterSize) }

// clusterBits returns those of clusters that n bytes from off on touch, in one block.
func clusterBits(off, n int64) uint32 {
	first, last := off%BlockSize/clusterSize, (off%BlockSize+n-1)/clusterSize
	return 1<<(last+1) - 1<<first
}

// write implements device.
func (v *volume) write(ctx context.Context, b []byte, off int64) error {
	return v.withRoom(ctx, func() error { return v.tryWrite(ctx, b, off) })
}

// withRoom does what needs room on the disk, again and again for as long as that is full: a guest
// that got an error would take its disk for broken.
func (v *volume) withRoom(ctx context.Context, do func() error) error {
	if d := v.dirty.Load(); d != nil {
		d.guest.add(1)
		defer d.guest.add(-1)
	}
	for {
		err := do()
		if errors.Is(err, errRestricted) {
			if ctx.Err() != nil {
				return errSlow
			}
			v.stall(StallOnShare, 1)
			err = retryRestricted(ctx, do)
			v.stall(StallOnShare, -1)
		}
		if !isFull(err) {
			return err
		}
		if ctx.Err() != nil {
			return errSlow
		}
		if err := v.waitForRoom(ctx); err != nil {
			return err
		}
	}
}

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

func (v *volume) tryWrite(ctx context.Context, b []byte, off int64) error {
	if home := v.home(); home.ceph != nil && home.floor.current.Load().names(v.id) {
		return errRestricted
	}
	if err := v.bring(ctx, off, int64(len(b))); err != nil {
		return err
	}
	whole := func() error { return v.put(ctx, b, off) }
	return v.modify(ctx, off, int64(len(b)), whole, func(block, at, n int64) error {
		return v.changeBlock(ctx, block, at, n, func(from, to int64) error {
			if from < at || to > at+n { // the base has what is around it
				return v.writeAround(ctx, b[at-off:at-off+n], at, from, to)
			}
			return v.put(ctx, b[at-off:at-off+n], at)
		})
	})
}

// put writes to the disk.
func (v *volume) put(ctx context.Context, b []byte, off int64) error {
	defer v.dirty.Load().add(off, int64(len(b)))
	if v.vault == nil {
		return v.data.write(ctx, b, off)
	}
	c := bufferOf(len(b))
	defer free(c)
	copy(c, b)
	v.vault.encrypt(c, off)
	return v.data.write(ctx, c, off)
}

// bring has here what the base has of blocks that are about to change: nobody must wait
// for that behind the gate.
func (v *volume) bring(ctx context.Context, off, n int64) error {
	if v.base.Load() == nil {
		return nil
	}
	return eachBlock(off, n, func(block, _, _ int64) error {
		if v.now.get(block)&ownAll == ownAll {
			return nil
		}
		return v.awaitBase(ctx, block)
	})
}

// eachBlock calls f with what of n bytes from off on is in each block.
func eachBlock(off, n int64, f func(block, at, n int64) error) error {
	for end := off + n; off < end; {
		next := min(end, off-off%BlockSize+BlockSize)
		if err := f(off/BlockSize, off, next-off); err != nil {
			return err
		}
		off = next
	}
	return nil
}

// prepared reports whether n bytes from off on can change without any record or saved copy. The gate is held.
func (v *volume) prepared(off, n int64) bool {
	all := true
	_ = eachBlock(off, n, func(block, at, n int64) error { // which returns only our nil
		word, mine := v.now.get(block), clusterBits(at, n)
		all = all && word&isChanged != 0 && word&(isWanted|isSaved) != isWanted && word&v.savingBits == v.savingBits &&
			(v.base.Load() == nil || word&mine == mine)
		return nil
	})
	return all
}

// changeBlock has do change n bytes from at on, within one block. do is told where the
// clusters begin and end that it has to fill, if these are the base's.
func (v *volume) changeBlock(ctx context.Context, block, at, n int64, do func(from, to int64) error) error {
	if v.prepared(at, n) {
		return do(at, at+n)
	}
	lock := &v.blocks[block%int64(len(v.blocks))]
	lock.Lock()
	defer lock.Unlock()
	word, mine := v.now.get(block), clusterBits(at, n)
	if word&isChanged == 0 {
		if err := v.noteActive(ctx, block/partBlocks); err != nil {
			return err
		}
		if err := v.now.change(block, isChanged, 0); err != nil {
			return err
		}
	}
	if word&(isWanted|isSaved) == isWanted {
		if err := v.saveBlock(ctx, block); err != nil {
			return err
		}
	}
	if word&v.savingBits != v.savingBits {
		if err := v.saveForQueue(ctx, block, word); err != nil {
			return err
		}
	}
	if v.base.Load() == nil || word&mine == mine {
		return do(at, at+n)
	}
	from, to := at, at+n
	if word&clusterBit(at) == 0 {
		from -= at % clusterSize
	}
	if last := at + n - 1; word&clusterBit(last) == 0 {
		to = last - last%clusterSize + clusterSize
	}
	if err := do(from, to); err != nil {
		return err
	}
	if v.through { // before the table, by which other writes to the cluster are acknowledged at once
		if err := v.sure.write(ctx, []byte{byte((word | mine) & ownAll)}, block); err != nil {
			return err
		}
	}
	if err := v.now.change(block, mine, 0); err != nil || v.through {
		return err
	}
	v.newMu.Lock() // and not before: a flush that came in between would forget the block
	defer v.newMu.Unlock()
	v.fresh[block] = true
	return nil
}

// writeAround writes b, and what the base has around it.
func (v *volume) writeAround(ctx context.Context, b []byte, at, from, to int64) error {
	all := bufferOf(int(to - from))
	defer free(all)
	if err := v.read(ctx, all[:at-from], from); err != nil {
		return err
	}
	copy(all[at-from:], b)
	end := at + int64(len(b))
	if err := v.read(ctx, all[end-from:], end); err != nil {
		return err
	}
	return v.put(ctx, all, from)
}

// noteActive has it on the disk that a GiB may change, before it does.
func (v *volume) noteActive(ctx context.Context, gib int64) error {
	v.newMu.Lock()
	defer v.newMu.Unlock()
	if v.active[gib] {
		return nil
	}
	if ctx.Err() != nil {
		return errSlow
	}
	if err := v.changed.write(ctx, []byte{1}, gib); err != nil {
		return err
	}
	if err := v.changed.sync(); err != nil {
		return err
	}
	v.active[gib] = true
	return nil
}

// sync implements device.
func (v *volume) sync(ctx context.Context) error { return v.withRoom(ctx, v.trySync) }

// trySync makes all completed writes durable. Syncs run one at a time, because only one caller is
// given the error; those that waited share the next one.
func (v *volume) trySync() error {
	begun := v.syncs.Load()
	v.syncMu.Lock()
	defer v.syncMu.Unlock()
	if v.failed.Load() {
		return ErrWritesLost
	}
	if v.synced > begun {
		return nil
	}
	number := v.syncs.Add(1)
	v.newMu.Lock()
	fresh := v.fresh
	v.fresh = map[int64]bool{}
	v.newMu.Unlock()
	blocks := slices.Sorted(maps.Keys(fresh))
	own := make([]byte, len(blocks))
	for i, b := range blocks {
		own[i] = byte(v.now.get(b) & ownAll)
	}
	// First the data, then that it counts.
	err := v.data.sync()
	if err != nil && !v.through {
		return v.fail(err)
	}
	// A failure from here on may be retried: the same bytes are written again before the sync.
	for i, next := 0, 0; i < len(blocks) && err == nil; i = next { // those in a row at once
		for next = i + 1; next < len(blocks) && blocks[next] == blocks[next-1]+1; {
			next++
		}
		err = v.sure.write(context.Background(), own[i:next], blocks[i])
	}
	if err == nil && len(own) > 0 {
		err = v.sure.sync()
	}
	if err != nil {
		v.newMu.Lock()
		defer v.newMu.Unlock()
		for b := range fresh {
			v.fresh[b] = true
		}
		return err
	}
	v.synced = number
	v.s.opt.Troubles.Clear(flushTrouble + v.about.ID)
	return nil
}

// zero implements device.
func (v *volume) zero(ctx context.Context, off, n int64, trim, hole bool) error {
	return v.withRoom(ctx, func() error { return v.tryZero(ctx, off, n, trim, hole) })
}

func (v *volume) tryZero(ctx context.Context, off, n int64, trim, hole bool) error {
	if err := v.bring(ctx, off, n); err != nil {
		return err
	}
	return v.modify(ctx, off, n, nil, func(block, at, n int64) error {
		if trim { // of whole clusters only: others need not be zeros
			end := (at + n) / clusterSize * clusterSize
			at = (at + clusterSize - 1) / clusterSize * clusterSize
			if n = end - at; n <= 0 {
				return nil
			}
		}
		return v.changeBlock(ctx, block, at, n, func(from, to int64) error {
			if from < at || to > at+n {
				return v.writeAround(ctx, zeros[:n], at, from, to)
			}
			defer v.dirty.Load().add(at, n)
			return v.data.zero(at, n, trim, hole)
		})
	})
}
