package database

import (
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

const (
	retentionInput  = "BackupRetentionPeriod"
	protectionInput = "DeletionProtection"
)

func editForm(r *page.Request, d *database) *ui.Page {
	var fields []ui.Field
	if d.kind == Instance {
		fields = append(fields, classField(r, d.engine, d.version, query.Val(d.first().DBInstanceClass)))
	}
	if d.kind == Instance && d.cluster == "" {
		fields = append(fields, storageField(query.Val(d.first().AllocatedStorage)))
	}
	if d.kind == Instance && d.origin() == "" {
		fields = append(fields, Instance.multiAZField(d.multiAZ))
	}
	if d.origin() == "" {
		retention := lookup.Integer(retentionInput, retentionLabel, d.retentionDays)
		retention.Help = d.kind.pick("From 0 to 35.", "From 1 to 35.") + " Lowering it deletes the older backups."
		fields = append(fields, retention, checkbox(passwordInput, "Replace the password", false,
			"Secrets Manager keeps the new one. The old one stops working at once."))
	}
	if d.cluster == "" {
		groups, _ := lookup.GroupsField(r, d.vpc()) // or it offers only the current ones
		lookup.PresetAll(&groups, d.groups)
		fields = append(fields, checkbox(protectionInput, protectionLabel, d.protected, ""), groups)
	}
	fields = append(fields, checkbox("ApplyImmediately", "Apply now", true, "This includes earlier pending changes, "+
		"and a new class restarts the database. Otherwise the class, the storage and Multi-AZ change in the maintenance "+
		"window, "+d.maintenance+" UTC."))
	return &ui.Page{Title: "Edit " + d.name, Parent: d.link(),
		Form: &ui.Form{Submit: "Save", Permission: d.permission("Modify"), Fields: fields}}
}

// edit sends only what has been edited, because sending a current value would cancel its pending change.
func edit(r *page.Request) (page.Outcome, error) {
	d, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	values := d.kind.pick([]string{retentionInput, classInput, "AllocatedStorage"}, []string{retentionInput})
	edited := append(slices.DeleteFunc(values, func(field string) bool { return !r.Edited(field) }), "ApplyImmediately")
	flag := func(field string, offered bool) *bool { // Bind would leave out one that has been cleared
		if !offered || !r.Edited(field) {
			return nil
		}
		return new(r.Checked(field))
	}
	var groups []string
	if d.cluster == "" && r.Edited(lookup.GroupsName) {
		if groups = lookup.PostedGroups(r); groups == nil {
			return page.Outcome{}, page.Invalid(lookup.GroupsName, "Choose at least one security group.")
		}
	}
	var rotate *bool
	manage, protect := flag(passwordInput, d.origin() == ""), flag(protectionInput, d.cluster == "")
	if manage != nil && !r.Checked("ApplyImmediately") {
		return page.Outcome{}, page.Invalid(passwordInput, "To replace the password, also choose Apply now.")
	}
	if d.secret != "" {
		manage, rotate = nil, manage
	}
	if d.kind == Instance {
		err = r.Exec(r.Bind(&wire.ModifyDBInstanceInput{DBInstanceIdentifier: &d.name, DeletionProtection: protect,
			MultiAZ: flag(multiAZInput, d.origin() == ""), VpcSecurityGroupIds: groups, ManageMasterUserPassword: manage,
			RotateMasterUserPassword: rotate}, edited...))
	} else {
		err = r.Exec(r.Bind(&wire.ModifyDBClusterInput{DBClusterIdentifier: &d.name, DeletionProtection: protect,
			VpcSecurityGroupIds: groups, ManageMasterUserPassword: manage, RotateMasterUserPassword: rotate}, edited...))
	}
	return page.Done(d.link().URL, "Saved the changes."), err
}

// act sends one of two inputs about the database in the URL, and returns to its page.
func act(r *page.Request, message string, forInstance, forCluster any) (page.Outcome, error) {
	k, name := kindOf(r), r.Value("name")
	return page.Done(k.Link(name).URL, message, name), r.Exec(k.pick(forInstance, forCluster))
}

func (d *database) confirm(verb, permission, effect string) *ui.Page {
	return ui.Confirmation{Verb: verb, What: d.what(), Parent: d.link(), Permission: permission, Effect: effect}.Page()
}

func rebootForm(_ *page.Request, d *database) *ui.Page {
	return d.confirm("Reboot", "rds:RebootDBInstance", "This closes all connections, and applies pending parameters.")
}

func reboot(r *page.Request) (page.Outcome, error) {
	return act(r, "Requested a reboot of %s.", &wire.RebootDBInstanceInput{DBInstanceIdentifier: r.Optional("name")}, nil)
}

func (d *database) failOverPermission() string {
	return d.kind.pick("rds:RebootDBInstance", "rds:FailoverDBCluster")
}

func failOverForm(_ *page.Request, d *database) *ui.Page {
	return d.confirm("Fail over", d.failOverPermission(), d.kind.pick("The standby", "A reader")+
		" becomes the primary. This closes all connections. Clients reconnect to the same endpoint, and no commit is lost.")
}

func failOver(r *page.Request) (page.Outcome, error) {
	name := r.Optional("name")
	return act(r, "Requested a failover of %s.", &wire.RebootDBInstanceInput{DBInstanceIdentifier: name,
		ForceFailover: new(true)}, &wire.FailoverDBClusterInput{DBClusterIdentifier: name})
}

func stopForm(_ *page.Request, d *database) *ui.Page {
	return d.confirm("Stop", d.permission("Stop"),
		"This closes all connections. The data, the backups and the endpoint stay, and count towards your usage.")
}

func stop(r *page.Request) (page.Outcome, error) {
	name := r.Optional("name")
	return act(r, "Requested a stop of %s.", &wire.StopDBInstanceInput{DBInstanceIdentifier: name},
		&wire.StopDBClusterInput{DBClusterIdentifier: name})
}

func start(r *page.Request) (page.Outcome, error) {
	name := r.Optional("name")
	return act(r, "Requested a start of %s.", &wire.StartDBInstanceInput{DBInstanceIdentifier: name},
		&wire.StartDBClusterInput{DBClusterIdentifier: name})
}
