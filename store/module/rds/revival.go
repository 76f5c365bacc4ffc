package rds

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A database never returns by itself, because its network and its firewall may be gone. Its data returns as a manual
// snapshot. Automated snapshots stay deleted, with the logs that continue them.
var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{store.ReviveIf(Snapshots, revives), store.Revive(ParameterGroups),
		store.Revive(OptionGroups)},
	Items: []store.Item{
		{Noun: instanceNoun, Table: Instances, Rebuilt: true, AddParts: addDatabaseOf(Instances)},
		{Noun: clusterNoun, Table: Clusters, Rebuilt: true, AddParts: addDatabaseOf(Clusters)},
		{Noun: snapshotNoun, Table: Snapshots, AddParts: addDisks,
			Note: "A database returns as the manual snapshot NAME-recovered-ID, from which its owner restores it. It has " +
				"the master password of that time."},
	},
}

const (
	instanceNoun = "db instance"
	clusterNoun  = "db cluster"
	snapshotNoun = "db snapshot"
)

func revives(s *Snapshot) bool { return s.IsManual() && s.Usable() }

// addDisks adds the companion's snapshots that the tenant's need. The caller of Apply gives them to the current
// companion.
func addDisks(ctx context.Context, backup store.Rx, v *store.Revival) (err error) {
	added := map[string]bool{"": true}
	for _, s := range store.RevivedRows[*Snapshot](v) {
		if !added[s.Disk] {
			added[s.Disk], err = true, cmp.Or(err, addDisk(ctx, backup, v, s.Disk))
		}
	}
	return err
}

func addDisk(ctx context.Context, backup store.Rx, v *store.Revival, id string) error {
	disk, _, err := ec2.Snapshots.Find(ctx, backup, id)
	if err != nil || disk.State != cloud.SnapshotCompleted {
		return cmp.Or(err, fmt.Errorf("the backup lacks the snapshot %s of a database", id))
	}
	tenant, counts := v.Owner, maps.Clone(v.Returning) // its owner does not count it as a resource
	v.Owner = disk.AccountID
	err = v.Add(ctx, backup, ec2.Snapshots, id)
	v.Owner, v.Returning = tenant, counts
	return err
}

// addDatabaseOf turns the revival of an instance or a cluster into that of the snapshot with its data.
func addDatabaseOf(names *store.Table[Name]) func(context.Context, store.Rx, *store.Revival) error {
	return func(ctx context.Context, backup store.Rx, v *store.Revival) error {
		name, _, err1 := names.Find(ctx, backup, v.ID)
		d, _, err2 := Databases.Find(ctx, backup, name.Database)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		s, err := addDatabase(ctx, backup, v, &d)
		if s == nil {
			return cmp.Or(err, fmt.Errorf("the backup has no snapshot of the volume of %s; use a full backup", v.ID))
		}
		v.Noun, v.Table, v.ID, v.Name = snapshotNoun, Snapshots, s.ARN, s.Name
		return err
	}
}

// addDatabase adds the newest snapshot of the primary's volume, and returns what it will be, or nil if there is none.
func addDatabase(ctx context.Context, backup store.Rx, v *store.Revival, d *Database) (*Snapshot, error) {
	disk, err := d.newestDisk(ctx, backup)
	if disk == nil {
		return nil, err
	}
	content, err := ContentOf(ctx, backup, disk.AccountID, disk.VolumeID)
	if err != nil {
		return nil, err
	}
	earlier := v.Settle
	v.Settle = func(ctx context.Context, tx store.Tx, v *store.Revival) error {
		_, err := Recover(ctx, tx, disk.ID, content)
		if cloud.FaultCode(err) != "" { // its data is missing, which the restore reports
			err = nil
		}
		if err != nil || earlier == nil {
			return err
		}
		return earlier(ctx, tx, v)
	}
	v.Returning[Snapshots.Kind]++
	for _, other := range store.RevivedRows[*cloud.Snapshot](v) {
		if other.ID == disk.ID {
			return new(content.recovered(disk)), nil
		}
	}
	return new(content.recovered(disk)), addDisk(ctx, backup, v, disk.ID)
}

func (d *Database) newestDisk(ctx context.Context, rx store.Rx) (newest *cloud.Snapshot, _ error) {
	primary := d.Server(d.Primary)
	if primary == nil || !d.Initialized {
		return nil, nil
	}
	v, ok, err := ec2.Volumes.Find(ctx, rx, primary.Volume)
	if !ok {
		return nil, err
	}
	all, err := ec2.Snapshots.List(ctx, rx, v.AccountID)
	for _, s := range all {
		if s.VolumeID == v.ID && s.State == cloud.SnapshotCompleted && (newest == nil || s.Created.After(newest.Created)) {
			newest = &s
		}
	}
	return newest, err
}

// AddAccountParts adds the data of an account's snapshots and databases, which its companion has owned.
func AddAccountParts(ctx context.Context, backup store.Rx, v *store.Revival) error {
	databases, err := Databases.List(ctx, backup, v.Owner)
	err = cmp.Or(err, addDisks(ctx, backup, v))
	for _, d := range databases {
		_, addErr := addDatabase(ctx, backup, v, &d)
		err = cmp.Or(err, addErr)
	}
	return err
}

// EachLost calls fn for the instances, clusters and snapshots whose data an account has in a backup, and no longer has
// in the cloud. noun is that of a store.Item.
func EachLost(ctx context.Context, backup, now store.Rx, account string, fn func(noun, arn string)) error {
	databases, err1 := Databases.List(ctx, backup, account)
	snapshots, err2 := Snapshots.List(ctx, backup, account)
	err := cmp.Or(err1, err2)
	absent := func(arn string) bool {
		_, exists, findErr := Snapshots.Find(ctx, now, arn)
		err = cmp.Or(err, findErr)
		return !exists
	}
	for _, s := range snapshots {
		if revives(&s) && absent(s.ARN) {
			fn(snapshotNoun, s.ARN)
		}
	}
	for _, d := range databases {
		current, exists, findErr := Databases.Find(ctx, now, d.ID)
		disk, diskErr := d.newestDisk(ctx, backup)
		if err = cmp.Or(err, findErr, diskErr); disk == nil || exists && !current.Deleting && current.Deleted.IsZero() {
			continue
		}
		content, contentErr := ContentOf(ctx, backup, disk.AccountID, disk.VolumeID)
		switch err = cmp.Or(err, contentErr); {
		case !absent(content.recovered(disk).ARN):
		case d.Cluster != nil:
			fn(clusterNoun, d.ARN())
		default:
			fn(instanceNoun, d.ARN())
		}
	}
	return err
}
