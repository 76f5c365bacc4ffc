package database

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

const (
	finalInput = "FinalSnapshot"
	keepInput  = "KeepBackups"
)

func deleteForm(r *page.Request, d *database) *ui.Page {
	c := ui.Confirmation{Verb: "Delete", What: d.what(), Parent: d.link(), Permission: d.permission("Delete")}
	switch {
	case d.cluster != "":
		c.Effect = "The cluster " + d.cluster + " keeps the data. Without any instance, it takes no connections."
	case d.protected:
		c.Refused, c.Body = true, []ui.Component{ui.Notice{Tone: ui.Warning, Title: "Deletion protection is on",
			Text: "Turn it off first.", Actions: []ui.Action{r.Action("Edit", d.url("edit"), d.permission("Modify"))}}}
	case d.source != "":
		c.Effect = "Its source, " + d.source + ", keeps the data."
	default:
		c.Effect = "This deletes its data, its endpoint, and its password in Secrets Manager. Its manual snapshots and " +
			"its security groups stay."
		if len(d.first().ReadReplicaDBInstanceIdentifiers) > 0 {
			c.Effect += " Its read replicas become databases of their own."
		}
		c.Fields = []ui.Field{checkbox(finalInput, "Take a final snapshot", true, "It stays until you delete it.")}
		c.Fields[0].Causes = []string{"snapshot"}
		if d.retentionDays > 0 {
			c.Fields = append(c.Fields, checkbox(keepInput, "Keep the automated backups", true,
				"You can then restore it to a time until they expire."))
		}
	}
	for n := 0; d.kind == Cluster && !c.Refused && n < len(d.instances); n++ {
		c.Lead, c.Items = "This also deletes its instances:",
			append(c.Items, Instance.Link(*d.instances[n].DBInstanceIdentifier))
	}
	return c.Page()
}

func remove(r *page.Request) (page.Outcome, error) {
	d, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	done := page.Done(parent.URL, "Deleting %s.", d.name)
	var final *string
	if r.Checked(finalInput) {
		final = new(snapshotName(r, d.name+"-final"))
		done.Message.Text += " Its final snapshot is " + *final + "."
	}
	if d.kind == Cluster {
		return removeCluster(r, d, final, done)
	}
	in := &wire.DeleteDBInstanceInput{DBInstanceIdentifier: &d.name}
	if d.cluster == "" {
		in.FinalDBSnapshotIdentifier, in.SkipFinalSnapshot = final, new(final == nil)
		in.DeleteAutomatedBackups = new(!r.Checked(keepInput))
	}
	return done, r.Exec(in)
}

// removeCluster deletes the members first, as RDS requires, and the writer last, so that none fails over.
func removeCluster(r *page.Request, d *database, final *string, done page.Outcome) (_ page.Outcome, err error) {
	if d.protected || !r.May(d.permission("Delete")) {
		return done, page.Invalid("", "Nothing was deleted: you need rds:DeleteDBCluster, and deletion protection off.")
	}
	deleted := false
	for n := len(d.instances) - 1; n >= 0 && err == nil; n-- {
		if i := &d.instances[n]; query.Val(i.DBInstanceStatus) != "deleting" {
			err = r.Exec(&wire.DeleteDBInstanceInput{DBInstanceIdentifier: i.DBInstanceIdentifier})
			deleted = deleted || err == nil
		}
	}
	if err == nil {
		err = r.Exec(&wire.DeleteDBClusterInput{DBClusterIdentifier: &d.name, FinalDBSnapshotIdentifier: final,
			SkipFinalSnapshot: new(final == nil), DeleteAutomatedBackups: new(!r.Checked(keepInput))})
	}
	if err != nil && deleted {
		return page.Partly(d.link().URL, "Instances are being deleted, but the cluster and its data stay.", err), nil
	}
	return done, err
}
