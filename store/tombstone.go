package store

import (
	"context"

	"eucad/store/sql/sqlite"
)

// Tombstones tell a row that was deleted on purpose from one that a restore has lost. They are settings, because
// they outlive their account.
func (n Noun) tombstone(id string) string { return "deleted/" + string(n.Kind) + "/" + id }

// PutTombstone records that a row was deleted, if the Noun has Tombstones.
func (n *Noun) PutTombstone(ctx context.Context, tx Tx, id string) error {
	if !n.Tombstones {
		return nil
	}
	return tx.PutSetting(ctx, n.tombstone(id), "1")
}

// HasTombstone reports whether a row was ever deleted. A restore may have brought it back since.
func (n *Noun) HasTombstone(ctx context.Context, rx Rx, id string) (bool, error) {
	value, err := rx.Setting(ctx, n.tombstone(id))
	return value != "", err
}

// ReadTombstones returns the ids of the deleted rows in a store file of any release.
func (n *Noun) ReadTombstones(from ReplacedStore) (ids []string, err error) {
	err = ReadFile(from.file, func(c *sqlite.Conn) error {
		rows, err := c.Query(`SELECT substr(key, length(?1) + 1) FROM setting WHERE instr(key, ?1) = 1`, n.tombstone(""))
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var id string
			if err := rows.Scan(&id); err != nil {
				return err
			}
			ids = append(ids, id)
		}
		return rows.Err()
	})
	return ids, err
}
