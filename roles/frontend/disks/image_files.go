package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"eucad/api/admin"
	"eucad/net/guard"
	"eucad/roles/peer"
	"eucad/store/backup/identity"
	"eucad/store/base/file"
	"eucad/store/object"
)

// ImageFiles are the contents of images. With a database the object store has them all, and the
// image directory is a cache. Without one the directory has them, unless the cloud had a database before.
type ImageFiles struct {
	dir      string
	stored   object.Images
	shared   bool         // imports go to the object store
	check    func() error // of the directory, unless that is only a cache
	importer admin.Importer
	cached   func(hash string) (path string, ok bool)

	life    context.Context // of downloads, which outlast the requests that time out waiting for them
	cancel  func()
	running sync.WaitGroup

	mu        sync.Mutex
	downloads map[string]*download // by hash
	suspect   map[string]bool      // files that could not be read, by hash
}

// A download fills the cache with one file.
type download struct {
	done chan struct{}
	err  error
}

func newImageFiles(dir string, opt Options) *ImageFiles {
	m := &ImageFiles{dir: dir, stored: opt.S3.Store.Images(), shared: opt.Term != nil, importer: opt.Import,
		cached: opt.ImagePath, downloads: map[string]*download{}, suspect: map[string]bool{}}
	if !m.shared {
		m.check = identity.Guard(dir, "the image directory", opt.DB.Troubles())
	}
	m.life, m.cancel = context.WithCancel(context.Background())
	return m
}

// Close ends all downloads.
func (m *ImageFiles) Close() {
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	m.running.Wait()
}

// Add imports an image; see admin.Importer. It always uploads, which also repairs a damaged copy.
func (m *ImageFiles) Add(
	ctx context.Context, r io.Reader, size int64, kind string, progress func(step string, done, total int64),
) (admin.Content, error) {
	if !m.shared { // the disk must be the right one before and after the import
		if err := m.check(); err != nil {
			return admin.Content{}, err
		}
		c, err := m.importer(ctx, r, size, kind, progress)
		return c, cmp.Or(m.check(), err)
	}
	c, err := m.importer(ctx, r, size, kind, progress)
	if err != nil {
		return c, err
	}
	for _, hash := range c.Hashes() {
		path, ok := m.cached(hash)
		if !ok {
			return admin.Content{}, fmt.Errorf("the imported image file %s is missing from %s", hash, m.dir)
		}
		err = m.stored.Put(ctx, path, func(r io.Reader, size int64) io.Reader {
			return &told{Reader: r, total: size, say: progress}
		})
		if err != nil {
			return admin.Content{}, fmt.Errorf("copy the image to the object store: %w", err)
		}
	}
	return c, nil
}

// Path returns the file of an image, after downloading it if necessary.
func (m *ImageFiles) Path(hash string) (string, bool) {
	if err := m.fetch(m.life, hash); err != nil {
		slog.Warn("cannot download an image file", "hash", hash, "err", err)
	}
	return m.cached(hash)
}

// distrust makes the next fetch replace a cached file.
func (m *ImageFiles) distrust(hash string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.suspect[hash] = true
}

// fetch downloads an image unless the directory has it. An error means that a retry may succeed.
// If the object store has no sound copy, opening the file reports that it is missing.
func (m *ImageFiles) fetch(ctx context.Context, hash string) error {
	m.mu.Lock()
	d := m.downloads[hash]
	if _, ok := m.cached(hash); d == nil && (ok && !m.suspect[hash] || m.life.Err() != nil) {
		m.mu.Unlock()
		return m.life.Err()
	}
	if d == nil {
		d = &download{done: make(chan struct{})}
		m.downloads[hash] = d
		m.running.Go(func() {
			defer close(d.done)
			d.err = m.download(m.life, hash)
			m.mu.Lock()
			defer m.mu.Unlock()
			if delete(m.downloads, hash); d.err == nil {
				delete(m.suspect, hash)
			}
		})
	}
	m.mu.Unlock()
	select {
	case <-d.done:
		if d.err != nil {
			return fmt.Errorf("download the image file %s: %w", hash, d.err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for the download of the image file %s: %w", hash, ctx.Err())
	}
}

func (m *ImageFiles) download(ctx context.Context, hash string) error {
	image, ok, err := m.stored.Find(ctx, hash)
	if err != nil || !ok {
		return err
	}
	var unread error
	err = m.write(image.File, image.Size, func(out io.Writer) error {
		unread = m.stored.Get(ctx, image, out)
		return unread
	})
	if object.Lost(unread) || errors.Is(unread, fs.ErrNotExist) {
		slog.Error("the object store has no sound copy of an image file; import it again", "hash", hash, "err", unread)
		return nil
	}
	return err
}

// write adds a file to the directory, once fill has succeeded.
func (m *ImageFiles) write(name string, size int64, fill func(io.Writer) error) error {
	if err := file.CheckRoom(m.dir, size); err != nil {
		return err
	}
	out, err := os.CreateTemp(m.dir, ".new-") // disk.OpenStore removes these after a crash
	if err != nil {
		return err
	}
	defer os.Remove(out.Name())
	defer out.Close()
	if err := fill(out); err != nil {
		return err
	}
	return file.Publish(out, filepath.Join(m.dir, name))
}

// serveStored sends a host an image that is not cached. It streams, because the host would time out
// waiting for a whole download.
func (m *ImageFiles) serveStored(w http.ResponseWriter, r *http.Request, hash string) {
	image, ok, err := m.stored.Find(r.Context(), hash)
	if err == nil && !ok {
		err = peer.Errorf(http.StatusNotFound, peer.NotFound, "there is no image file with the hash %q", hash)
	}
	if err != nil {
		peer.ServeError(w, r, err)
		return
	}
	w.Header().Set("Content-Length", strconv.FormatInt(image.Size, 10))
	if err := m.stored.Get(r.Context(), image, guard.Patient(w)); err != nil {
		slog.Warn("cannot send an image file", "hash", hash, "err", err)
		panic(http.ErrAbortHandler)
	}
}

// HandleImage sends a host the content of an image.
func (d *Disks) HandleImage(w http.ResponseWriter, r *http.Request) {
	path, ok := d.ImagePath(r.PathValue("hash"))
	if !ok {
		d.Images.serveStored(w, r, r.PathValue("hash"))
		return
	}
	f, err := os.Open(path)
	if err != nil {
		peer.ServeError(w, r, err)
		return
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		w.Header().Set("Content-Length", strconv.FormatInt(info.Size(), 10))
	}
	io.Copy(guard.Patient(w), f)
}

// Restore stores a verified image file from a backup. Unlike an import it converts nothing, so the hash stays.
func (m *ImageFiles) Restore(ctx context.Context, path string) error {
	if m.shared {
		return m.stored.Put(ctx, path, nil)
	}
	hash, _ := object.ImageHash(filepath.Base(path))
	if _, ok := m.cached(hash); ok {
		return nil
	}
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	return m.write(info.Name(), info.Size(), func(out io.Writer) error {
		_, err := io.Copy(out, in)
		return err
	})
}
