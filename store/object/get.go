package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"syscall"

	"eucad/store/sql/sqldb"
)

// An Object is a version that is there to be read, until Close.
type Object struct {
	Version
	Key DataKey // must be set before an encrypted object is read

	NoReadAhead bool // Read then needs only ReadMemory

	s     *Store
	what  string // its name, for people
	begun int64
	once  sync.Once
	first *blob // what Version.blob is
}

// A blob is a row of the index.
type blob struct {
	id, size, kind int64
	sums, data     []byte
	tags           []byte
}

// Find returns a version of an object, the latest for "". A marker comes with a fault.
func (s *Store) Find(ctx context.Context, b *Bucket, name, id string) (v Version, err error) {
	err = s.view(ctx, func(c sqldb.Conn) error {
		found, err := find(c, b, name, id)
		if err != nil {
			return err
		}
		if found != nil {
			v = *found
		}
		return there(found, name, id)
	})
	return v, err
}

// Get returns a version of an object, the latest for "", to be read and closed. What
// is read stays as it is, whatever becomes of the object.
func (s *Store) Get(ctx context.Context, b *Bucket, name, id string) (*Object, error) {
	o := &Object{s: s, begun: s.reads.begin()}
	err := s.view(ctx, func(c sqldb.Conn) error {
		v, err := find(c, b, name, id)
		if v != nil {
			o.Version = *v
		}
		if err == nil {
			err = there(v, name, id)
		}
		if err == nil && v.blob != 0 {
			o.what = nameOf(b, v)
			o.first, err = findBlob(c, v.blob)
		}
		return err
	})
	if err != nil {
		o.Close()
		return o, err
	}
	s.reads.resolve(o.begun, o.blob)
	return o, nil
}

func nameOf(b *Bucket, v *Version) string {
	name := "object " + b.Name + "/" + v.Name
	if v.ID != Null {
		name += " version " + v.ID
	}
	return name
}

func findBlob(c sqldb.Conn, id int64) (*blob, error) {
	return scanBlob(c, `SELECT size, kind, sums, data, tags FROM blob WHERE id = ?`, id)
}

// findRawBlob returns a blob that reads as it is stored, encrypted or not. The index may be
// that of an older release.
func findRawBlob(c sqldb.Conn, id int64) (*blob, error) {
	return scanBlob(c, `SELECT size, kind, sums, data, NULL FROM blob WHERE id = ?`, id)
}

func scanBlob(c sqldb.Conn, query string, id int64) (*blob, error) {
	b := blob{id: id}
	if err := c.Row(query, id).Scan(&b.size, &b.kind, &b.sums, &b.data, &b.tags); err != nil {
		return nil, fmt.Errorf("blob %d: %w", id, err)
	}
	return &b, nil
}

// Close ends the reading.
func (o *Object) Close() { o.once.Do(func() { o.s.reads.end(o.begun) }) }

// errDamaged says that something is not as it was written.
var errDamaged = errors.New("the data is damaged on disk")

// Read writes n bytes of the object, from start on, to w. What is damaged is not
// written, and is made known.
func (o *Object) Read(ctx context.Context, w io.Writer, start, n int64) error {
	if n == 0 {
		return nil
	}
	err := o.read(ctx, w, o.first, start, n)
	if errors.Is(err, errDamaged) {
		o.s.troubles.Set(o.what, err, "it cannot be read; upload it again or delete it")
	}
	return err
}

func (o *Object) read(ctx context.Context, w io.Writer, b *blob, start, n int64) error {
	if start < 0 || n < 0 || start+n > b.size {
		return fmt.Errorf("%d bytes at offset %d are outside the %d bytes of blob %d: %w",
			n, start, b.size, b.id, errDamaged)
	}
	if b.kind == kindPieces {
		return o.readPieces(ctx, w, b, start, n)
	}
	return o.readBlocks(ctx, w, b, start, n)
}

// damage tells what is wrong with a blob. A file that is gone, or short, is damaged;
// one that cannot be reached may be sound.
func damage(b *blob, at int64, err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF ||
		errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %v", errDamaged, err) // which is nobody else's end of a file
	}
	return fmt.Errorf("blob %d at offset %d: %w", b.id, at, err)
}

// piecesMost is how many pieces are looked up at once.
const piecesMost = 64

// readPieces reads what a blob of pieces has.
func (o *Object) readPieces(ctx context.Context, w io.Writer, b *blob, start, n int64) error {
	for n > 0 {
		var pieces []*blob
		var first int64 // where the first of them begins
		err := o.s.view(ctx, func(c sqldb.Conn) error {
			err := c.Row(`SELECT start FROM piece WHERE whole = ? AND start <= ? ORDER BY start DESC LIMIT 1`, b.id, start).
				Scan(&first)
			if err != nil {
				return err
			}
			ids, err := numbers(c, `SELECT blob FROM piece WHERE whole = ? AND start >= ? ORDER BY start LIMIT ?`, b.id, first,
				piecesMost)
			for _, id := range ids {
				p, err := findBlob(c, id)
				if err != nil {
					return err
				}
				pieces = append(pieces, p)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("pieces of blob %d: %w", b.id, err)
		}
		for _, p := range pieces {
			now := min(n, first+p.size-start)
			if now <= 0 {
				break
			}
			if err := o.read(ctx, w, p, start-first, now); err != nil {
				return err
			}
			first, start, n = first+p.size, start+now, n-now
		}
	}
	return nil
}
