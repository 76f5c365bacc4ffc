package object

import (
	"cmp"
	"errors"
	"fmt"
)

// Compare reports whether x and the index from a backup belong to the same cloud, and
// whether the backup has blobs that its cloud wrote after x last saw it.
func (x *Index) Compare(backup *Index) (sameCloud, backupNewer bool, err error) {
	if has, err := hasTable(x.c, "blob"); !has {
		return false, false, err
	}
	ours, err1 := originOf(x.c)
	theirs, err2 := originOf(backup.c)
	highest, err3 := highestID(x.c)
	if ours.inherited > 0 && theirs.home != ours.home { // the copy's own uploads say nothing about the original's
		highest = ours.inherited
	}
	newer, err4 := numbers(backup.c, `SELECT id FROM blob WHERE id > ? LIMIT 1`, highest)
	empty, err5 := x.Empty()
	if sameCloud = ours.cloud == theirs.cloud; ours.cloud == "" || theirs.cloud == "" {
		sameCloud = !empty // an older release cannot tell; keep what holds data
	}
	return sameCloud, len(newer) > 0, cmp.Or(err1, err2, err3, err4, err5)
}

// Merge writes a new index file, to, with everything in x plus the buckets, objects and
// disks that only the backup has. Of two contents of one object the newer wins. Afterwards
// the backup names only the files that the new index needs from it. Merge returns the
// buckets that were left out because another account now has their name.
func (x *Index) Merge(backup *Index, to string) (taken []string, err error) {
	if _, err := x.IsCopy(); err != nil { // the result inherits x's standing
		return nil, err
	}
	_, backupNewer, err := x.Compare(backup)
	if err != nil {
		return nil, err
	}
	if err := x.CopyTo(to); err != nil {
		return nil, err
	}
	m, err := OpenIndex(to)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	if err := cmp.Or(upgradeSchema(m.c), upgradeSchema(backup.c)); err != nil {
		return nil, err
	}
	if err := m.c.Exec(`ATTACH ? AS backup`, backup.name); err != nil {
		return nil, err
	}
	err = transaction(m.c, func() error {
		if err := m.c.Script(mergeRows + addContent + recount); err != nil {
			return err
		}
		if backupNewer { // it may come from a cloud that runs elsewhere, with blobs that x has never seen
			return m.c.Exec(`INSERT INTO main.mark SELECT text, used FROM backup.mark
				WHERE NOT EXISTS (SELECT 1 FROM main.mark)`)
		}
		return m.c.Exec(`UPDATE main.origin SET home = ?`, anyHome)
	})
	if err != nil {
		return nil, fmt.Errorf("merge the object index: %w", err)
	}
	rows, err := m.c.Query(`SELECT name FROM backup.bucket WHERE id NOT IN (SELECT old FROM same) ORDER BY name`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		taken = append(taken, name)
	}
	return taken, rows.Err()
}

// mergeRows adds the backup's rows. Blob ids mean the same in both indexes; bucket and
// chunk ids do not.
const mergeRows = `
INSERT OR IGNORE INTO main.bucket (name, owner, created, versions, settings)
	SELECT name, owner, created, versions, settings FROM backup.bucket;
INSERT OR IGNORE INTO main.account_setting (account, name, value)
	SELECT account, name, value FROM backup.account_setting;
CREATE TEMP TABLE same (old INTEGER PRIMARY KEY, new INTEGER UNIQUE);
INSERT INTO same SELECT b.id, m.id FROM backup.bucket AS b JOIN main.bucket AS m USING (name, owner);

DELETE FROM main.version AS m WHERE NOT own AND EXISTS (SELECT 1 FROM same JOIN backup.version AS b ON b.bucket = old
	WHERE new = m.bucket AND b.name = m.name AND NOT b.own AND b.age < m.age);
INSERT OR IGNORE INTO main.version (bucket, ` + versionColumns + `)
	SELECT new, ` + versionColumns + ` FROM same JOIN backup.version AS b ON b.bucket = old
	WHERE own OR NOT EXISTS (SELECT 1 FROM main.version AS m WHERE m.bucket = new AND m.name = b.name AND NOT m.own);

UPDATE main.disk SET state = 2
	WHERE repaired AND name IN (SELECT name FROM backup.disk WHERE state = 1 AND NOT repaired);
DELETE FROM main.extent WHERE disk IN (SELECT name FROM main.disk WHERE state <> 1);
DELETE FROM main.disk WHERE state <> 1;
CREATE TEMP TABLE adding AS SELECT name FROM backup.disk WHERE state = 1 EXCEPT SELECT name FROM main.disk;
`

// addContent adds the backup's disks that are in the table adding, and all its blobs.
const addContent = `
CREATE TEMP TABLE shift AS SELECT COALESCE(MAX(id), 0) AS n FROM main.chunk;
INSERT INTO main.extent (disk, at, chunk) SELECT disk, at, chunk + n FROM backup.extent, shift WHERE disk IN adding;
INSERT INTO main.disk (name, size, state, based, repaired)
	SELECT name, size, state, based, repaired FROM backup.disk WHERE name IN adding;
INSERT INTO main.block (chunk, at, blob) SELECT chunk + n, at, blob FROM backup.block, shift
	WHERE chunk + n IN (SELECT chunk FROM main.extent);

INSERT OR IGNORE INTO main.piece (whole, start, blob) SELECT whole, start, blob FROM backup.piece;
INSERT INTO main.blob (id, refs, size, kind, sums, data, tags, hash)
	SELECT id, 0, size, kind, sums, data, tags,
		(SELECT b.hash WHERE NOT EXISTS (SELECT 1 FROM main.blob WHERE hash = b.hash))
	FROM backup.blob AS b WHERE id NOT IN (SELECT id FROM main.blob);
`

// recount derives reference counts and usage from the rows, and drops what nothing names.
const recount = `
DELETE FROM main.chunk;
INSERT INTO main.chunk (id, refs) SELECT chunk, COUNT(*) FROM main.extent GROUP BY chunk;
DELETE FROM main.block WHERE chunk NOT IN (SELECT id FROM main.chunk);
DELETE FROM main.piece WHERE whole NOT IN (SELECT blob FROM main.version);

UPDATE main.blob SET refs = 0;
UPDATE main.blob SET refs = n FROM (SELECT blob AS named, COUNT(*) AS n FROM (
	SELECT blob FROM main.version UNION ALL SELECT blob FROM main.part UNION ALL
	SELECT blob FROM main.piece UNION ALL SELECT blob FROM main.block) GROUP BY blob) WHERE id = named;
INSERT OR IGNORE INTO main.loose (id) SELECT id FROM main.blob WHERE refs = 0 AND kind = 1;
DELETE FROM main.blob WHERE refs = 0;
DELETE FROM main.loose WHERE id IN (SELECT id FROM main.blob);
DELETE FROM backup.blob WHERE id NOT IN (SELECT id FROM main.blob);

DELETE FROM main.owner;
INSERT INTO main.owner (id, buckets, bytes) SELECT owner, COUNT(*), SUM(
	(SELECT COALESCE(SUM(size), 0) FROM main.version WHERE bucket = b.id) +
	(SELECT COALESCE(SUM(p.size), 0) FROM main.upload AS u JOIN main.part AS p ON p.upload = u.id WHERE u.bucket = b.id))
	FROM main.bucket AS b GROUP BY owner;
`
