package redo

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"eucad/store/sql/capture"
)

// headerReaders is how many headers are read at once, because each is a request to S3.
const headerReaders = 16

// Files are all that some places have of a log.
type Files struct {
	Log
	all    []*file // the newest first; those without a header last
	byName map[string]*file
}

// Find reads the headers of a log's files. Of a file that is in several places, it takes the longest copy.
func (l Log) Find(ctx context.Context, places ...Place) (*Files, error) {
	var copies []*file
	for _, place := range places {
		all, err := list(ctx, place, l.Database)
		if err != nil {
			return nil, err
		}
		copies = append(copies, all...)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(headerReaders)
	for _, f := range copies {
		g.Go(func() error { return f.loadHeader(ctx, l.Key) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(copies, func(a, b *file) int {
		return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), cmp.Compare(b.name, a.name), cmp.Compare(b.size(), a.size()))
	})
	found := &Files{Log: l, byName: map[string]*file{}}
	for _, f := range copies {
		if found.byName[f.name] == nil {
			found.all, found.byName[f.name] = append(found.all, f), f
		}
	}
	return found, nil
}

func (f *file) loadHeader(ctx context.Context, key []byte) error {
	err := f.read(ctx, math.MaxInt64, func(in io.Reader) (err error) {
		_, f.header, err = readHeader(in, key, f.name)
		return err
	})
	if isDamage(err) || errors.Is(err, fs.ErrNotExist) { // a prune may have removed it
		f.header, f.damage = header{}, err
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", f.name, err)
	}
	return nil
}

// chain returns head and its complete predecessors, oldest first, as far back as a position needs. ok is false if
// they do not reach it.
func (x *Files) chain(head *file, from capture.Position) (chain []*file, ok bool) {
	for f := head; f != nil && f.damage == nil && len(chain) < len(x.all); f = x.byName[f.After.File] {
		if len(chain) > 0 && f.size() < chain[0].After.Size {
			break
		}
		if chain = slices.Insert(chain, 0, f); f.After.Position <= from {
			return chain, true
		}
	}
	return chain, false
}

// Continues reports whether the files lead from a position to a writer's end.
func (x *Files) Continues(from capture.Position, end capture.Checkpoint) bool {
	_, ok := x.chain(x.byName[end.File], from)
	return ok
}

// Reaches reports whether some log reaches back to a position.
func (x *Files) Reaches(p capture.Position) bool { return x.newestFrom(p) != nil }

// newestFrom returns the newest chain that reaches back to a position, or nil.
func (x *Files) newestFrom(from capture.Position) []*file {
	broken := map[*file]bool{}
	for _, head := range x.all {
		if broken[head] {
			continue
		}
		chain, ok := x.chain(head, from)
		if ok {
			return chain
		}
		for _, f := range chain {
			broken[f] = true
		}
	}
	return nil
}

// newerThan returns a file that shows that the database was in use after f, or nil.
func (x *Files) newerThan(f *file) *file {
	if x.all[0] != f {
		return x.all[0]
	}
	for _, other := range x.all {
		// A crash may leave a file before its header is complete.
		if other.damage != nil && other.damage != errTorn && other.name > f.name {
			return other
		}
	}
	return nil
}

// pieces calls fn for each piece in the first bytes of f. fn must read the piece to its end.
func (f *file) pieces(ctx context.Context, key []byte, limit int64, fn func(stamp, *frameReader) error) error {
	return f.read(ctx, limit, func(in io.Reader) error {
		r, _, err := readHeader(bufio.NewReaderSize(in, 64<<10), key, f.name)
		for err == nil {
			if err = cmp.Or(ctx.Err(), r.next()); err == io.EOF {
				return nil
			}
			var s stamp
			if err == nil {
				s, err = readStamp(r)
			}
			if err == nil {
				err = fn(s, r)
			}
		}
		return err
	})
}
