package object

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"eucad/store/base/file"
	"eucad/store/sql/capture"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// Names in the directory of a store.
const (
	IndexFile = "index.db"
	BlobsDir  = "blobs"
)

// ChecksumBlock is the number of bytes that share a checksum.
const ChecksumBlock = blockSize

// An Index is an index file opened without its store, for backup and restore. It is for
// one goroutine at a time.
type Index struct {
	name string
	c    *sqlite.Engine
}

// OpenIndex opens an existing index file. It does not migrate it.
func OpenIndex(name string) (*Index, error) {
	if _, err := os.Stat(name); err != nil {
		return nil, err
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	return &Index{name, &sqlite.Engine{Conn: c}}, nil
}

// Close closes the index.
func (x *Index) Close() error { return errors.Join(capture.StopIfWritten(x.c), x.c.Close()) }

// CopyTo writes a consistent copy to a new file, without syncing it. The store may be running.
func (x *Index) CopyTo(name string) error {
	if err := x.c.CopyTo(name); err != nil {
		return fmt.Errorf("copy %s: %w", x.name, err)
	}
	return nil
}

// Verify reads every page, and returns an error if one is damaged.
func (x *Index) Verify() error {
	var result string
	if err := x.c.Row(`PRAGMA quick_check(1)`).Scan(&result); err != nil {
		return err
	}
	if result != "ok" {
		return errors.New(result)
	}
	return nil
}

// External reports whether blobs are in an external S3 backend.
func (x *Index) External() (bool, error) {
	if has, err := hasTable(x.c, "mark"); !has {
		return false, err
	}
	m, err := markOf(x.c)
	return m.used, err
}

// A File is a blob whose bytes are outside the index.
type File struct {
	ID, Size int64
	Sums     []byte // CRC-32C of each ChecksumBlock
}

// Matches reports whether b is the file's content from start on. Both start and len(b) are
// multiples of ChecksumBlock, unless b ends with the file.
func (f File) Matches(b []byte, start int64) bool {
	for sum := start / blockSize * 4; len(b) > 0; sum += 4 {
		block := b[:min(blockSize, len(b))]
		if int64(len(f.Sums)) < sum+4 || crc32.Checksum(block, castagnoli) != binary.BigEndian.Uint32(f.Sums[sum:]) {
			return false
		}
		b = b[len(block):]
	}
	return true
}

// Files calls fn for each file that the index names, oldest first.
func (x *Index) Files(fn func(File) error) error {
	if has, err := hasTable(x.c, "blob"); !has { // the first start was interrupted
		return err
	}
	rows, err := x.c.Query(`SELECT id, size, sums FROM blob WHERE kind = ? ORDER BY id`, kindFile)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var f File
		if err := rows.Scan(&f.ID, &f.Size, &f.Sums); err != nil {
			return err
		}
		if err := fn(f); err != nil {
			return err
		}
	}
	return rows.Err()
}

// HasDisk reports whether the index has a complete disk of this name.
func (x *Index) HasDisk(name string) (bool, error) {
	found, err := numbers(x.c, `SELECT 1 FROM disk WHERE name = ? AND state = ?`, name, diskWhole)
	return len(found) > 0, err
}

// FileBytes returns the total size of the files that the index names.
func (x *Index) FileBytes() (n int64, err error) {
	if has, err := hasTable(x.c, "blob"); !has {
		return 0, err
	}
	err = x.c.Row(`SELECT COALESCE(SUM(size), 0) FROM blob WHERE kind = ?`, kindFile).Scan(&n)
	return n, err
}

// PrepareRestore readies the index from a backup for use. local says that its files are
// restored beside it, so that it also starts without the external backend, or with an empty one.
func (x *Index) PrepareRestore(local bool) error {
	if err := upgradeSchema(x.c); err != nil {
		return err
	}
	// A volume server that is still writing a snapshot would finish it without the blocks
	// that it wrote after the backup.
	if err := x.c.Exec(`UPDATE disk SET state = ? WHERE state = ?`, diskGoing, diskBegun); err != nil {
		return err
	}
	if !local {
		return x.Unshare()
	}
	return x.c.Exec(`UPDATE mark SET used = 0`)
}

// Unshare stops new snapshots from reusing the blocks that the index names, because their
// files may be gone.
func (x *Index) Unshare() error {
	return x.c.Exec(unshare)
}

// Empty reports whether the index has neither buckets nor blobs, like that of a new cloud.
func (x *Index) Empty() (bool, error) {
	if has, err := hasTable(x.c, "blob"); !has {
		return err == nil, err
	}
	found, err := numbers(x.c, `SELECT 1 WHERE EXISTS (SELECT 1 FROM bucket) OR EXISTS (SELECT 1 FROM blob)`)
	return err == nil && len(found) == 0, err
}

// IsCopy reports whether the restored index shares an external S3 backend with the cloud
// that it came from, and so must not delete the blobs that it inherited.
func (x *Index) IsCopy() (bool, error) {
	if err := upgradeSchema(x.c); err != nil {
		return false, err
	}
	home, err := file.Identity(x.name)
	if err != nil {
		return false, err
	}
	o, err := settle(x.c, home, true)
	return o.inherited > 0, err
}

// CopyOriginal is CopyTo for a copy that will replace x.
func (x *Index) CopyOriginal(name string) error {
	if _, err := x.IsCopy(); err != nil { // the copy inherits x's standing
		return err
	}
	if err := x.CopyTo(name); err != nil {
		return err
	}
	copied, err := OpenIndex(name)
	if err != nil {
		return err
	}
	return errors.Join(MarkOriginal(copied.c), copied.Close())
}

// TakeOver declares that the original of a copied index is gone, so that the copy may
// delete the blobs that it inherited. The store must not be running.
func (x *Index) TakeOver() error {
	if isCopy, err := x.IsCopy(); !isCopy {
		return err
	}
	return x.c.Exec(`UPDATE origin SET inherited = 0`)
}

// ReadBlob returns n bytes of a File from start on, wherever it is kept, without verifying them.
func (s *Store) ReadBlob(ctx context.Context, id, start, n int64) (io.ReadCloser, error) {
	return s.blobs.Read(ctx, id, start, n)
}

// Rev returns a number that grows with each commit since Open.
func (s *Store) Rev() uint64 { return s.rev.Load() }

// Recorder returns nil unless the index records its changes; see Options.Capture.
func (s *Store) Recorder() *capture.Recorder { return s.recorder }

// Snapshot calls fn with a consistent view of the index.
func (s *Store) Snapshot(ctx context.Context, fn func(sqldb.Conn) error) error {
	return s.view(ctx, fn)
}
