package rds

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud/usage"
)

// A Purpose says why a snapshot is taken.
type Purpose string

// The purposes. The API shows Final ones as manual, and no Seed.
const (
	Manual    Purpose = "manual"
	Final     Purpose = "final" // it waits until the engine has stopped
	Automated Purpose = "automated"
	Seed      Purpose = "seed" // for a replica of a database without backups
)

// A Snapshot is one of an instance or of a cluster. The controller of its database takes it.
type Snapshot struct {
	ARN, AccountID, Name string
	Purpose              Purpose
	Created              time.Time
	Tags                 map[string]string `json:",omitempty"`
	CopyOf               string            `json:",omitempty"` // an ARN

	// Its database was like this:
	Database, Source string // the resource ID, and the identifier
	OfCluster        bool   `json:",omitempty"`
	SourceCreated    time.Time
	Data
	Port        int
	Zone, VpcID string
	StorageType string
	StorageGiB  int64 // as the API has reported it
	SizeGiB     int64 // of the disk, which may have grown

	Disk    string    `json:",omitempty"` // its companion's snapshot, which copies share; none if there was no data yet
	Taken   time.Time `json:",omitzero"`  // it has no later commit
	Done    bool      `json:",omitempty"`
	Failure string    `json:",omitempty"`

	// The log of an automated one continues at this piece.
	Chain string `json:",omitempty"`
	Piece uint64 `json:",omitempty"`
}

// IsManual reports whether s stays until its owner deletes it.
func (s *Snapshot) IsManual() bool { return s.Purpose == Manual || s.Purpose == Final }

// Usable reports whether s can be restored.
func (s *Snapshot) Usable() bool { return s.Done && s.Failure == "" }

// Snapshots is their table, by ARN.
var Snapshots = store.BuildTable(noun("rds_snapshot", uses(QuotaSnapshots, "row.manual")),
	func(s *Snapshot) (id, account string) { return s.ARN, s.AccountID },
	store.Column[Snapshot]{Name: "database_id", Value: func(s *Snapshot) any { return s.Database }},
	store.Column[Snapshot]{Name: "source", Value: func(s *Snapshot) any { return s.Source }},
	store.Column[Snapshot]{Name: "disk", Value: func(s *Snapshot) any { return s.Disk }},
	store.Column[Snapshot]{Name: "manual", Value: func(s *Snapshot) any { return s.IsManual() }},
).MeteredWithTags(func(s *Snapshot) usage.Event {
	if !s.Usable() || s.Purpose == Seed {
		return usage.Event{}
	}
	return usage.Event{Kind: usage.Kind{What: usage.DBSnapshot}, N: s.SizeGiB}
}, func(s *Snapshot) map[string]string { return s.Tags }).AfterWriting(labelDisk).Table()

// SnapshotsOf selects those of a database, also after its deletion.
func SnapshotsOf(account, database string) *store.Selection[Snapshot] {
	s := store.Select(Snapshots, account, "id")
	s.Is(store.Index{Column: "database_id"}, database)
	s.Keep(func(o *Snapshot) bool { return o.Database == database })
	return s
}

// NewSnapshot returns a request for one. It has the database's tags if that copies them. Add it, and Save d.
func (d *Database) NewSnapshot(ctx context.Context, rx store.Rx, name string, p Purpose) (Snapshot, error) {
	s := Snapshot{ARN: ARN(d.Region, d.AccountID, TypeSnapshot, name), AccountID: d.AccountID, Name: name, Purpose: p,
		Created: rx.Now(), Database: d.ID, Source: d.Identifier(), SourceCreated: d.Created, Data: d.Data}
	if m := d.Writer(); m != nil {
		s.Port, s.StorageType, s.StorageGiB = m.Port, m.StorageType, m.StorageGiB
	}
	if primary := d.Server(d.Primary); primary != nil {
		s.Zone, s.VpcID = primary.Zone, primary.VpcID
	}
	names := Instances
	if d.Cluster != nil {
		s.ARN, s.OfCluster, s.Port = ARN(d.Region, d.AccountID, TypeClusterSnapshot, name), true, d.Cluster.Port
		names = Clusters
	}
	if !d.CopyTags {
		return s, nil
	}
	source, _, err := names.Find(ctx, rx, d.ARN())
	s.Tags = source.Tags
	return s, err
}

// Delete deletes s, and returns its disk if no other snapshot has that. The caller must then delete the disk.
func (s *Snapshot) Delete(ctx context.Context, tx store.Tx) (unused string, _ error) {
	if err := Snapshots.Delete(ctx, tx, *s); err != nil || s.Disk == "" {
		return "", err
	}
	others := store.Select(Snapshots, s.AccountID, "id")
	others.Is(store.Index{Column: "disk"}, s.Disk)
	others.Keep(func(o *Snapshot) bool { return o.Disk == s.Disk })
	if other, err := others.First(ctx, tx); other != nil || err != nil {
		return "", err
	}
	return s.Disk, nil
}
