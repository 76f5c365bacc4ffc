package store

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"

	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

// Replaced holds the rows of stores that a restore has replaced, by id. They describe data that is newer than the
// backup: its owner, its key and its settings.
type Replaced struct {
	Accounts   map[string]cloud.Account
	Instances  map[string]cloud.Instance
	Interfaces map[string]cloud.Interface
	Volumes    map[string]cloud.Volume
	Snapshots  map[string]cloud.Snapshot
	Images     map[string]cloud.Image
	Tags       map[string][]cloud.Tag // by resource
}

// ReadReplaced reads store files, of which later ones take precedence. A store is usually replaced because it is
// damaged or missing, so whatever cannot be read is left out.
func ReadReplaced(files ...string) Replaced {
	r := Replaced{map[string]cloud.Account{}, map[string]cloud.Instance{}, map[string]cloud.Interface{},
		map[string]cloud.Volume{}, map[string]cloud.Snapshot{}, map[string]cloud.Image{},
		map[string][]cloud.Tag{}}
	readEach(files, func(c *sqlite.Conn) error {
		return errors.Join(salvage(c, KindAccount, r.Accounts), salvage(c, KindInstance, r.Instances),
			salvage(c, KindInterface, r.Interfaces), salvage(c, KindVolume, r.Volumes),
			salvage(c, KindSnapshot, r.Snapshots), salvage(c, KindImage, r.Images), r.salvageTags(c))
	})
	return r
}

// ReadReplacedRows is ReadReplaced for one file and the table of a Module. If the file is missing or damaged, it
// returns an error with the rows that it could read. A store that is older than the table has no rows.
func ReadReplacedRows[T any](t *Table[T], file string) (map[string]T, error) {
	rows := map[string]T{}
	return rows, readFile(file, func(c *sqlite.Conn) error {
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
		return salvage(c, t.Kind, rows)
	})
}

// ReadEpoch returns the Epoch of a store file of any release.
func ReadEpoch(file string) (epoch int64, err error) {
	err = readFile(file, func(c *sqlite.Conn) error {
		return c.Row(`SELECT COALESCE(MAX(CAST(value AS bigint)), 0) FROM setting WHERE key = ?`, epochSetting).Scan(&epoch)
	})
	return epoch, err
}

// readEach calls read with each of the store files that exists.
func readEach(files []string, read func(*sqlite.Conn) error) {
	for _, name := range files {
		if err := readFile(name, read); err != nil {
			slog.Debug("a replaced store is not fully readable", "file", name, "err", err)
		}
	}
}

func readFile(name string, read func(*sqlite.Conn) error) error {
	if _, err := os.Stat(name); err != nil { // opening would create it
		return err
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return err
	}
	return errors.Join(read(c), c.Close())
}

// salvage reads a table up to its first damaged page.
func salvage[T any](c *sqlite.Conn, kind Kind, into map[string]T) error {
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

// salvageTags reads the tags that owners have put on their resources.
func (r Replaced) salvageTags(c *sqlite.Conn) error {
	rows, err := c.Query(`SELECT account_id, resource_id, key, value FROM tag`)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var t cloud.Tag
		var account string
		if err := rows.Scan(&account, &t.ResourceID, &t.Key, &t.Value); err != nil {
			return err
		}
		snapshot, isSnapshot := r.Snapshots[t.ResourceID]
		image, isImage := r.Images[t.ResourceID]
		if isSnapshot && snapshot.AccountID != account || isImage && image.AccountID != account {
			continue
		}
		r.Tags[t.ResourceID] = append(r.Tags[t.ResourceID], t)
	}
	return rows.Err()
}

// ProtectKeptVolumes keeps a restored store from deleting volumes whose owners chose to keep them after the backup.
// replaced is the file of the store that this one replaces; it may be missing or damaged. Where that file has the
// volume, its DeleteOnTermination wins. The other volumes become Unconfirmed, and their number is returned.
func (db *DB) ProtectKeptVolumes(ctx context.Context, replaced string) (unconfirmed int, err error) {
	newer := ReadReplaced(replaced).Volumes
	err = db.Write(ctx, func(tx Tx) error {
		unconfirmed = 0
		all, err := Volumes.All(ctx, tx)
		if err != nil {
			return err
		}
		for _, v := range all {
			if v.Hidden() || !v.Turn(func(a *cloud.VolumeAttachment) bool { return a.DeleteOnTermination }) {
				continue
			}
			n, known := newer[v.ID]
			switch {
			case known && !n.Unconfirmed:
				err = tx.keepAttachments(ctx, v, func(instance string) bool {
					return n.State != cloud.VolumeDeleting && (!n.TurnTo(instance) || !n.DeleteOnTermination)
				})
			case v.Pool == cloud.PoolNetwork:
				v.Unconfirmed = true
				unconfirmed++
				err = Volumes.Put(ctx, tx, v)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return unconfirmed, err
}

// ConfirmVolume settles an Unconfirmed volume. If its data outlived the store, it is kept on termination from now
// on, which its owner can see and change. Otherwise there is nothing to protect.
func (tx Tx) ConfirmVolume(ctx context.Context, v cloud.Volume, hasData bool) error {
	v.Unconfirmed = false
	if err := Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	return tx.keepAttachments(ctx, v, func(string) bool { return hasData })
}

// keepAttachments clears DeleteOnTermination on the attachments of v to the instances that keep selects.
func (tx Tx) keepAttachments(ctx context.Context, v cloud.Volume, keep func(instance string) bool) error {
	for _, a := range v.Attachments() {
		if !a.DeleteOnTermination || !keep(a.InstanceID) {
			continue
		}
		i, _, err := Instances.Find(ctx, tx, a.InstanceID)
		if err != nil {
			return err
		}
		for n, m := range i.Volumes {
			if m.VolumeID == v.ID {
				err = errors.Join(tx.KeepVolume(ctx, &i, n, true), Instances.Put(ctx, tx, i))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
