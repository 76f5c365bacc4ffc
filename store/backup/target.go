package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/store/base/file"
	"eucad/store/base/platform"
	"eucad/store/object"
	"eucad/store/object/remote"
)

// A target is a directory or an S3 prefix that holds backups. Names are relative to it,
// and a folder's name is "" or ends in a slash. Its methods may be called concurrently.
type target interface {
	// put stores what write writes. The file appears complete and durable, or not at all.
	// size is -1 if it is unknown.
	put(ctx context.Context, name string, size int64, write func(io.Writer) error) error
	open(ctx context.Context, name string) (io.ReadCloser, error)

	// walk calls fn for each file directly in a folder. A missing folder is empty.
	walk(ctx context.Context, folder string, fn func(name string, size int64, modified time.Time)) error
	remove(ctx context.Context, name string) error

	// sweep removes what interrupted puts left in a folder. No put may be running there.
	sweep(ctx context.Context, folder string) error
}

func openTarget(place string) (target, error) {
	if !strings.HasPrefix(place, scheme) {
		return dirTarget(place), nil
	}
	if u, err := url.Parse(remote.Endpoint(targetEnv)); err == nil && u.Host != "" && strings.Trim(u.Path, "/") != "" {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL_S3 has the path %s; give the S3 service's URL without a path", u.Path)
	}
	b, err := remote.Open(place, targetEnv)
	return s3Target{b}, err
}

// targetEnv returns one of AWS's variables for a backup's bucket. A front end needs the usual ones for --objects, so
// AWS_BACKUP_ACCESS_KEY_ID selects a second set. The two never mix: a key must not go to the wrong service.
func targetEnv(name string) string {
	if os.Getenv("AWS_BACKUP_ACCESS_KEY_ID") != "" {
		name = strings.Replace(name, "AWS_", "AWS_BACKUP_", 1)
	}
	return os.Getenv(name)
}

// join returns the location of a file in a target.
func join(place, name string) string {
	if strings.HasPrefix(place, scheme) {
		return strings.TrimRight(place, "/") + "/" + name
	}
	return filepath.Join(place, name)
}

// placeOf returns the target that holds the backup at a location.
func placeOf(at string) string {
	if strings.HasPrefix(at, scheme) {
		return at[:strings.LastIndex(at, "/")]
	}
	return filepath.Dir(at)
}

// putFile copies all of f to a target.
func putFile(ctx context.Context, t target, name string, f *os.File) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return t.put(ctx, name, info.Size(), func(w io.Writer) error {
		_, err := io.Copy(w, f)
		return err
	})
}

type dirTarget string

const partialPrefix = ".partial-"

func (d dirTarget) path(name string) string { return filepath.Join(string(d), name) }

func (d dirTarget) put(_ context.Context, name string, _ int64, write func(io.Writer) error) error {
	folder := filepath.Dir(d.path(name))
	if err := makeDirs(folder); err != nil {
		return err
	}
	f, err := os.CreateTemp(folder, partialPrefix)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = write(&diskWriter{f: f}); err == nil {
		err = file.Publish(f, d.path(name))
	}
	if err != nil {
		os.Remove(f.Name()) // the next backup sweeps it otherwise
	}
	return err
}

// makeDirs creates a directory and its parents durably.
func makeDirs(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDirs(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return file.SyncDir(filepath.Dir(dir))
}

// A diskWriter starts writeback early, so that the disk works while the CPU encrypts. It
// leaves the file system's reserve free, because the cloud may run on the same one.
type diskWriter struct {
	f                *os.File
	written, started int64
}

const writebackSize = 4 << 20

func (w *diskWriter) Write(b []byte) (int, error) {
	n, err := w.f.Write(b)
	if w.written += int64(n); err != nil || w.written-w.started < writebackSize {
		return n, err
	}
	platform.HintWriteback(w.f, w.started, writebackSize)
	w.started += writebackSize
	return n, file.CheckRoom(w.f.Name(), 0)
}

func (d dirTarget) open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.path(name))
}

func (d dirTarget) walk(_ context.Context, folder string, fn func(string, int64, time.Time)) error {
	all, err := os.ReadDir(d.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range all {
		if e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		switch info, err := e.Info(); {
		case err == nil:
			fn(folder+e.Name(), info.Size(), info.ModTime())
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return err
}

// remove is durable: a pruned backup must not reappear after its packs are gone.
func (d dirTarget) remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return file.SyncDir(filepath.Dir(d.path(name)))
}

func (d dirTarget) sweep(_ context.Context, folder string) error {
	// Other clouds may be writing archives at the top, so only old leftovers go there.
	top, err := begunBy(string(d), partialPrefix)
	for _, name := range top {
		if info, err := os.Stat(name); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			os.Remove(name) // it may belong to another user
		}
	}
	return errors.Join(err, sweep(d.path(folder), partialPrefix))
}

type s3Target struct{ b *remote.Bucket }

func (t s3Target) put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.CloseWithError(write(w))
	}()
	err := t.b.Put(ctx, name, r, size)
	r.Close()
	<-done
	return s3Error(err)
}

func (t s3Target) open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := t.b.Get(ctx, name)
	return r, s3Error(err)
}

func (t s3Target) walk(ctx context.Context, folder string, fn func(string, int64, time.Time)) error {
	return s3Error(t.b.Walk(ctx, folder, fn))
}

func (t s3Target) remove(ctx context.Context, name string) error {
	return s3Error(t.b.Delete(ctx, name))
}

func (t s3Target) sweep(ctx context.Context, folder string) error {
	return s3Error(t.b.AbortUploads(ctx, folder))
}

// s3Error drops the text that remote addresses to the cloud's API users.
func s3Error(err error) error {
	if errors.Is(err, object.ErrAway) {
		return errors.New(strings.ReplaceAll(err.Error(), object.ErrAway.Error()+" ", ""))
	}
	return err
}
