package ec2

import (
	"errors"

	"eucad/store"
	"eucad/store/sql/sqlite"
)

// NeverStoredSetting lists, as JSON, the image hashes and snapshots for which a simulator has never stored content.
const NeverStoredSetting = "never-stored"

// EachContent calls fn for each usable image and completed snapshot in the store file
// name, which may be of an earlier release. hash names its file in images, and is "" for
// a snapshot in the object store. usesObjects says that the store has an object index.
// It leaves out what NeverStoredSetting lists.
func EachContent(name string, fn func(id, hash string) error) (usesObjects bool, err error) {
	err = store.ReadFile(name, func(c *sqlite.Conn) error {
		usesObjects, err = eachContent(c, fn)
		return err
	})
	return usesObjects, err
}

func eachContent(c *sqlite.Conn, fn func(id, hash string) error) (usesObjects bool, err error) {
	rows, err := c.Query(`SELECT id, hash FROM (SELECT id, body ->> 'Hash' AS hash FROM image
		WHERE body ->> 'State' IN ('available', 'disabled') AND body ->> 'Hash' <> ''
		UNION ALL SELECT id, COALESCE(body ->> 'Hash', '') FROM snapshot WHERE body ->> 'State' = 'completed')
		WHERE iif(hash = '', id, hash) NOT IN (SELECT value FROM json_each((SELECT value FROM setting WHERE key = ?)))`,
		NeverStoredSetting)
	if err != nil {
		return false, err
	}
	defer rows.Close()
	for rows.Next() {
		var id, hash string
		if err := rows.Scan(&id, &hash); err != nil {
			return false, err
		}
		if err := fn(id, hash); err != nil {
			return false, err
		}
	}
	err = c.Row(`SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'snapshot_gone')`).Scan(&usesObjects)
	return usesObjects, errors.Join(rows.Err(), err)
}
