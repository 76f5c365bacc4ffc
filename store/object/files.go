package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"eucad/store/base/crash"
	"eucad/store/base/file"
	"eucad/store/base/platform"
)

// files are Blobs in a directory.
type files struct{ dir string }

const (
	pieceSize = 256 << 10 // is read while the one before is written
	flushSize = 8 << 20   // the disk has begun with it by the time that the last one comes
)

var pieceBuffers = sync.Pool{New: func() any { return new([pieceSize]byte) }}

const folders = 256

func folderName(id int64) string { return fmt.Sprintf("%02x", id%folders) }

// FileName returns the name of a blob in a directory. Blobs elsewhere have the same, so that
// anybody can copy them from one place to another.
func FileName(id int64) string { return folderName(id) + "/" + fmt.Sprintf("%x", id) }

func (f files) path(id int64) string { return filepath.Join(f.dir, FileName(id)) }

// Write implements Blobs. The file has its name from the first: who looks for it
// asks the index, which does not know it yet.
func (f files) Write(_ context.Context, id int64, r io.Reader, size int64) error {
	path := f.path(id)
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		if err = f.makeFolder(filepath.Dir(path)); err == nil {
			out, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		}
	}
	if err != nil {
		return err
	}
	defer out.Close()
	if err := file.CheckRoom(f.dir, max(size, 0)); err != nil {
		return err
	}
	crash.Before("write", "an object's file")
	if err := f.copy(out, r); err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return err
	}
	crash.After("write", "an object's file")
	return file.SyncDir(filepath.Dir(path))
}

func (f files) makeFolder(dir string) error {
	if err := file.MakeDir(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(file.SyncDir(f.dir), file.SyncDir(filepath.Dir(f.dir)))
}

// copy writes all of r to out. Reading is as much work as writing, for r is hashed
// on the way, so both happen at once.
func (f files) copy(out *os.File, r io.Reader) error {
	full, free := make(chan []byte, 1), make(chan []byte, 2)
	for range cap(free) {
		buf := pieceBuffers.Get().(*[pieceSize]byte)
		defer pieceBuffers.Put(buf) // every return waits for the writer
		free <- buf[:]
	}
	done := make(chan error, 1)
	go func() {
		var at int64
		for b := range full {
			if err := f.put(out, b, at); err != nil {
				done <- err
				return
			}
			at += int64(len(b))
			free <- b[:pieceSize]
		}
		done <- nil
	}()
	for {
		select {
		case b := <-free:
			n, err := fill(r, b)
			full <- b[:n]
			if err == nil {
				continue
			}
			close(full)
			if err == io.EOF {
				err = nil
			}
			return errors.Join(err, <-done)
		case err := <-done:
			return err
		}
	}
}

// put writes b, and has the disk begin with what came before it now and then.
func (f files) put(out *os.File, b []byte, at int64) error {
	if _, err := out.Write(b); err != nil {
		return err
	}
	end := at + int64(len(b))
	if end/flushSize == at/flushSize {
		return nil
	}
	from := end/flushSize*flushSize - flushSize
	platform.HintWriteback(out, from, flushSize)
	return file.CheckRoom(f.dir, 0)
}

// Read implements Blobs.
func (f files) Read(_ context.Context, id, start, n int64) (io.ReadCloser, error) {
	in, err := os.Open(f.path(id))
	if err != nil {
		return nil, err
	}
	if n >= ReadAheadMin {
		platform.HintSequential(in, start, n)
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(in, start, n), in}, nil
}

// Remove implements Blobs.
func (f files) Remove(_ context.Context, ids []int64) error {
	for _, id := range ids {
		crash.Before("remove", "an object's file")
		if err := os.Remove(f.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// full says in the caller's words that there is no room, when err does.
func full(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w %w", errFull, err)
	}
	return err
}
