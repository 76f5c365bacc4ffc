package database

import (
	"cmp"
	"strings"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

// A backup is what a database can be restored from: a snapshot, or the automated backups with their log.
type backup struct {
	kind               *Kind
	source, resourceID string // of its database
	engine, version    string
	vpc                string

	snapshot, snapshotType, status string
	taken                          time.Time

	earliest, latest time.Time
}

// snapshots returns the one with a name, or those of the database with a resource ID, or all.
func (k *Kind) snapshots(r *page.Request, name, resourceID *string) ([]backup, error) {
	if k == Instance {
		return r.All(&wire.DescribeDBSnapshotsInput{DBSnapshotIdentifier: name, DbiResourceId: resourceID},
			func(out *wire.DescribeDBSnapshotsOutput) (all []backup) {
				for _, s := range out.DBSnapshots {
					all = append(all, backup{kind: k, source: *s.DBInstanceIdentifier, resourceID: query.Val(s.DbiResourceId),
						engine: *s.Engine, version: query.Val(s.EngineVersion), vpc: query.Val(s.VpcId), status: *s.Status,
						snapshot: *s.DBSnapshotIdentifier, snapshotType: *s.SnapshotType,
						taken: query.Val(s.SnapshotCreateTime)})
				}
				return all
			})
	}
	return r.All(&wire.DescribeDBClusterSnapshotsInput{DBClusterSnapshotIdentifier: name,
		DbClusterResourceId: resourceID},
		func(out *wire.DescribeDBClusterSnapshotsOutput) (all []backup) {
			for _, s := range out.DBClusterSnapshots {
				all = append(all, backup{kind: k, source: *s.DBClusterIdentifier, resourceID: query.Val(s.DbClusterResourceId),
					engine: *s.Engine, version: query.Val(s.EngineVersion), vpc: query.Val(s.VpcId), status: *s.Status,
					snapshot: *s.DBClusterSnapshotIdentifier, snapshotType: *s.SnapshotType,
					taken: query.Val(s.SnapshotCreateTime)})
			}
			return all
		})
}

// automated returns the automated backups of the database with a resource ID, or for "" those of deleted databases.
func (k *Kind) automated(r *page.Request, resourceID string) ([]backup, error) {
	filters := []wire.Filter{{Name: new("status"), Values: []string{"retained"}}}
	if resourceID != "" {
		filters[0].Name, filters[0].Values = new(k.pick("dbi-resource-id", "db-cluster-resource-id")), []string{resourceID}
	}
	if k == Cluster {
		return r.All(&wire.DescribeDBClusterAutomatedBackupsInput{Filters: filters},
			func(out *wire.DescribeDBClusterAutomatedBackupsOutput) (all []backup) {
				for _, b := range out.DBClusterAutomatedBackups {
					window := query.Val(b.RestoreWindow)
					all = append(all, backup{kind: k, source: *b.DBClusterIdentifier, resourceID: *b.DbClusterResourceId,
						engine: *b.Engine, version: query.Val(b.EngineVersion), vpc: query.Val(b.VpcId),
						earliest: query.Val(window.EarliestTime), latest: query.Val(window.LatestTime)})
				}
				return all
			})
	}
	return r.All(&wire.DescribeDBInstanceAutomatedBackupsInput{Filters: filters},
		func(out *wire.DescribeDBInstanceAutomatedBackupsOutput) (all []backup) {
			for _, b := range out.DBInstanceAutomatedBackups {
				window := query.Val(b.RestoreWindow)
				all = append(all, backup{kind: k, source: *b.DBInstanceIdentifier, resourceID: *b.DbiResourceId,
					engine: *b.Engine, version: query.Val(b.EngineVersion), vpc: query.Val(b.VpcId),
					earliest: query.Val(window.EarliestTime), latest: query.Val(window.LatestTime)})
			}
			return all
		})
}

// log returns the backups from which d can be restored to a time.
func (d *database) log(r *page.Request) (_ backup, err error) {
	b := backup{kind: d.kind, source: d.name, resourceID: d.resourceID, engine: d.engine, version: d.version,
		vpc: d.vpc(), earliest: d.earliest, latest: d.latest}
	if d.kind == Instance && d.retentionDays > 0 {
		var found []backup
		if found, err = Instance.automated(r, d.resourceID); found != nil {
			b.earliest, b.latest = found[0].earliest, found[0].latest
		}
	}
	return b, err
}

// window returns the first and the last whole second to which b can be restored. ok is false if there is none.
func (b *backup) window() (from, to time.Time, ok bool) {
	from, to = b.earliest.Add(time.Second-1).Truncate(time.Second), b.latest.Truncate(time.Second)
	return from, to, !b.earliest.IsZero() && !to.Before(from)
}

func (b *backup) database() ui.Value {
	return ui.Value{Text: b.source, Note: b.engine + " " + b.version}
}

func (b *backup) restorePermission() string {
	if b.snapshot == "" {
		return "rds:Restore" + b.kind.api + "ToPointInTime"
	}
	return b.kind.pick("rds:RestoreDBInstanceFromDBSnapshot", "rds:RestoreDBClusterFromSnapshot")
}

func (k *Kind) snapshotPermission(verb string) string {
	return "rds:" + verb + k.pick("DBSnapshot", "DBClusterSnapshot")
}

// snapshotTable lists the newest first.
func snapshotTable(r *page.Request, read func() ([]backup, error)) (ui.Table, error) {
	t := ui.Table{Label: "Snapshots", Columns: []string{"Name", "Database", "Status", "Type", "Taken", ""},
		Empty: ui.Empty{Text: "No snapshots yet."}}
	t, _, err := r.Paged(t, page.Listing{Filters: []string{"Type"}, Watch: cache.Tables("rds_snapshot", "rds_instance",
		"rds_cluster"), Read: func(rows *page.Rows) error {
		all, err := read()
		ui.SortFunc(all, func(a, b backup) int { return b.taken.Compare(a.taken) })
		for _, b := range all {
			var buttons []ui.Action
			if b.status == "available" {
				buttons = append(buttons,
					r.Action("Restore", b.kind.url("restore", "snapshot", b.snapshot), b.restorePermission()))
			}
			if b.snapshotType == "manual" {
				buttons = append(buttons, r.Action("Delete", b.kind.url("delete-snapshot", "snapshot", b.snapshot),
					b.kind.snapshotPermission("Delete")).As(ui.Danger))
			}
			rows.Add(b.kind.arn+":"+b.snapshot, ui.Text(b.snapshot), b.database(), state(b.status),
				ui.Text(b.snapshotType), exactTime(b.taken), ui.Buttons(buttons...))
		}
		return err
	}})
	return t, err
}

func backups(r *page.Request, d *database) *ui.Page {
	if other := d.origin(); other != "" {
		return d.tab(ui.Empty{Text: "Its data is backed up with " + other + ".", Actions: []ui.Action{
			{Label: "Open its backups", URL: kindOfEngine(d.engine).url("backups", "name", other)}}})
	}
	times := ui.Box("Restore to a time", ui.Paragraph("No time can be restored until the first backup is complete."))
	b, err := d.log(r)
	switch from, to, ok := b.window(); {
	case err != nil:
		times.Body[0] = ui.Failed(err)
	case d.retentionDays == 0:
		times.Body[0] = ui.Paragraph("Automated backups are off. To turn them on, edit the days of backups.")
	case ok:
		times.Body[0] = ui.Details{{Label: "Earliest", Value: exactTime(from)}, {Label: "Latest", Value: exactTime(to)}}
		times.Actions = []ui.Action{r.Action("Restore to a time", d.url("restore"), b.restorePermission()).As(ui.Primary)}
	}
	t, err := snapshotTable(r, func() ([]backup, error) { return d.kind.snapshots(r, nil, &d.resourceID) })
	s := ui.Section{Title: t.Label, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Take snapshot", d.url("take-snapshot"), d.kind.snapshotPermission("Create"))}}
	if err != nil {
		s.Body[0] = ui.Failed(err)
	}
	return d.tab(times, s)
}

// allBackups is the way to those of deleted databases.
func allBackups(r *page.Request) (*ui.Page, error) {
	both := func(clusterPermission string, read func(*Kind) ([]backup, error)) ([]backup, error) {
		all, err := read(Instance)
		if err != nil || !r.May(clusterPermission) {
			return all, err
		}
		more, err := read(Cluster)
		return append(all, more...), err
	}
	t, err := snapshotTable(r, func() ([]backup, error) {
		return both("rds:DescribeDBClusterSnapshots", func(k *Kind) ([]backup, error) { return k.snapshots(r, nil, nil) })
	})
	p := &ui.Page{Title: parent.Text, Live: true, Tabs: listTabs, Body: []ui.Component{ui.Box(t.Label, t)}}
	deleted := ui.Table{Label: "Backups of deleted databases", Columns: []string{"Database", "Earliest", "Latest", ""}}
	retained, retainedErr := both("rds:DescribeDBClusterAutomatedBackups",
		func(k *Kind) ([]backup, error) { return k.automated(r, "") })
	for _, b := range retained {
		if from, to, ok := b.window(); ok {
			deleted.Add("", b.database(), exactTime(from), exactTime(to), ui.Buttons(
				r.Action("Restore to a time", b.kind.url("restore", "backup", b.resourceID), b.restorePermission())))
		}
	}
	if retainedErr != nil {
		p.Body = append(p.Body, ui.Box(deleted.Label, ui.Failed(retainedErr)))
	} else if deleted.Rows != nil {
		p.Body = []ui.Component{ui.Box(deleted.Label, deleted), p.Body[0]}
	}
	return p, err
}

// SnapshotLink returns a link to a snapshot's row.
func SnapshotLink(name string) ui.Value { return ui.Link(name, page.URL(listTabs[1].URL, "q", name)) }

func snapshotName(r *page.Request, prefix string) string {
	return prefix + r.Now().UTC().Format("-2006-01-02-15-04-05")
}

func snapshotForm(r *page.Request, d *database) *ui.Page {
	return &ui.Page{Title: "Take a snapshot of " + d.name, Parent: ui.Link(d.name, d.url("backups")),
		Intro: "The database keeps running. The snapshot stays until you delete it, also after the database is deleted.",
		Form: &ui.Form{Submit: "Take snapshot", Permission: d.kind.snapshotPermission("Create"),
			Fields: []ui.Field{nameField("Name", snapshotName(r, d.name))}}}
}

func takeSnapshot(r *page.Request) (page.Outcome, error) {
	k, name, snapshot := kindOf(r), r.Value("name"), r.Value(nameInput)
	return page.Done(k.url("backups", "name", name), "Requested the snapshot %s.", strings.ToLower(snapshot)),
		r.Exec(k.pick[any](&wire.CreateDBSnapshotInput{DBInstanceIdentifier: &name, DBSnapshotIdentifier: &snapshot},
			&wire.CreateDBClusterSnapshotInput{DBClusterIdentifier: &name, DBClusterSnapshotIdentifier: &snapshot}))
}

func deleteSnapshotForm(r *page.Request) (*ui.Page, error) {
	b, _, err := findBackup(r)
	if err != nil || b.snapshot == "" {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return ui.Confirmation{Verb: "Delete", What: "the snapshot " + b.snapshot, Parent: listTabs[1],
		Effect:     "It has the data of " + b.source + " at " + cmp.Or(exactTime(b.taken).Text, "present") + ".",
		Permission: b.kind.snapshotPermission("Delete")}.Page(), nil
}

func deleteSnapshot(r *page.Request) (page.Outcome, error) {
	name := r.Value("snapshot")
	return page.Done(listTabs[1].URL, "Deleted the snapshot %s.", name), r.Exec(kindOf(r).pick[any](
		&wire.DeleteDBSnapshotInput{DBSnapshotIdentifier: &name},
		&wire.DeleteDBClusterSnapshotInput{DBClusterSnapshotIdentifier: &name}))
}
