package redo

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Place is a folder that holds logs.
type Place interface {
	Walk(ctx context.Context, fn func(name string, size int64, modified time.Time)) error
	Open(ctx context.Context, name string) (io.ReadCloser, error)

	// Put stores a file, which appears complete and durable or not at all.
	Put(ctx context.Context, name string, size int64, content io.Reader) error
	Remove(ctx context.Context, name string) error
}

// A file is called DATABASE-TIME-RANDOM.log. S3 cannot append, so until it is finished, a target has its parts, called
// NAME.OFFSET.
const (
	suffix     = ".log"
	timeLayout = "20060102T150405.000Z"
)

func partName(file string, offset int64) string { return fmt.Sprintf("%s.%012d", file, offset) }

// A file is what a place has of one file of a log.
type file struct {
	name     string
	place    Place
	parts    []part // by offset
	modified time.Time

	header
	damage error // why it has no header
}

type part struct {
	name         string
	offset, size int64
}

func (f *file) isWhole() bool { return f.parts[0].name == f.name }

// size returns how many bytes can be read from the start.
func (f *file) size() (size int64) {
	for _, p := range f.parts {
		if p.offset <= size {
			size = max(size, p.offset+p.size)
		}
	}
	return size
}

func (f *file) hasHole() bool { return f.parts[len(f.parts)-1].offset > f.size() }

// begun returns the time in the file's name.
func (f *file) begun() time.Time {
	fields := strings.Split(f.name, "-")
	t, _ := time.Parse(timeLayout, fields[min(1, len(fields)-1)]) // or it is no file of ours, and sorts first
	return t
}

// list returns the files of a database's log, sorted by name and without their headers.
func list(ctx context.Context, place Place, database string) ([]*file, error) {
	byName := map[string]*file{}
	err := place.Walk(ctx, func(name string, size int64, modified time.Time) {
		base, rest, ok := strings.Cut(name, suffix)
		offset, err := strconv.ParseInt(cmp.Or(strings.TrimPrefix(rest, "."), "0"), 10, 64)
		if !ok || err != nil || !strings.HasPrefix(name, database+"-") {
			return
		}
		f := cmp.Or(byName[base], &file{name: base + suffix, place: place})
		byName[base], f.parts = f, append(f.parts, part{name, offset, size})
		if modified.After(f.modified) {
			f.modified = modified
		}
	})
	all := slices.SortedFunc(maps.Values(byName), func(a, b *file) int { return cmp.Compare(a.name, b.name) })
	for _, f := range all {
		slices.SortFunc(f.parts, func(a, b part) int { return cmp.Compare(a.name, b.name) })
	}
	return all, err
}

// read calls fn with the file's first bytes, up to a limit.
func (f *file) read(ctx context.Context, limit int64, fn func(io.Reader) error) error {
	r := &partReader{open: func(name string) (io.ReadCloser, error) { return f.place.Open(ctx, name) }, parts: f.parts}
	defer r.close()
	return fn(io.LimitReader(r, min(limit, f.size())))
}

// A partReader joins parts, which may overlap.
type partReader struct {
	open    func(name string) (io.ReadCloser, error)
	parts   []part
	current io.ReadCloser
	offset  int64
}

func (r *partReader) Read(b []byte) (int, error) {
	for r.current == nil {
		if len(r.parts) == 0 || r.parts[0].offset > r.offset {
			return 0, io.EOF
		}
		if err := r.openNext(); err != nil {
			return 0, err
		}
	}
	n, err := r.current.Read(b)
	if r.offset += int64(n); err == io.EOF {
		r.close()
		err = nil
	}
	return n, err
}

func (r *partReader) openNext() (err error) {
	p := r.parts[0]
	if r.parts = r.parts[1:]; p.offset+p.size <= r.offset {
		return nil
	}
	if r.current, err = r.open(p.name); err == nil {
		_, err = io.CopyN(io.Discard, r.current, r.offset-p.offset)
	}
	return err
}

func (r *partReader) close() {
	if r.current != nil {
		r.current.Close()
		r.current = nil
	}
}

func (f *file) remove(ctx context.Context) error {
	for _, p := range f.parts {
		if err := f.place.Remove(ctx, p.name); err != nil {
			return err
		}
	}
	return nil
}
