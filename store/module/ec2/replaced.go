package ec2

import (
	"errors"

	"eucad/store"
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
	store.ReadEachFile(store.ReplacedFiles(files), func(c *sqlite.Conn) error {
		return errors.Join(store.Salvage(c, store.KindAccount, r.Accounts), store.Salvage(c, KindInstance, r.Instances),
			store.Salvage(c, KindInterface, r.Interfaces), store.Salvage(c, KindVolume, r.Volumes),
			store.Salvage(c, KindSnapshot, r.Snapshots), store.Salvage(c, KindImage, r.Images), r.salvageTags(c))
	})
	return r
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
