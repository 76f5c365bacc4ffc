package store

import (
	"context"
	"io/fs"
	"log/slog"
	"os"
	"sync"
)

// openedReaders counts the readers, idle or not. On SQLite all but the first are opened when reads overlap, because
// each connection parses the schema.
type openedReaders struct {
	mu   sync.Mutex
	n    int
	file fs.FileInfo // of the SQLite store; nil if no more readers may be opened
}

func (o *openedReaders) count() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.n
}

// finish prevents further readers, and returns how many there are.
func (o *openedReaders) finish() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.file = nil
	return o.n
}

// startReaders opens at least one reader, so that no read fails for want of a file descriptor. On PostgreSQL it opens
// all, so that a server with too few connections is noticed at the start.
func (db *DB) startReaders() (err error) {
	n := readers
	if db.term == nil {
		n = 1
		if db.opened.file, err = os.Stat(db.file); err != nil {
			return err
		}
	}
	for range n {
		c, err := db.openReader()
		if err != nil {
			return err
		}
		db.read.put(c)
	}
	return nil
}

func (db *DB) openReader() (*conn, error) {
	c, err := db.newReader()
	if err == nil {
		c.modules = db.modules
		db.opened.n++
	}
	return c, err
}

// takeReader returns an idle reader, opens another, or waits for one.
func (db *DB) takeReader(ctx context.Context) (*conn, error) {
	select {
	case <-db.stop: // Close is waiting for the idle ones
		return nil, errClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-db.read.ready:
		return db.read.pop(), nil
	default:
	}
	if c := db.anotherReader(); c != nil {
		return c, nil
	}
	select {
	case <-db.stop:
		return nil, errClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-db.read.ready:
		return db.read.pop(), nil
	}
}

// anotherReader returns a new reader, or nil if the caller has to wait for an existing one.
func (db *DB) anotherReader() *conn {
	o := &db.opened
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.file == nil || o.n == readers {
		return nil
	}
	// If the file was moved or replaced, its name would open another store than the writer's.
	if now, err := os.Stat(db.file); err != nil || !os.SameFile(now, o.file) {
		return nil
	}
	c, err := db.openReader()
	if err != nil {
		slog.Debug("the store cannot open another reader", "err", err)
	}
	return c
}
