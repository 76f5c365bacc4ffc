package object

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
)

const (
	// DiskBlock is how many bytes of a disk are one block (those of EBS's direct APIs).
	DiskBlock   = 512 << 10
	chunkBlocks = 2048
)

// What state says of a disk.
const (
	diskBegun = iota
	diskWhole
	diskGoing
)

const noDiskCode = "InvalidSnapshot.NotFound"

func noDisk(name string) error {
	return cloud.Faultf(noDiskCode, "The snapshot '%s' does not exist.", cloud.Clip(name))
}

// Disks are what volumes were at one time. They share the blocks that they have in
// common, whether one was made of another or not.
type Disks struct{ s *Store }

// Disks returns those that are kept here.
func (s *Store) Disks() Disks { return Disks{s} }

// A diskRow is one of the table disk.
type diskRow struct {
	size, state int64
	based       bool
}

func findDisk(c sqldb.Conn, name string) (d diskRow, err error) {
	rows, err := c.Query(`SELECT size, state, based FROM disk WHERE name = ?`, name)
	if err != nil {
		return d, err
	}
	defer rows.Close()
	if !rows.Next() {
		return d, cmp.Or(rows.Err(), noDisk(name))
	}
	err = rows.Scan(&d.size, &d.state, &d.based)
	if err == nil && d.state == diskGoing {
		err = noDisk(name)
	}
	return d, err
}

// Begin begins a disk of so many bytes with what another one has, if that is there,
// which it reports. One that was begun before stays as it is.
func (d Disks) Begin(ctx context.Context, name, parent string, size int64) (has bool, err error) {
	err = d.s.write(ctx, func(t *tx) error {
		was, err := findDisk(t.Conn, name)
		if err == nil || cloud.FaultCode(err) == "" {
			has = was.based
			return err
		}
		from, err := findDisk(t.Conn, parent)
		if has = err == nil && from.state == diskWhole; !has && err != nil && cloud.FaultCode(err) == "" {
			return err
		}
		if has {
			err = errors.Join(
				t.Exec(`INSERT INTO extent (disk, at, chunk) SELECT ?, at, chunk FROM extent WHERE disk = ?`, name, parent),
				t.Exec(`UPDATE chunk SET refs = refs + 1 WHERE id IN (SELECT chunk FROM extent WHERE disk = ?)`, name))
			if err != nil {
				return err
			}
		}
		return t.Exec(`INSERT INTO disk (name, size, state, based) VALUES (?, ?, ?, ?)`, name, size, diskBegun, has)
	})
	return has, err
}

// BeginIfSound is Begin for a writer that can supply every block. It ignores a parent with a block
// that was found damaged or that a restore could not verify, which the new disk would inherit.
func (d Disks) BeginIfSound(ctx context.Context, name, parent string, size int64) (has bool, err error) {
	var suspect bool
	err = d.s.view(ctx, func(c sqldb.Conn) error {
		return c.Row(`SELECT EXISTS (SELECT 1 FROM extent JOIN block USING (chunk) JOIN blob ON blob.id = block.blob
			WHERE disk = ?1 AND hash IS NULL) OR EXISTS (SELECT 1 FROM disk WHERE name = ?1 AND repaired = 1)`,
			parent).Scan(&suspect)
	})
	if err != nil {
		return false, err
	}
	if suspect {
		parent = ""
	}
	return d.Begin(ctx, name, parent, size)
}

// Copy makes a disk that has what another one has, which is there once.
func (d Disks) Copy(ctx context.Context, from, to string) error {
	size, _, err := d.Blocks(ctx, from)
	if err != nil {
		return err
	}
	has, err := d.Begin(ctx, to, from, size)
	if err == nil && !has {
		err = noDisk(from) // it went since
	}
	if err != nil {
		return err
	}
	return d.End(ctx, to)
}

// WriteBlock gives a disk that is being written its block n; nil is one of zeros.
func (d Disks) WriteBlock(ctx context.Context, name string, n int64, b []byte) error {
	if b == nil {
		return d.s.write(ctx, func(t *tx) error { return t.setBlock(name, n, 0) })
	}
	if len(b) != DiskBlock {
		return fmt.Errorf("block %d of %s has %d bytes", n, name, len(b))
	}
	hash := sha256.Sum256(b)
	known := false
	write := func(t *tx) error {
		ids, err := numbers(t.Conn, `UPDATE blob SET refs = refs + 1 WHERE hash = ? RETURNING id`, hash[:])
		if known = len(ids) > 0; err != nil || !known {
			return err
		}
		return t.setBlock(name, n, ids[0])
	}
	if err := d.s.write(ctx, write); err != nil || known {
		return err
	}
	c, err := d.s.take(ctx, bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return err
	}
	c.hash = hash[:]
	err = d.s.write(ctx, func(t *tx) error {
		if err := write(t); err != nil || known { // somebody else may have had it, too
			return err
		}
		id, err := t.add(&c)
		if err != nil {
			return err
		}
		return t.setBlock(name, n, id)
	})
	if err != nil || known {
		d.s.leave(&c, err)
	}
	return err
}

// setBlock has a disk have a blob, which is counted; 0 is one of zeros.
func (t *tx) setBlock(name string, n, blob int64) error {
	row, err := findDisk(t.Conn, name)
	if err != nil {
		return err
	}
	if row.state != diskBegun || n < 0 || n*DiskBlock >= row.size {
		return fmt.Errorf("block %d of the disk %s, which has %d bytes, can't be written", n, name, row.size)
	}
	chunk, err := t.ownChunk(name, n/chunkBlocks)
	if err != nil {
		return err
	}
	old, err := numbers(t.Conn, `DELETE FROM block WHERE chunk = ? AND at = ? RETURNING blob`, chunk, n)
	for _, id := range old {
		err = errors.Join(err, t.drop(id))
	}
	if err != nil || blob == 0 {
		return err
	}
	return t.Exec(`INSERT INTO block (chunk, at, blob) VALUES (?, ?, ?)`, chunk, n, blob)
}

// ownChunk returns the chunk of a disk, which no other disk has: it may change.
func (t *tx) ownChunk(name string, at int64) (int64, error) {
	shared, err := numbers(t.Conn, `SELECT chunk FROM extent WHERE disk = ? AND at = ?`, name, at)
	if err != nil {
		return 0, err
	}
	if len(shared) > 0 {
		var refs int64
		if err := t.Row(`SELECT refs FROM chunk WHERE id = ?`, shared[0]).Scan(&refs); err != nil || refs == 1 {
			return shared[0], err
		}
	}
	ids, err := numbers(t.Conn, `INSERT INTO chunk (refs) VALUES (1) RETURNING id`)
	if err != nil {
		return 0, err
	}
	for _, old := range shared {
		err = errors.Join(
			t.Exec(`UPDATE chunk SET refs = refs - 1 WHERE id = ?`, old),
			t.Exec(`INSERT INTO block (chunk, at, blob) SELECT ?, at, blob FROM block WHERE chunk = ?`, ids[0], old),
			t.Exec(`UPDATE blob SET refs = refs + more.n FROM (SELECT blob, COUNT(*) AS n FROM block WHERE chunk = ?
				GROUP BY blob) AS more WHERE id = more.blob`, old))
	}
	return ids[0], errors.Join(err,
		t.Exec(`INSERT INTO extent (disk, at, chunk) VALUES (?, ?, ?)
			ON CONFLICT (disk, at) DO UPDATE SET chunk = excluded.chunk`, name, at, ids[0]))
}

// End says that a disk has all that it should have.
func (d Disks) End(ctx context.Context, name string) error {
	return d.s.write(ctx, func(t *tx) error {
		row, err := findDisk(t.Conn, name)
		if err != nil || row.state == diskWhole {
			return err
		}
		return t.Exec(`UPDATE disk SET state = ? WHERE name = ?`, diskWhole, name)
	})
}

// Delete deletes a disk, GiB by GiB: others need not wait for it. What a process leaves
// that dies, the next one deletes.
func (d Disks) Delete(ctx context.Context, name string) error {
	if err := d.s.awaitBackups(ctx); err != nil {
		return err
	}
	for more := true; more; {
		err := d.s.write(ctx, func(t *tx) error {
			t.removes()
			if err := t.Exec(`UPDATE disk SET state = ? WHERE name = ?`, diskGoing, name); err != nil {
				return err
			}
			chunks, err := numbers(t.Conn, `DELETE FROM extent WHERE (disk, at) =
				(SELECT disk, at FROM extent WHERE disk = ? LIMIT 1) RETURNING chunk`, name)
			if more = len(chunks) > 0; err != nil || !more {
				return errors.Join(err, t.Exec(`DELETE FROM disk WHERE name = ?`, name))
			}
			return t.dropChunk(chunks[0])
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *tx) dropChunk(id int64) error {
	refs, err := numbers(t.Conn, `UPDATE chunk SET refs = refs - 1 WHERE id = ? RETURNING refs`, id)
	if err != nil || len(refs) == 0 || refs[0] > 0 {
		return err
	}
	blobs, err := numbers(t.Conn, `DELETE FROM block WHERE chunk = ? RETURNING blob`, id)
	for _, b := range blobs {
		err = errors.Join(err, t.drop(b))
	}
	return errors.Join(err, t.Exec(`DELETE FROM chunk WHERE id = ?`, id))
}

// endDeletes goes on with disks that were being deleted.
func (s *Store) endDeletes(ctx context.Context) error {
	var names []string
	err := s.view(ctx, func(c sqldb.Conn) error {
		rows, err := c.Query(`SELECT name FROM disk WHERE state = ?`, diskGoing)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var name string
			if err := rows.Scan(&name); err != nil {
				return err
			}
			names = append(names, name)
		}
		return rows.Err()
	})
	for _, name := range names {
		err = errors.Join(err, s.Disks().Delete(ctx, name))
	}
	return err
}
