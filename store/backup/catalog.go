package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"eucad/store/sql/sqlite"
)

// catalogFile, in Dir, caches which pack holds which segment. It makes backups incremental
// and lets an interrupted one resume. Restore and prune do not need it, and a pack counts
// only while the target lists it with the right size.
const catalogFile = "catalog.db"

const catalogSchema = `
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL; -- losing the last rows only means copying them again
CREATE TABLE IF NOT EXISTS pack (
	id    INTEGER PRIMARY KEY AUTOINCREMENT,
	name  TEXT NOT NULL UNIQUE,
	size  INTEGER NOT NULL, -- of the file
	bytes INTEGER NOT NULL, -- of its segments
	used  INTEGER NOT NULL, -- of those that the last backup to its target needed
	seen  INTEGER NOT NULL  -- Unix time when a target last listed it
) STRICT;
CREATE TABLE IF NOT EXISTS segment (
	key  TEXT NOT NULL,
	pack INTEGER NOT NULL,
	PRIMARY KEY (key, pack)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS pack_hash (id INTEGER PRIMARY KEY, hash TEXT NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS verified (id TEXT PRIMARY KEY) STRICT, WITHOUT ROWID; -- images that match their hash
`

// catalogMemory is how long a pack that no target lists is remembered. It may be on a
// disk that is rotated off site.
const catalogMemory = 100 * 24 * time.Hour

// A catalog is the open catalogFile during one backup. Its methods may be called concurrently.
type catalog struct {
	mu    sync.Mutex
	c     *sqlite.Conn
	packs map[int64]*packUse // that this backup may refer to
}

type packUse struct {
	name string
	packSum
	used int64 // bytes that this backup needs
}

// openCatalog opens the catalog for a target that lists these packs, by name and size.
func openCatalog(name string, listed map[string]int64, now time.Time) (*catalog, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	f.Close()
	c, err := sqlite.Open(name, time.Second)
	if err != nil {
		return nil, err
	}
	k := &catalog{c: c, packs: map[int64]*packUse{}}
	if err := k.transaction(catalogSchema, func() error { return k.load(listed, now) }); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return k, nil
}

func (k *catalog) load(listed map[string]int64, now time.Time) error {
	rows, err := k.c.Query(`SELECT id, name, size, COALESCE(hash, ''), 2 * used >= bytes, seen
		FROM pack LEFT JOIN pack_hash USING (id)`)
	if err != nil {
		return err
	}
	defer rows.Close()
	var expired []int64
	for rows.Next() {
		var id, seen int64
		var dense bool
		p := &packUse{}
		if err := rows.Scan(&id, &p.name, &p.Size, &p.XXH128, &dense, &seen); err != nil {
			return err
		}
		// A pack that is mostly unused is abandoned: the rest is copied again, so that prune can free it.
		if size, ok := listed[p.name]; ok && size == p.Size && dense {
			k.packs[id] = p
		} else if ok || now.Sub(time.Unix(seen, 0)) > catalogMemory {
			expired = append(expired, id)
		}
	}
	if err := rows.Err(); err != nil || len(expired) == 0 {
		return err
	}
	for _, id := range expired {
		if err := k.c.Exec(`DELETE FROM pack WHERE id = ?`, id); err != nil {
			return err
		}
	}
	return k.c.Script(`DELETE FROM segment WHERE pack NOT IN (SELECT id FROM pack);
		DELETE FROM pack_hash WHERE id NOT IN (SELECT id FROM pack)`)
}

// transaction runs a script, and then fn in a transaction.
func (k *catalog) transaction(script string, fn func() error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := k.c.Script(script + "BEGIN IMMEDIATE")
	if err == nil {
		err = fn()
	}
	if err == nil {
		err = k.c.Exec(`COMMIT`)
	}
	if err != nil {
		_ = k.c.Exec(`ROLLBACK`) // there may be no transaction
	}
	return catalogError(err)
}

func catalogError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s/%s: %w (if it is damaged, delete it; the next backup then copies everything)",
		Dir, catalogFile, err)
}

// reuse reports whether the target already has a segment, and counts it as needed if so.
func (k *catalog) reuse(s segment) (bool, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	p, err := k.packWith(s)
	if p != nil {
		p.used += s.size
	}
	return p != nil, err
}

// has is reuse without the counting.
func (k *catalog) has(s segment) (bool, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	p, err := k.packWith(s)
	return p != nil, err
}

// packWith returns a pack of the target that has a segment, or nil. k.mu is held.
func (k *catalog) packWith(s segment) (*packUse, error) {
	rows, err := k.c.Query(`SELECT pack FROM segment WHERE key = ?`, s.key())
	if err != nil {
		return nil, catalogError(err)
	}
	defer rows.Close()
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return nil, catalogError(err)
		}
		if p := k.packs[id]; p != nil {
			return p, nil
		}
	}
	return nil, catalogError(rows.Err())
}

// add records a pack that is durable in the target.
func (k *catalog) add(name string, sum packSum, segments []segment, now time.Time) error {
	p := &packUse{name: name, packSum: sum}
	for _, s := range segments {
		p.used += s.size
	}
	return k.transaction("", func() error {
		var id int64
		err := k.c.Row(`INSERT INTO pack (name, size, bytes, used, seen) VALUES (?1, ?2, ?3, ?3, ?4) RETURNING id`,
			name, sum.Size, p.used, now.Unix()).Scan(&id)
		if err == nil {
			err = k.c.Exec(`INSERT INTO pack_hash (id, hash) VALUES (?, ?)`, id, sum.XXH128)
		}
		for _, s := range segments {
			if err == nil {
				err = k.c.Exec(`INSERT INTO segment (key, pack) VALUES (?, ?)`, s.key(), id)
			}
		}
		k.packs[id] = p
		return err
	})
}

// isVerified reports whether setVerified was called for this version of an image.
func (k *catalog) isVerified(c *content) (ok bool, err error) {
	err = k.transaction("", func() error {
		return k.c.Row(`SELECT EXISTS (SELECT 1 FROM verified WHERE id = ?)`, c.id()).Scan(&ok)
	})
	return ok, err
}

func (k *catalog) setVerified(c *content) error {
	return k.transaction("", func() error { return k.c.Exec(`INSERT OR IGNORE INTO verified (id) VALUES (?)`, c.id()) })
}

// finish records how much of each pack is in use, and returns the packs that the backup needs.
func (k *catalog) finish(now time.Time) (needed []*packUse, err error) {
	err = k.transaction("", func() error {
		for id, p := range k.packs {
			if p.used > 0 {
				needed = append(needed, p)
			}
			if err := k.c.Exec(`UPDATE pack SET used = ?, seen = ? WHERE id = ?`, p.used, now.Unix(), id); err != nil {
				return err
			}
		}
		return nil
	})
	return needed, err
}

func (k *catalog) close() error { return catalogError(k.c.Close()) }

// abandonPack makes later backups of the front end in dir copy the content of a damaged pack again.
func abandonPack(dir, pack string) error {
	name := filepath.Join(dir, Dir, catalogFile)
	if !there(name) {
		return nil
	}
	c, err := sqlite.Open(name, time.Minute) // a backup may be running
	if err != nil {
		return catalogError(err)
	}
	return catalogError(errors.Join(c.Exec(`UPDATE pack SET size = -1 WHERE name = ?`, pack), c.Close()))
}
