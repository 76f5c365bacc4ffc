package database

import (
	"cmp"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

var listTabs = []ui.Value{parent, ui.Link("Snapshots and backups", "/databases/snapshots")}

// all returns the account's clusters and DB instances. A user who may list only the latter gets those.
func all(r *page.Request) (found []*database, _ error) {
	members, err := instances(r, &wire.DescribeDBInstancesInput{})
	if err != nil {
		return nil, err
	}
	for n := range members {
		found = append(found, fromInstance(&members[n]))
	}
	if r.May("rds:DescribeDBClusters") {
		var some []wire.DBCluster
		some, err = clusters(r, &wire.DescribeDBClustersInput{})
		for n := range some {
			found = append(found, fromCluster(&some[n], members))
		}
	}
	ui.SortFunc(found, func(a, b *database) int { // members and replicas follow what they belong to
		return cmp.Or(cmp.Compare(cmp.Or(a.origin(), a.name), cmp.Or(b.origin(), b.name)),
			cmp.Compare(a.origin(), b.origin()), cmp.Compare(a.name, b.name))
	})
	return found, err
}

func (d *database) role() ui.Value {
	switch {
	case d.kind == Cluster:
		return ui.Text("Cluster")
	case d.cluster != "":
		return ui.Value{Text: "Member", Note: "of " + d.cluster}
	case d.source != "":
		return ui.Value{Text: "Read replica", Note: "of " + d.source}
	case d.multiAZ:
		return ui.Value{Text: "Instance", Note: "Multi-AZ"}
	}
	return ui.Text("Instance")
}

// table lists the databases. Its last column has what cell returns.
func table(r *page.Request, column string, cell func(*database) ui.Value) (ui.Table, error) {
	t := ui.Table{Label: "Databases", Columns: []string{"Name", "Status", "Role", "Engine", "Class", column},
		Empty: ui.Empty{Actions: []ui.Action{createAction(r)}, Text: "No databases yet. Create a PostgreSQL or MySQL " +
			"database that is backed up continuously, so that you can restore it to any second."}}
	read := func(rows *page.Rows) error {
		found, err := all(r)
		for _, d := range found {
			rows.Add(d.kind.arn+":"+d.name, d.link(), state(d.status), d.role(), ui.Value{Text: d.engine, Note: d.version},
				ui.Text(query.Val(d.first().DBInstanceClass)), cell(d))
		}
		return err
	}
	t, _, err := r.Paged(t,
		page.Listing{Read: read, Filters: []string{"Status", "Engine"}, Watch: cache.Tables("rds_database")})
	return t, err
}

func createAction(r *page.Request) ui.Action {
	return r.Action("Create database", "/databases/create", "rds:CreateDBInstance")
}

func list(r *page.Request) (*ui.Page, error) {
	t, err := table(r, "Created", func(d *database) ui.Value { return ui.Time(d.created) })
	return &ui.Page{Title: parent.Text, Live: true, Tabs: listTabs, Body: []ui.Component{t},
		Actions: []ui.Action{createAction(r).As(ui.Primary)}}, err
}

// ConnectAction returns the button with which the page of an instance or a web service offers the databases. client is
// the ID of the instance or of the service's security group.
func ConnectAction(r *page.Request, client string) ui.Action {
	return r.Action("Connect to a database", page.URL("/databases/choose", clientInput, client), authorize)
}

func choose(r *page.Request) (*ui.Page, error) {
	t, err := table(r, "", func(d *database) ui.Value {
		url := d.kind.url("connect", "name", d.name, clientInput, r.Value(clientInput))
		return ui.Buttons(r.Action("Connect", url, authorize))
	})
	return &ui.Page{Title: "Connect to a database", Parent: parent, Body: []ui.Component{t},
		Intro: "Choose a database in the same VPC."}, err
}
