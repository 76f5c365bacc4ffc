package ec2

import (
	"context"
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
	store.ReadEachFile(files, func(c *sqlite.Conn) error {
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

// ProtectKeptVolumes keeps a restored store from deleting volumes whose owners chose to keep them after the backup.
// replaced is the file of the store that this one replaces; it may be missing or damaged. Where that file has the
// volume, its DeleteOnTermination wins. The other volumes become Unconfirmed, and their number is returned.
func ProtectKeptVolumes(ctx context.Context, db *store.DB, replaced string) (unconfirmed int, err error) {
	newer := ReadReplaced(replaced).Volumes
	err = db.Write(ctx, func(tx store.Tx) error {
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
				err = keepAttachments(ctx, tx, v, func(instance string) bool {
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
func ConfirmVolume(ctx context.Context, tx store.Tx, v cloud.Volume, hasData bool) error {
	v.Unconfirmed = false
	if err := Volumes.Put(ctx, tx, v); err != nil {
		return err
	}
	return keepAttachments(ctx, tx, v, func(string) bool { return hasData })
}

// keepAttachments clears DeleteOnTermination on the attachments of v to the instances that keep selects.
func keepAttachments(ctx context.Context, tx store.Tx, v cloud.Volume, keep func(instance string) bool) error {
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
				err = errors.Join(KeepVolume(ctx, tx, &i, n, true), Instances.Put(ctx, tx, i))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
