package rds

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A companion's volumes and snapshots outlive the rows that use them: in the Recycle Bin, in backups and as orphans. So
// they have two tags, which no tenant sees. The operator's reports show the first, and Recover needs the second.
const (
	nameTag    = "Name"
	contentTag = "eucad:rds" // a Snapshot in JSON; a replica's volume has none
)

// Service is that of databases' guests, volumes and snapshots.
const Service = "rds"

func labelVolumes(ctx context.Context, tx store.Tx, w store.Writing, d *Database) (err error) {
	if w == store.Deleting || d.Server(d.Primary) == nil || len(d.Members) == 0 && d.Cluster == nil {
		return nil
	}
	for _, s := range d.Servers {
		v, ok, findErr := ec2.Volumes.Find(ctx, tx, s.Volume)
		if err = cmp.Or(err, findErr); !ok {
			continue
		}
		switch name := d.Identifier(); {
		case s.ID == d.Primary:
			content, newErr := d.NewSnapshot(ctx, tx.Rx, "", Manual)
			err = cmp.Or(err, newErr, label(ctx, tx, v.AccountID, v.ID, name, &content))
		case !s.Retired:
			err = cmp.Or(err, label(ctx, tx, v.AccountID, v.ID, name+" (replica)", nil))
		default:
			tags, tagsErr := tx.Tags(ctx, v.AccountID, "", v.ID)
			if err = cmp.Or(err, tagsErr); tagValue(tags, contentTag) != "" {
				err = cmp.Or(err, setTag(ctx, tx, v.AccountID, v.ID, nameTag, Service+"/"+name+" (former primary)"))
			}
		}
	}
	return err
}

func labelDisk(ctx context.Context, tx store.Tx, w store.Writing, s *Snapshot) error {
	if w == store.Deleting {
		return nil
	}
	disk, ok, err := ec2.Snapshots.Find(ctx, tx, s.Disk)
	if !ok {
		return err
	}
	return label(ctx, tx, disk.AccountID, disk.ID, s.Name, s)
}

func label(ctx context.Context, tx store.Tx, companion, id, name string, content *Snapshot) error {
	var text []byte
	if content != nil {
		text, _ = json.Marshal(content.lasting()) // all of its types can be encoded
	}
	return cmp.Or(setTag(ctx, tx, companion, id, nameTag, Service+"/"+name),
		setTag(ctx, tx, companion, id, contentTag, string(text)))
}

// lasting returns what a restore needs to know of s's disk. The ARN has no name.
func (s *Snapshot) lasting() Snapshot {
	out := Snapshot{ARN: s.ARN[:len(s.ARN)-min(len(s.Name), len(s.ARN))], AccountID: s.AccountID, Database: s.Database,
		Source: s.Source, OfCluster: s.OfCluster, SourceCreated: s.SourceCreated, Data: s.Data, Port: s.Port, Zone: s.Zone,
		VpcID: s.VpcID, StorageType: s.StorageType, StorageGiB: s.StorageGiB}
	out.Password = nil
	return out
}

// setTag writes only a change. The value "" deletes the tag.
func setTag(ctx context.Context, tx store.Tx, companion, id, key, value string) error {
	switch have, err := tx.Tags(ctx, companion, "", id); {
	case err != nil || tagValue(have, key) == value:
		return err
	case value == "":
		return tx.DeleteTag(ctx, companion, id, key)
	}
	return tx.PutTag(ctx, companion, cloud.Tag{ResourceID: id, Key: key, Value: value})
}

func tagValue(tags []cloud.Tag, key string) string {
	if n := slices.IndexFunc(tags, func(t cloud.Tag) bool { return t.Key == key }); n >= 0 {
		return tags[n].Value
	}
	return ""
}

// ContentOf describes the first of some volumes and snapshots of a companion that has a primary's data. It returns a
// Fault if none has.
func ContentOf(ctx context.Context, rx store.Rx, companion string, ids ...string) (s Snapshot, _ error) {
	a, _, err := store.Accounts.Find(ctx, rx, companion)
	for _, id := range ids {
		tags, tagsErr := rx.Tags(ctx, companion, "", id)
		if err = cmp.Or(err, tagsErr); err != nil {
			return s, err
		}
		if json.Unmarshal([]byte(tagValue(tags, contentTag)), &s) == nil && a.Tenant != "" && s.AccountID == a.Tenant {
			return s, nil
		}
	}
	return Snapshot{}, cloud.Faultf("InvalidParameterValue", "%s is not a volume or a snapshot of a database's primary. "+
		"eucad recycle-bin list shows those with the name rds/NAME.", ids[0])
}
