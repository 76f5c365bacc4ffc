package disk

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"eucad/store/base/crash"
)

// A batch holds the files of one import. They get their names only when all are complete, so that a damaged second
// disk does not leave the first one behind.
type batch struct {
	store  *Store
	in     *input
	dirs   []string
	staged []stagedFile
}

type stagedFile struct {
	*os.File
	name string // in the store
}

// create returns the file "in" of a new directory. qemu-img can write there, so disks do not share one.
func (b *batch) create() (*os.File, error) {
	crash.Before("make a directory in", b.store.opt.Dir)
	dir, err := os.MkdirTemp(b.store.opt.Dir, tempPrefix)
	crash.After("make a directory in", b.store.opt.Dir)
	if err != nil {
		return nil, err
	}
	b.dirs = append(b.dirs, dir)
	return os.Create(filepath.Join(dir, "in"))
}

// addAsIs adds the input unchanged.
func (b *batch) addAsIs(ctx context.Context) (c Content, err error) {
	f, err := b.create()
	if err != nil {
		return c, err
	}
	var start []byte
	if c.SizeBytes, err = b.in.writeTo(f, false); err == nil {
		start, err = readAt(f, 0, len(qcow2Magic))
	}
	if bytes.Equal(start, qcow2Magic) { // it has not been inspected, so it must not be taken for a converted disk
		err = badf("The file is a disk image, not a kernel or ramdisk.")
	}
	if err != nil {
		f.Close()
		return c, err
	}
	c.Hash, err = b.stage(ctx, f, ".bin")
	return c, err
}

// addDisks adds the disks that the input contains; see Store.Import for the kinds.
func (b *batch) addDisks(ctx context.Context, kind string) (Content, error) {
	f, err := b.create()
	if err != nil {
		return Content{}, err
	}
	f, size, a, err := b.in.receive(f, kind == "appliance")
	if err != nil {
		return Content{}, err
	}
	defer f.Close()
	switch {
	case a != nil:
		return b.addAppliance(ctx, a)
	case kind == "iso":
		return b.addInstaller(ctx, f, size)
	}
	return b.addDisk(ctx, f, size, kind == "data")
}

// addDisk inspects and converts a file from create. With anyData, a raw disk may have any content.
func (b *batch) addDisk(ctx context.Context, f *os.File, size int64, anyData bool) (Content, error) {
	head, err := readAt(f, 0, isoBootAt)
	if err != nil {
		return Content{}, err
	}
	img, err := inspect(f, size)
	switch {
	case err == errNoSignature && anyData:
	case err == errNoSignature && isISO(head):
		return Content{}, badf("The file is an ISO file, not a disk: import it with --kind iso or Format=ISO.")
	case err != nil:
		return Content{}, err
	}
	c, err := b.convert(ctx, f, img)
	c.HybridISO = isISO(head)
	return c, err
}

func (b *batch) addBlank(ctx context.Context, size int64) (Content, error) {
	if err := b.store.checkSize(size); err != nil {
		return Content{}, err
	}
	f, err := b.create()
	if err != nil {
		return Content{}, err
	}
	defer f.Close()
	if err := f.Truncate(size); err != nil {
		return Content{}, err
	}
	return b.convert(ctx, f, image{format: "raw", size: size})
}

// convert stages a qcow2 of a file from create, and deletes that file.
func (b *batch) convert(ctx context.Context, f *os.File, img image) (c Content, err error) {
	s, dir := b.store, filepath.Dir(f.Name())
	if err := s.checkSize(img.size); err != nil {
		return c, err
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return c, context.Cause(ctx)
	}
	if err := s.convert(ctx, dir, img, b.in.say); err != nil {
		return c, err
	}
	out, size, err := openMade(filepath.Join(dir, "out"))
	if err != nil {
		return c, err
	}
	c.SizeBytes = size // what QEMU found
	if err = errors.Join(s.checkSize(size), os.Remove(f.Name())); err == nil {
		err = addSums(ctx, out)
	}
	if err == nil {
		c.NoBIOS, c.NoUEFI, err = firmwareOf(out.Name())
	}
	if err != nil {
		out.Close()
		return c, err
	}
	c.Hash, err = b.stage(ctx, out, ".qcow2")
	return c, err
}

// stage takes ownership of a complete file, and returns its hash.
func (b *batch) stage(ctx context.Context, f *os.File, ext string) (string, error) {
	h := sha256.New()
	fi, err := f.Stat()
	if err == nil {
		in := &input{ctx: ctx, r: io.NewSectionReader(f, 0, fi.Size()), total: fi.Size(), max: fi.Size(),
			step: "hashing", say: b.in.say}
		_, err = io.CopyBuffer(h, in, make([]byte, 1<<20))
	}
	if err != nil {
		f.Close()
		return "", err
	}
	hash := hex.EncodeToString(h.Sum(nil))
	b.staged = append(b.staged, stagedFile{f, hash + ext})
	return hash, nil
}

// commit publishes the staged files.
func (b *batch) commit() error {
	for _, f := range b.staged {
		// Garbage collection spares only recent files, and later disks may have taken hours.
		if err := os.Chtimes(f.Name(), time.Time{}, time.Now()); err != nil {
			return err
		}
		if err := publish(f.File, filepath.Join(b.store.opt.Dir, f.name)); err != nil {
			return err
		}
	}
	return nil
}

// close deletes all that was not committed.
func (b *batch) close() {
	for _, f := range b.staged {
		f.Close()
	}
	for _, dir := range b.dirs {
		os.RemoveAll(dir)
	}
}
