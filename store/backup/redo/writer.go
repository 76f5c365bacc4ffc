package redo

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/store/base/crash"
	disk "eucad/store/base/file"
	"eucad/store/sql/capture"
	"eucad/store/sql/sqldb"
)

const (
	// Heartbeat is the longest time between two pieces, so that a lost end does not look like an idle cloud.
	Heartbeat = time.Minute

	// A file ends at this age or size. A restore reads whole files, and a prune deletes them.
	fileAge  = time.Hour
	fileSize = 16 << 20

	// outboxMax is the number of rows in a database's outbox at which a log that cannot be written is given up.
	outboxMax = 1_000_000
)

// A Source is a database whose changes are recorded.
type Source interface {
	Snapshot(ctx context.Context, fn func(sqldb.Conn) error) error
	Recorder() *capture.Recorder
}

// A Log names the log of one database.
type Log struct {
	Database string
	Key      []byte // the store's
}

// A Writer appends a database's changes to its log in a local directory. It is for one goroutine.
type Writer struct {
	Log
	source Source
	dir    string
	epoch  uint64

	at    capture.Checkpoint // the durable end
	begun time.Time          // the time in the newest name, which orders the files whatever the clock does
	cut   time.Time          // of the last piece
	open  *openFile          // nil between files

	Damaged int // changed rows that could not be read
}

// An openFile counts what is written to it, and leaves the disk's reserve to the databases.
type openFile struct {
	*os.File
	frames *frameWriter
	opened time.Time
	size   int64
}

func (f *openFile) Write(b []byte) (int, error) {
	if len(b) > 64<<10 { // small pieces may use the reserve: a full disk is no reason to lose a revocation
		if err := disk.CheckRoom(f.Name(), int64(len(b))); err != nil {
			return 0, err
		}
	}
	n, err := f.File.Write(b)
	f.size += int64(n)
	return n, err
}

func (f *openFile) name() string { return filepath.Base(f.Name()) }

// NewWriter continues the log of source, which must have a Recorder.
func (l Log) NewWriter(source Source, dir string, epoch uint64) *Writer {
	return &Writer{Log: l, source: source, dir: dir, epoch: epoch, at: source.Recorder().Start}
}

// End returns the durable end of the log.
func (w *Writer) End() capture.Checkpoint { return w.at }

// Cut appends the changes since the last piece, and syncs them. Without any, it writes only a heartbeat.
func (w *Writer) Cut(ctx context.Context, now time.Time) error {
	if f := w.open; f != nil && (f.size >= fileSize || now.Sub(f.opened) >= fileAge) {
		w.Close()
	}
	s, pending, wrote := stamp{Time: now}, 0, false
	err := w.source.Snapshot(ctx, func(c sqldb.Conn) (err error) {
		if s.Commits, pending, err = capture.Pending(c, w.at.Position); err != nil {
			return err
		}
		if wrote = pending > 0 || w.open == nil || now.Sub(w.cut) >= Heartbeat; !wrote {
			return nil
		}
		return w.writePiece(c, s)
	})
	if err == nil && wrote {
		crash.Before("sync the log", w.Database)
		err = w.open.Sync()
	}
	switch {
	case err == nil && wrote:
		w.cut = now
		w.advance(capture.Checkpoint{Position: s.through(w.at.Position), File: w.open.name(), Size: w.open.size})
	case err != nil:
		if w.Close(); pending > outboxMax || errors.Is(err, capture.ErrGap) {
			w.advance(capture.Checkpoint{Position: s.through(w.at.Position)}) // a new log begins
		}
	}
	return err
}

func (w *Writer) advance(to capture.Checkpoint) {
	w.at = to
	w.source.Recorder().Logged(to)
}

func (w *Writer) writePiece(c sqldb.Conn, s stamp) error {
	if w.open == nil {
		if err := w.create(s.Time); err != nil {
			return err
		}
	}
	frames := w.open.frames
	if err := s.writeTo(frames); err != nil {
		return err
	}
	if len(s.Commits) > 0 {
		damaged, err := w.source.Recorder().Read(c, w.at.Position, frames)
		if w.Damaged += damaged; err != nil {
			return err
		}
	}
	return frames.flush(true)
}

func (w *Writer) create(now time.Time) error {
	if err := disk.MakeDir(w.dir, 0o700); err != nil {
		return err
	}
	if w.begun.IsZero() {
		names, _ := filepath.Glob(filepath.Join(w.dir, w.Database+"-*"+suffix)) // the pattern is valid
		if len(names) > 0 {
			w.begun = (&file{name: filepath.Base(names[len(names)-1])}).begun()
		}
	}
	w.begun = time.UnixMilli(max(now.UnixMilli(), w.begun.UnixMilli()+1)).UTC()
	name := strings.Join([]string{w.Database, w.begun.Format(timeLayout), rand.Text()[:16]}, "-") + suffix
	f, err := os.OpenFile(filepath.Join(w.dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	w.open = &openFile{File: f, opened: now}
	if w.open.frames, err = newFrameWriter(w.open, w.Key, name); err != nil {
		return err
	}
	err = json.NewEncoder(w.open.frames).Encode(header{Epoch: w.epoch, After: w.at})
	return cmp.Or(err, w.open.frames.flush(true), disk.SyncDir(w.dir))
}

// Close ends the open file. The next Cut begins another.
func (w *Writer) Close() {
	f := w.open
	if w.open = nil; f == nil {
		return
	}
	// If this fails, readers ignore the rest, because the next file names the durable size.
	if f.name() != w.at.File {
		os.Remove(f.Name())
	} else if f.size > w.at.Size {
		_ = f.Truncate(w.at.Size)
	}
	f.Close()
}
