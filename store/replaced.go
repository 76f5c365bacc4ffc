package store

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"

	"eucad/store/sql/sqlite"
)

// A ReplacedStore is a store of any release that a restore has replaced. It may be missing or damaged.
type ReplacedStore struct{ file string }

// ReplacedFile returns the ReplacedStore in a file.
func ReplacedFile(name string) ReplacedStore { return ReplacedStore{name} }

// ReplacedFiles is ReplacedFile for a list.
func ReplacedFiles(names []string) (all []ReplacedStore) {
	for _, name := range names {
		all = append(all, ReplacedStore{name})
	}
	return all
}

// ReadReplacedRows reads a table from a store file that a restore has replaced. If the file is missing or damaged, it
// returns an error with the rows that it could read. A store that is older than the table has no rows.
func ReadReplacedRows[T any](t *Table[T], from ReplacedStore) (map[string]T, error) {
	rows := map[string]T{}
	return rows, ReadFile(from.file, func(c *sqlite.Conn) error {
		var isStore, hasTable bool
		err := c.Row(`SELECT COUNT(*) > 0, COUNT(*) FILTER (WHERE name = ?) > 0 FROM sqlite_schema`, string(t.Kind)).
			Scan(&isStore, &hasTable)
		switch {
		case err != nil:
			return err
		case !isStore:
			return errors.New("the file is empty")
		case !hasTable:
			return nil
		}
		return Salvage(c, t.Kind, rows)
	})
}

// ReadEpoch returns the Epoch of a store file of any release.
func ReadEpoch(file string) (epoch int64, err error) {
	err = ReadFile(file, func(c *sqlite.Conn) error {
		return c.Row(`SELECT COALESCE(MAX(CAST(value AS bigint)), 0) FROM setting WHERE key = ?`, epochSetting).Scan(&epoch)
	})
	return epoch, err
}

// ReadEachFile calls read with each of the store files that exists.
func ReadEachFile(stores []ReplacedStore, read func(*sqlite.Conn) error) {
	for _, s := range stores {
		if err := ReadFile(s.file, read); err != nil {
			slog.Debug("a replaced store is not fully readable", "file", s.file, "err", err)
		}
	}
}

// ReadFile calls read with a connection to a store file of any release.
func ReadFile(name string, read func(*sqlite.Conn) error) error {
	if _, err := os.Stat(name); err != nil { // opening would create it
		return err
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return err
	}
	return errors.Join(read(c), c.Close())
}

// Salvage reads a table up to its first damaged page.
func Salvage[T any](c *sqlite.Conn, kind Kind, into map[string]T) error {
	rows, err := c.Query(`SELECT id, body FROM ` + string(kind))
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var id, body string
		if err := rows.Scan(&id, &body); err != nil {
			return err
		}
		var row T
		if json.Unmarshal([]byte(body), &row) == nil {
			into[id] = row
		}
	}
	return rows.Err()
}

// RecoverRows adds the readable rows that an account has in a replaced store, and returns their IDs.
func (tx Tx) RecoverRows(ctx context.Context, from ReplacedStore, table AnyTable, account string) ([]string, error) {
	t, bodies := table.untyped(), map[string]json.RawMessage{}
	ReadEachFile([]ReplacedStore{from}, func(c *sqlite.Conn) error { return Salvage(c, t.Kind, bodies) })
	var ids []string
	for _, id := range slices.Sorted(maps.Keys(bodies)) {
		row := reflect.New(t.slice.Elem()).Interface()
		if Decode(bodies[id], row) != nil {
			continue
		}
		if _, owner := t.key(row); owner == account {
			if err := t.write(ctx, tx, Replacing, t.upsert, row); err != nil {
				return nil, err
			}
			ids = append(ids, id)
		}
	}
	return ids, nil
}
