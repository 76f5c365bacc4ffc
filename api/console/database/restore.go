package database

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store/cloud"
)

const timeInput = "RestoreTime"

// findBackup returns the one in the URL, and its database. That is empty if it has been deleted.
func findBackup(r *page.Request) (backup, *database, error) {
	k := kindOf(r)
	var found []backup
	var err error
	switch {
	case r.Value("snapshot") != "":
		found, err = k.snapshots(r, r.Optional("snapshot"), nil)
	case r.Value("backup") != "":
		found, err = k.automated(r, r.Value("backup"))
	default:
		d, err := fromURL(r)
		if err != nil {
			return backup{}, nil, err
		}
		b, err := d.log(r)
		return b, d, err
	}
	if found == nil {
		return backup{}, nil, cmp.Or(err, page.ErrNotFound)
	}
	d, err := k.find(r, found[0].source)
	if strings.Contains(cloud.FaultCode(err), "NotFound") || ui.Denied(err) ||
		err == nil && d.resourceID != found[0].resourceID {
		d, err = &database{}, nil
	}
	return found[0], d, err
}

func restoreForm(r *page.Request) (*ui.Page, error) {
	b, d, err := findBackup(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Restore " + b.source + " to a time", Parent: listTabs[1],
		Intro: "This makes a new " + b.kind.noun + " with a new endpoint, and changes no existing one."}
	if d.name != "" {
		p.Parent = ui.Link(d.name, d.url("backups"))
	}
	var fields []ui.Field
	switch from, to, ok := b.window(); {
	case b.snapshot != "":
		p.Title = "Restore " + b.source + " from a snapshot"
		p.Body = []ui.Component{ui.Details{{Label: "Snapshot", Value: ui.Text(b.snapshot)},
			{Label: "Taken", Value: exactTime(b.taken)}}}
	case !ok:
		p.Intro = "No time can be restored, because there is no complete automated backup."
		return p, nil
	default:
		p.Body = []ui.Component{ui.Details{{Label: "Earliest", Value: exactTime(from)},
			{Label: "Latest", Value: exactTime(to)}, {Label: "Now", Value: exactTime(r.Now())}}}
		fields = []ui.Field{{Name: timeInput, Label: "Time in UTC", Value: to.UTC().Format(time.DateTime), Required: true,
			Causes: []string{"restorable", "has a gap"}, Help: "Later commits are left out, so enter the second before " +
				"a mistake. For a local time, add its offset, such as +02:00."}}
	}
	fields = append(fields, nameField("Name of the new "+b.kind.noun, b.source+"-restored"),
		classField(r, b.engine, b.version, cmp.Or(query.Val(d.first().DBInstanceClass), defaultClass)),
		b.kind.multiAZField(d.multiAZ))
	if b.kind == Instance {
		fields = append(fields, checkbox(passwordInput, "Create a new password in Secrets Manager", d.name == "",
			"Otherwise it has the password that its source had at that time."))
	}
	network, vpc := networkFields(r, b.vpc, d.subnets)
	groups, err := lookup.GroupsField(r, vpc)
	lookup.SetGroups(&groups, d.groups)
	if d.name == "" {
		lookup.SetGroups(&groups, formerGroup(r, &b))
	}
	groups.Help = cmp.Or(groups.Help, "With the source's groups, the same clients can connect. With none, it gets a "+
		"new group that admits nobody.")
	p.Form = &ui.Form{Submit: "Restore", Permission: b.restorePermission(), Dynamic: true,
		Fields: slices.Concat(fields, network, []ui.Field{groups})}
	return p, err
}

// formerGroup returns the security group that the console has made for a deleted database, because a backup records
// none. It returns nil if several databases have had that name.
func formerGroup(r *page.Request, b *backup) (ids []string) {
	groups, _ := lookup.AllGroups(r, b.vpc) // the field reports an error
	for _, g := range groups {
		if query.Val(g.Description) == ownGroup(b.source) {
			ids = append(ids, *g.GroupId)
		}
	}
	if len(ids) != 1 {
		return nil
	}
	return ids
}

// restoreTime returns the posted time. One without an offset is in UTC.
func restoreTime(r *page.Request, b *backup) (*time.Time, error) {
	text := strings.Replace(strings.TrimSuffix(r.Value(timeInput), " UTC"), "T", " ", 1)
	for _, zone := range []string{"", "Z07:00", " Z07:00", "Z07", " Z0700"} { // the last two are PostgreSQL's and date's
		t, err := time.Parse(time.DateTime+zone, text)
		if err != nil {
			continue
		}
		if from, to, _ := b.window(); t.Before(b.earliest) || t.After(b.latest) {
			return nil, page.Invalid(timeInput, "%s is not from %s to %s.", exactTime(t).Text, exactTime(from).Text,
				exactTime(to).Text)
		}
		return new(t.UTC()), nil
	}
	return nil, page.Invalid(timeInput, "Enter a date and a time with seconds, such as %s.",
		r.Now().UTC().Format(time.DateTime))
}

func restore(r *page.Request) (page.Outcome, error) {
	b, d, err := findBackup(r)
	var at *time.Time
	if err == nil && b.snapshot == "" {
		at, err = restoreTime(r, &b)
	}
	if err != nil {
		return page.Outcome{}, err
	}
	n, err := prepareNetwork(r)
	if err != nil {
		return page.Outcome{}, err
	}
	name, yes, like := strings.ToLower(r.Value(nameInput)), new(true), d.first()
	retention, public := new(cmp.Or(d.retentionDays, defaultRetention)), new(query.Val(like.PubliclyAccessible))
	source, deleted := &b.source, (*string)(nil)
	if d.name == "" { // another database may have its name now
		source, deleted = nil, &b.resourceID
	}
	var in any
	switch manage := new(r.Checked(passwordInput)); {
	case b.kind == Instance && at != nil:
		in = r.Bind(&wire.RestoreDBInstanceToPointInTimeInput{TargetDBInstanceIdentifier: &name, RestoreTime: at,
			SourceDBInstanceIdentifier: source, SourceDbiResourceId: deleted, ManageMasterUserPassword: manage,
			DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups, DBParameterGroupName: d.parameters,
			PubliclyAccessible: public, BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes},
			classInput, multiAZInput)
	case b.kind == Instance:
		in = r.Bind(&wire.RestoreDBInstanceFromDBSnapshotInput{DBInstanceIdentifier: &name,
			DBSnapshotIdentifier: &b.snapshot, ManageMasterUserPassword: manage,
			DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups, DBParameterGroupName: d.parameters,
			PubliclyAccessible: public, BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes},
			classInput, multiAZInput)
	case at != nil:
		in = &wire.RestoreDBClusterToPointInTimeInput{DBClusterIdentifier: &name, SourceDBClusterIdentifier: source,
			SourceDbClusterResourceId: deleted, DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups,
			DBClusterParameterGroupName: d.parameters, ServerlessV2ScalingConfiguration: d.capacity,
			RestoreToTime: at, BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes}
	default:
		in = &wire.RestoreDBClusterFromSnapshotInput{DBClusterIdentifier: &name, SnapshotIdentifier: &b.snapshot,
			Engine: &b.engine, DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups,
			DBClusterParameterGroupName: d.parameters, ServerlessV2ScalingConfiguration: d.capacity,
			BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes}
	}
	from := "the snapshot " + b.snapshot
	if at != nil {
		from = b.source + " at " + exactTime(*at).Text
	}
	done := page.Done(b.kind.Link(name).URL, "This %s gets the data of %s. When it is available, give your clients its "+
		"endpoint.", b.kind.noun, from)
	if err := r.Exec(in); err != nil || b.kind == Instance {
		return done, err
	}
	return addMembers(r, name, b.engine, like, done), nil
}
