package object

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Needs are what a restored cloud needs of a backup's index, even if the newest index has deleted it.
type Needs struct {
	Disks   []string
	Folders []string
}

// A LostObject is a version whose content is neither in the cloud nor in the backup.
type LostObject struct {
	Bucket, Name string
	Older        time.Time // when the version was written that takes its place; zero if there is none
}

// A Fallback is the outcome of FallBack.
type Fallback struct {
	Lost   []LostObject
	Mended bool // it has taken a disk or a version from the backup
}

// HasFile reports whether the objects directory dir has a blob.
func HasFile(dir string, f File) bool {
	info, err := os.Stat(files{filepath.Join(dir, BlobsDir)}.path(f.ID))
	return err == nil && info.Size() >= f.Size
}

// FallBack changes x, which is newer than the backup, to name only content that the cloud has or the backup holds. An
// object whose content is lost gets the backup's version, without its ACL. Nothing that was deleted returns, except
// the needs. Afterwards the backup names only the files that x has from it.
func (x *Index) FallBack(backup *Index, has func(File) bool, needs Needs) (out Fallback, err error) {
	var absent []int64
	err = x.Files(func(f File) error {
		if !has(f) {
			absent = append(absent, f.ID)
		}
		return nil
	})
	if err := cmp.Or(err, upgradeSchema(x.c), upgradeSchema(backup.c)); err != nil {
		return out, err
	}
	if err := x.c.Exec(`ATTACH ? AS backup`, backup.name); err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, x.c.Exec(`DETACH backup`)) }()
	// Numbers and strings cannot fail.
	input, _ := json.Marshal(map[string]any{"Disks": needs.Disks, "Folders": needs.Folders, "Absent": absent})
	err = transaction(x.c, func() error {
		if err := x.c.Exec(`CREATE TEMP TABLE input AS SELECT ? AS json`, string(input)); err != nil {
			return err
		}
		return x.c.Script(dropLost + addNeeded + addContent + recount)
	})
	if err != nil {
		return out, fmt.Errorf("compare the object index with its content: %w", err)
	}
	var o LostObject
	var older int64
	err = eachRow(x.c, []any{&o.Bucket, &o.Name, &older}, func() {
		if o.Older = (time.Time{}); older > 0 {
			o.Older = time.UnixMilli(older).UTC()
		}
		out.Lost = append(out.Lost, o)
	}, `SELECT b.name, hit.name, COALESCE((SELECT iif(marker, 0, at) FROM main.version AS v
			WHERE v.bucket = b.id AND v.name = hit.name AND v.age > hit.age ORDER BY age LIMIT 1), 0)
		FROM hit JOIN main.bucket AS b ON b.id = hit.bucket WHERE b.name <> ? ORDER BY 1, 2, hit.age`, systemBucket)
	return out, cmp.Or(err,
		x.c.Row(`SELECT EXISTS (SELECT 1 FROM adding) OR EXISTS (SELECT 1 FROM taken)`).Scan(&out.Mended))
}

// dropLost removes what has lost any of its content, and leaves the versions in hit.
const dropLost = `
CREATE TEMP TABLE lost (id INTEGER PRIMARY KEY);
INSERT INTO lost SELECT value FROM input, json_each(input.json, '$.Absent') AS j
	WHERE j.type = 'integer' AND value NOT IN (SELECT id FROM backup.blob);
INSERT OR IGNORE INTO lost SELECT whole FROM main.piece WHERE blob IN lost;

CREATE TEMP TABLE hit AS SELECT bucket, name, age, own FROM main.version WHERE blob IN lost;
DELETE FROM main.version WHERE blob IN lost;
DELETE FROM main.part WHERE blob IN lost;
DELETE FROM main.disk WHERE state <> 1
	OR repaired AND name IN (SELECT name FROM backup.disk WHERE state = 1 AND NOT repaired)
	OR name IN (SELECT disk FROM main.extent WHERE chunk IN (SELECT chunk FROM main.block WHERE blob IN lost));
DELETE FROM main.extent WHERE disk NOT IN (SELECT name FROM main.disk);
`

// addNeeded takes from the backup the versions that lost ones have overwritten, and the needs.
const addNeeded = `
CREATE TEMP TABLE same AS SELECT b.id AS old, m.id AS new, name
	FROM backup.bucket AS b JOIN main.bucket AS m USING (name, owner, created);
CREATE TEMP TABLE taken AS
	SELECT new, b.* FROM hit JOIN same ON new = hit.bucket JOIN backup.version AS b ON b.bucket = old AND b.name = hit.name
		WHERE NOT hit.own AND NOT b.own AND NOT b.marker
	UNION SELECT new, b.* FROM input, json_each(input.json, '$.Folders') AS folder, same JOIN backup.version AS b
		ON b.bucket = old AND b.name GLOB folder.value || '/*'
		WHERE same.name = '` + systemBucket + `'
		AND NOT EXISTS (SELECT 1 FROM main.version AS m WHERE m.bucket = new AND m.name = b.name);
UPDATE taken SET meta = json_remove(meta, '$.p') WHERE instr(meta, '"p":') > 0 AND json_valid(meta);
INSERT INTO main.version (bucket, ` + versionColumns + `) SELECT new, ` + versionColumns + ` FROM taken;

CREATE TEMP TABLE adding AS SELECT name FROM backup.disk
	WHERE state = 1 AND name IN (SELECT value FROM input, json_each(input.json, '$.Disks'))
	EXCEPT SELECT name FROM main.disk;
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

// AbsentFrom returns the ids of the files that the index names, and that its external backend lacks.
func (x *Index) AbsentFrom(ctx context.Context, external Blobs) (map[int64]bool, error) {
	m, err := markOf(x.c)
	if err != nil {
		return nil, err
	}
	if found, err := readMark(ctx, external, len(m.text)); err != nil || found != m.text {
		return nil, cmp.Or(err, errors.New("it does not hold this cloud's objects"))
	}
	sizes, absent := map[int64]int64{}, map[int64]bool{}
	if err := listBlobs(ctx, external, func(id, size int64) { sizes[id] = size }); err != nil {
		return nil, err
	}
	return absent, x.Files(func(f File) error {
		if sizes[f.ID] < f.Size {
			absent[f.ID] = true
		}
		return nil
	})
}
