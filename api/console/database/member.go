package database

import (
	"cmp"
	"slices"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

func (d *database) members(r *page.Request) ui.Section {
	t := ui.Table{Label: "Instances", Columns: []string{"Name", "Status", "Role", "Class", "Zone"},
		Empty: ui.Empty{Text: "None."}}
	for n := range d.instances {
		i, role := &d.instances[n], "Reader"
		if *i.DBInstanceIdentifier == d.writer {
			role = "Writer"
		}
		t.Add("", Instance.Link(*i.DBInstanceIdentifier), state(query.Val(i.DBInstanceStatus)), ui.Text(role),
			ui.Text(query.Val(i.DBInstanceClass)), ui.Text(query.Val(i.AvailabilityZone)))
	}
	return ui.Section{Title: t.Label, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Add instance", d.url("add"), "rds:CreateDBInstance")}}
}

func memberName(cluster string, n int) string { return cluster + "-" + strconv.Itoa(n) }

func memberForm(r *page.Request, d *database) *ui.Page {
	n := 1
	for slices.ContainsFunc(d.instances, func(i wire.DBInstance) bool {
		return *i.DBInstanceIdentifier == memberName(d.name, n)
	}) {
		n++
	}
	return &ui.Page{Title: "Add an instance to " + d.name, Parent: d.link(),
		Intro: "The first instance is the writer. Others serve the reader endpoint, and take over if the writer fails.",
		Form: &ui.Form{Submit: "Add", Permission: "rds:CreateDBInstance", Fields: []ui.Field{
			nameField("Name", memberName(d.name, n)),
			classField(r, d.engine, d.version, cmp.Or(query.Val(d.first().DBInstanceClass), defaultClass))}}}
}

func addMember(r *page.Request) (page.Outcome, error) {
	d, err := fromURL(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{URL: d.link().URL}, createMember(r, r.Value(nameInput), d.name, d.engine, d.first())
}

// createMember creates one of the posted class, with the other settings of like.
func createMember(r *page.Request, name, cluster, engine string, like *wire.DBInstance) error {
	return r.Exec(r.Bind(&wire.CreateDBInstanceInput{DBInstanceIdentifier: &name, DBClusterIdentifier: &cluster,
		Engine: &engine, PubliclyAccessible: new(query.Val(like.PubliclyAccessible)),
		DBParameterGroupName: parametersOf(like)}, classInput))
}

// addMembers gives a new cluster the members that the form asks for, and returns done if that succeeds. Otherwise the
// cluster stays, because RDS deletes one too slowly to free its name and its groups for another try.
func addMembers(r *page.Request, cluster, engine string, like *wire.DBInstance, done page.Outcome) page.Outcome {
	for n := 1; n == 1 || n == 2 && r.Checked(multiAZInput); n++ {
		if err := createMember(r, memberName(cluster, n), cluster, engine, like); err != nil {
			return page.Partly(done.URL, "The cluster was created without its instance "+memberName(cluster, n)+
				". Add that, or delete the cluster.", err)
		}
	}
	return done
}
