package rds

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"eucad/store"
	"eucad/store/cloud/usage"
)

// A Name leads from the ARN of an instance or a cluster to its Database. Actions write only its tags.
type Name struct {
	ARN, AccountID, Name string
	Database             string
	ResourceID           string            // of the member, or of the cluster's Database
	Tags                 map[string]string `json:",omitempty"`

	// What an instance pays for:
	Class   string `json:",omitempty"`
	Running int    `json:",omitempty"`
}

func nameKey(n *Name) (id, account string) { return n.ARN, n.AccountID }

var databaseColumn = store.Column[Name]{Name: "database_id", Value: func(n *Name) any { return n.Database }}

// Instances and Clusters are the tables of names, by ARN.
var (
	Instances = store.BuildTable(noun("rds_instance", uses(QuotaInstances, "1")), nameKey, databaseColumn,
		store.Column[Name]{Name: "resource_id", Value: func(n *Name) any { return n.ResourceID }},
	).MeteredWithTags(func(n *Name) usage.Event {
		return usage.Event{Kind: usage.Kind{What: usage.DBInstance, Type: n.Class}, N: int64(n.Running)}
	}, func(n *Name) map[string]string { return n.Tags }).Table()

	Clusters = store.NewTable(noun("rds_cluster", uses(QuotaClusters, "1")), nameKey, databaseColumn)
)

// NamesOf selects a database's rows of Instances or Clusters.
func NamesOf(t *store.Table[Name], account, database string) *store.Selection[Name] {
	s := store.Select(t, account, "id")
	s.Is(store.Index{Column: "database_id"}, database)
	s.Keep(func(n *Name) bool { return n.Database == database })
	return s
}

func (d *Database) putInstances(ctx context.Context, tx store.Tx) error {
	var want []Name
	for _, m := range d.Members {
		n := Name{ARN: d.MemberARN(&m), Name: m.Name, ResourceID: m.ID, Class: m.Class.Class}
		for _, s := range d.ServersOf(m.ID) {
			if s.Serving {
				n.Running++
			}
		}
		want = append(want, n)
	}
	return d.putNames(ctx, tx, Instances, want)
}

func (d *Database) putCluster(ctx context.Context, tx store.Tx) error {
	if d.Cluster == nil {
		return nil
	}
	if !d.Deleted.IsZero() {
		return d.putNames(ctx, tx, Clusters, nil)
	}
	return d.putNames(ctx, tx, Clusters, []Name{{ARN: d.ARN(), Name: d.Cluster.Name, ResourceID: d.ID}})
}

// putNames makes a database's rows of a table match want. Tags follow the resource ID.
func (d *Database) putNames(ctx context.Context, tx store.Tx, t *store.Table[Name], want []Name) error {
	have, err := NamesOf(t, d.AccountID, d.ID).All(ctx, tx)
	for _, old := range have {
		if !slices.ContainsFunc(want, func(n Name) bool { return n.ARN == old.ARN }) {
			err = cmp.Or(err, t.Delete(ctx, tx, old))
		}
	}
	for _, n := range want {
		var old Name
		if at := slices.IndexFunc(have, func(o Name) bool { return o.ResourceID == n.ResourceID }); at >= 0 {
			old = have[at]
		}
		n.AccountID, n.Database, n.Tags = d.AccountID, d.ID, old.Tags
		if !reflect.DeepEqual(n, old) {
			err = cmp.Or(err, t.Put(ctx, tx, n))
		}
	}
	return err
}

// Promote moves a read replica into a Database of its own, and stores both. The replica must have been available.
func (d *Database) Promote(ctx context.Context, tx store.Tx, id string) (*Database, error) {
	m, s := *d.Member(id), *d.ServersOf(id)[0]
	name, err := Instances.Get(ctx, tx, d.AccountID, d.MemberARN(&m))
	if err != nil {
		return nil, err
	}
	m.Status = Modifying
	own := &Database{ID: m.ID, AccountID: d.AccountID, Region: d.Region, Domain: d.Domain, Created: m.Created,
		Data: d.Data, Members: []Member{m}, RetentionDays: d.RetentionDays, BackupWindow: d.BackupWindow,
		Maintenance: d.Maintenance, CopyTags: d.CopyTags, Stopped: d.Stopped, Version: d.Version, Initialized: true,
		Replication: Replication{Servers: []Server{s}, Primary: s.ID, Epoch: d.Epoch + 1}}
	d.Members = slices.DeleteFunc(d.Members, func(o Member) bool { return o.ID == id })
	d.Servers = slices.DeleteFunc(d.Servers, func(o Server) bool { return o.ID == s.ID })
	name.Database = own.ID
	return own, cmp.Or(Instances.Put(ctx, tx, name), d.Save(ctx, tx), own.Save(ctx, tx))
}
