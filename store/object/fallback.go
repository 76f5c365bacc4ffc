package object

import (
	"cmp"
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

// HasFile reports whether the objects directory dir has a blob.
func HasFile(dir string, f File) bool {
	info, err := os.Stat(files{filepath.Join(dir, BlobsDir)}.path(f.ID))
	return err == nil && info.Size() >= f.Size
}

// FallBack changes x, which is newer than the backup, to name only content that the cloud has or the backup holds. An
// object whose content is lost gets the backup's version, without its ACL. Nothing that was deleted returns, except
// the needs. Afterwards the backup names only the files that x has from it.
func (x *Index) FallBack(backup *Index, has func(File) bool, needs Needs) (lost []LostObject, err error) {
	var absent []int64
	err = x.Files(func(f File) error {
		if !has(f) {
			absent = append(absent, f.ID)
		}
		return nil
	})
	if err := cmp.Or(err, upgradeSchema(x.c), upgradeSchema(backup.c)); err != nil {
		return nil, err
	}
	if err := x.c.Exec(`ATTACH ? AS backup`, backup.name); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, x.c.Exec(`DETACH backup`)) }()
	input, _ := json.Marshal(struct { // numbers and strings cannot fail
		Needs
		Absent []int64
	}{needs, absent})
	err = transaction(x.c, func() error {
		if err := x.c.Exec(`CREATE TEMP TABLE input AS SELECT ? AS json`, string(input)); err != nil {
			return err
		}
		return x.c.Script(dropLost + addNeeded + addContent + recount)
	})
	if err != nil {
		return nil, fmt.Errorf("compare the object index with its content: %w", err)
	}
	var o LostObject
	var older int64
	err = eachRow(x.c, []any{&o.Bucket, &o.Name, &older}, func() {
		if o.Older = (time.Time{}); older > 0 {
			o.Older = time.UnixMilli(older).UTC()
		}
		lost = append(lost, o)
	}, `SELECT b.name, hit.name, COALESCE((SELECT iif(marker, 0, at) FROM main.version AS v
			WHERE v.bucket = b.id AND v.name = hit.name AND v.age > hit.age ORDER BY age LIMIT 1), 0)
		FROM hit JOIN main.bucket AS b ON b.id = hit.bucket WHERE b.name <> ? ORDER BY 1, 2, hit.age`, systemBucket)
	return lost, err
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
