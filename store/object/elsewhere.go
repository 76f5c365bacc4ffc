package object

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
)

// ErrAway says that Blobs can't be reached, or used: what they have may be sound.
var ErrAway = cloud.Faultf(Unavailable,
	"The external S3 backend for large objects is unavailable. Try again; the cloud's operator can see the cause.")

// elsewhere are Blobs that are not beside the index. Whatever is still there follows in the
// background, and is read there until then.
//
// Two clouds must never share a place, for their blobs may have the same numbers; and a place
// that was emptied, or mistaken for another one, must not pass for damage. So there is a
// mark in it, as blob 0, which the index knows.
type elsewhere struct {
	there Blobs
	here  files
	s     *Store

	moving sync.Mutex // of two that move one file, the second would take it for deleted

	mu    sync.Mutex
	known bool // the place is this store's
}

// Write implements Blobs.
func (e *elsewhere) Write(ctx context.Context, id int64, r io.Reader, size int64) error {
	err := e.check(ctx)
	if err == nil {
		err = e.there.Write(ctx, id, r, size)
	}
	return e.tell(err)
}

// Read implements Blobs.
func (e *elsewhere) Read(ctx context.Context, id, start, n int64) (io.ReadCloser, error) {
	in, err := e.here.Read(ctx, id, start, n)
	if !errors.Is(err, fs.ErrNotExist) {
		return in, err
	}
	if err = e.check(ctx); err == nil {
		in, err = e.there.Read(ctx, id, start, n)
	}
	return teller{in, e}, e.tell(err)
}

// A teller is read from elsewhere.
type teller struct {
	io.ReadCloser
	e *elsewhere
}

func (t teller) Read(b []byte) (int, error) {
	n, err := t.ReadCloser.Read(b)
	if err != io.EOF {
		t.e.tell(err)
	}
	return n, err
}

// Remove implements Blobs. What is on its way is here until it is there: see move.
func (e *elsewhere) Remove(ctx context.Context, ids []int64) error {
	err := e.here.Remove(ctx, ids)
	if err == nil {
		err = e.check(ctx)
	}
	own := slices.DeleteFunc(slices.Clone(ids), e.s.isInherited)
	if err == nil && len(own) < len(ids) {
		e.s.troubles.Set("the --objects bucket", errInherited, inheritedFix)
	}
	if err == nil && len(own) > 0 {
		err = e.there.Remove(ctx, own)
	}
	return e.tell(err)
}

// tell makes it known when the place can't be used, and when it can.
func (e *elsewhere) tell(err error) error {
	if err == nil || errors.Is(err, ErrAway) {
		e.s.troubles.Note("the external S3 backend", err, "check the S3 service, the bucket and the credentials; "+
			"until then requests for large objects fail, and instances that need snapshots wait")
	}
	return err
}

// A mark is what the place of blobs has for the index to know it by.
type mark struct {
	text string // "": they are beside the index
	used bool   // the place has it
}

func markOf(c sqldb.Conn) (m mark, err error) {
	rows, err := c.Query(`SELECT text, used FROM mark`)
	if err != nil {
		return m, err
	}
	defer rows.Close()
	if rows.Next() {
		err = rows.Scan(&m.text, &m.used)
	}
	return m, errors.Join(err, rows.Err())
}

// check makes sure that the place is this store's.
func (e *elsewhere) check(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.known {
		return nil
	}
	var m mark
	err := e.s.write(ctx, func(t *tx) (err error) {
		if m, err = markOf(t.Conn); err != nil || m.text != "" {
			return err
		}
		m.text = rand.Text()
		return t.Exec(`INSERT INTO mark (text, used) VALUES (?, 0)`, m.text)
	})
	if err != nil {
		return err
	}
	found, err := readMark(ctx, e.there, len(m.text))
	if errors.Is(err, fs.ErrNotExist) && !m.used {
		if m.text, err = e.claim(ctx); err == nil {
			found, err = readMark(ctx, e.there, len(m.text)) // another one may have come between
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w The bucket is empty and does not have the objects of this cloud; correct --objects; %s",
			ErrAway, lostBucketFix)
	case err != nil:
		return err
	case found != m.text:
		return fmt.Errorf("%w The bucket has the objects of another cloud; give each cloud its own bucket or prefix",
			ErrAway)
	}
	err = e.s.write(ctx, func(t *tx) error { return t.Exec(`UPDATE mark SET used = 1`) })
	e.known = err == nil
	return err
}

// claim marks an empty place as this store's. The mark is new, because a restored store
// shares nothing here with its original. In PostgreSQL all terms use the same one, so that a
// former leader's late write cannot change it.
func (e *elsewhere) claim(ctx context.Context) (text string, err error) {
	text = rand.Text()
	err = e.s.write(ctx, func(t *tx) error {
		if e.s.term != nil {
			if err := t.Row(`SELECT claim FROM state`).Scan(&text); err != nil {
				return err
			}
		}
		t.then = append(t.then, func() { e.s.inherited.Store(0) })
		return errors.Join(t.Exec(`UPDATE mark SET text = ?`, text), t.Exec(`UPDATE origin SET inherited = 0`))
	})
	if err != nil {
		return "", err
	}
	return text, e.there.Write(ctx, 0, strings.NewReader(text), int64(len(text)))
}

func readMark(ctx context.Context, b Blobs, size int) (string, error) {
	in, err := b.Read(ctx, 0, 0, int64(size))
	if err != nil {
		return "", err
	}
	defer in.Close()
	text, err := io.ReadAll(in)
	return string(text), err
}

// comeHome has a store go on with the files beside its index. If they were elsewhere, somebody
// has to have copied them back, with the mark.
func (s *Store) comeHome(w sqldb.Conn, here files) error {
	m, err := markOf(w)
	if err != nil || m.text == "" {
		return err
	}
	if m.used {
		found, err := readMark(context.Background(), here, len(m.text))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if found != m.text {
			return fmt.Errorf("large objects are in an external S3 backend: set --objects as before, or copy the "+
				"bucket's contents into %s; %s", here.dir, lostBucketFix)
		}
		if err := here.confirmCopy(w); err != nil {
			return err
		}
	}
	s.inherited.Store(0)
	return transaction(w, func() error { return w.Script(`DELETE FROM mark; UPDATE origin SET inherited = 0`) })
}

const moveAgain = time.Minute // after what stood in the way

// follow moves the files beside the index to where they belong, until ctx ends or none is left.
func (e *elsewhere) follow(ctx context.Context) {
	count := 0
	for {
		n, err := e.move(ctx)
		count += n
		if ctx.Err() != nil {
			return
		}
		if !errors.Is(err, ErrAway) { // tell has reported that
			e.s.troubles.Note("the migration of objects to the external S3 backend", err, "eucad retries automatically")
		}
		if err == nil {
			break
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(moveAgain):
		}
	}
	if count > 0 {
		slog.Info("all objects were migrated to the external S3 backend", "count", count)
	}
}

// MoveBlobs returns when the external backend, if there is one, has all blobs.
func (s *Store) MoveBlobs(ctx context.Context) (err error) {
	if e, ok := s.blobs.(*elsewhere); ok {
		_, err = e.move(ctx)
	}
	return err
}

// move moves each file that there is. A file goes when its copy is safe, so that a process
// that dies leaves nothing to find out.
func (e *elsewhere) move(ctx context.Context) (count int, err error) {
	e.moving.Lock()
	defer e.moving.Unlock()
	// Mark the place even if there is nothing to move, or a copy of this store could claim it first.
	if err := e.tell(e.check(ctx)); err != nil {
		return 0, err
	}
	for n := range folders {
		all, err := os.ReadDir(filepath.Join(e.here.dir, folderName(int64(n))))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return count, err
		}
		for _, f := range all {
			id, err := strconv.ParseInt(f.Name(), 16, 64)
			if err != nil || id == 0 || id%folders != int64(n) { // it is nobody's
				continue
			}
			if e.s.isInherited(id) { // the original's blob must not be overwritten
				continue
			}
			if err := e.moveOne(ctx, id); err != nil {
				return count, err
			}
			count++
		}
	}
	return count, nil
}

func (e *elsewhere) moveOne(ctx context.Context, id int64) error {
	in, err := os.Open(e.here.path(id))
	if errors.Is(err, fs.ErrNotExist) { // it was deleted
		return nil
	}
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err == nil {
		err = e.Write(ctx, id, in, info.Size())
	}
	if err != nil {
		return err
	}
	if err = os.Remove(in.Name()); errors.Is(err, fs.ErrNotExist) {
		return e.there.Remove(ctx, []int64{id}) // who deleted it meanwhile may not have found the copy
	}
	return err
}
