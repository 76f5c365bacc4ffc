// Package database has the console's pages for RDS.
//
// DB instances and clusters have the same pages, below different paths. Their URLs name one in the parameter name.
package database

import (
	"cmp"
	"strings"
	"time"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

// A Kind is DB instances or clusters.
type Kind struct {
	path, noun string
	api        string // in the names of actions and of CloudFormation's types
	arn        string // the resource type in ARNs
}

// The kinds.
var (
	Instance = &Kind{"/databases", "database", "DBInstance", "db"}
	Cluster  = &Kind{"/databases/clusters", "cluster", "DBCluster", "cluster"}
)

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/databases", list)
	o.Page("/databases/choose", choose)
	o.Page("/databases/snapshots", allBackups)
	o.Page("/databases/log", logFile)
	o.Form("/databases/create", createForm, create)
	o.Form("/databases/reboot", about(rebootForm), reboot)
	o.Form("/databases/clusters/add", about(memberForm), addMember)
	for _, k := range []*Kind{Instance, Cluster} {
		o.Page(k.path+"/detail", owned(about(detail)))
		o.Page(k.path+"/load", about(load))
		o.Page(k.path+"/backups", about(backups))
		o.Page(k.path+"/events", about(events))
		o.Page(k.path+"/logs", about(logFiles))
		o.Form(k.path+"/connect", about(connectForm), connect)
		o.Form(k.path+"/edit", owned(about(editForm)), edit)
		o.Form(k.path+"/fail-over", about(failOverForm), failOver)
		o.Form(k.path+"/stop", about(stopForm), stop)
		o.Action(k.path+"/start", start)
		o.Form(k.path+"/delete", owned(about(deleteForm)), remove)
		o.Form(k.path+"/take-snapshot", about(snapshotForm), takeSnapshot)
		o.Form(k.path+"/delete-snapshot", deleteSnapshotForm, deleteSnapshot)
		o.Form(k.path+"/restore", restoreForm, restore)
		k.tagEditor().Register(o)
	}
}

var parent = ui.Link("Databases", "/databases")

func kindOf(r *page.Request) *Kind {
	if strings.HasPrefix(r.URL.Path, Cluster.path+"/") {
		return Cluster
	}
	return Instance
}

func kindOfEngine(engine string) *Kind {
	if strings.HasPrefix(engine, "aurora") {
		return Cluster
	}
	return Instance
}

// Link returns a link to the DB instance or the cluster that has a name.
func (k *Kind) Link(name string) ui.Value { return ui.Link(name, k.url("detail", "name", name)) }

func (k *Kind) url(path string, pairs ...string) string { return page.URL(k.path+"/"+path, pairs...) }

// pick returns the one of two inputs or texts that is for k.
func (k *Kind) pick[T any](forInstance, forCluster T) T {
	if k == Cluster {
		return forCluster
	}
	return forInstance
}

// A database is a DB instance or a cluster.
type database struct {
	kind                 *Kind
	name, resourceID     string
	status               string
	engine, version      string
	host, readerHost     string
	port                 int64
	user, firstDatabase  string
	secret               string // an ARN, or ""
	groups               []string
	subnets              string  // the name of the group
	parameters           *string // likewise
	capacity             *wire.ServerlessV2ScalingConfiguration
	retentionDays        int64
	maintenance          string
	multiAZ              bool
	encrypted, protected bool
	created              time.Time
	earliest, latest     time.Time // restorable; an instance's earliest is in its automated backup
	tags                 []wire.Tag

	// instances are a cluster's members, with the writer first, or the DB instance itself.
	instances []wire.DBInstance
	writer    string

	cluster, source string // of a member, and of a read replica
}

func fromInstance(i *wire.DBInstance) *database {
	endpoint := query.Val(i.Endpoint)
	return &database{kind: Instance, name: *i.DBInstanceIdentifier, resourceID: query.Val(i.DbiResourceId),
		status: query.Val(i.DBInstanceStatus), engine: query.Val(i.Engine), version: query.Val(i.EngineVersion),
		host: query.Val(endpoint.Address), port: query.Val(endpoint.Port), user: query.Val(i.MasterUsername),
		firstDatabase: query.Val(i.DBName), secret: query.Val(query.Val(i.MasterUserSecret).SecretArn),
		groups: groupIDs(i.VpcSecurityGroups), subnets: query.Val(query.Val(i.DBSubnetGroup).DBSubnetGroupName),
		retentionDays: query.Val(i.BackupRetentionPeriod), maintenance: query.Val(i.PreferredMaintenanceWindow),
		multiAZ: query.Val(i.MultiAZ), encrypted: query.Val(i.StorageEncrypted), protected: query.Val(i.DeletionProtection),
		created: query.Val(i.InstanceCreateTime), latest: query.Val(i.LatestRestorableTime), tags: i.TagList,
		instances: []wire.DBInstance{*i}, cluster: query.Val(i.DBClusterIdentifier),
		source: query.Val(i.ReadReplicaSourceDBInstanceIdentifier), parameters: parametersOf(i)}
}

func parametersOf(i *wire.DBInstance) *string {
	if len(i.DBParameterGroups) == 0 {
		return nil
	}
	return i.DBParameterGroups[0].DBParameterGroupName
}

// fromCluster takes the members from instances, which may include others.
func fromCluster(c *wire.DBCluster, instances []wire.DBInstance) *database {
	d := &database{kind: Cluster, name: *c.DBClusterIdentifier, resourceID: query.Val(c.DbClusterResourceId),
		status: query.Val(c.Status), engine: query.Val(c.Engine), version: query.Val(c.EngineVersion),
		host: query.Val(c.Endpoint), readerHost: query.Val(c.ReaderEndpoint), port: query.Val(c.Port),
		user: query.Val(c.MasterUsername), firstDatabase: query.Val(c.DatabaseName),
		secret: query.Val(query.Val(c.MasterUserSecret).SecretArn), groups: groupIDs(c.VpcSecurityGroups),
		subnets: query.Val(c.DBSubnetGroup), parameters: c.DBClusterParameterGroup,
		retentionDays: query.Val(c.BackupRetentionPeriod), maintenance: query.Val(c.PreferredMaintenanceWindow),
		multiAZ: len(c.DBClusterMembers) > 1, encrypted: query.Val(c.StorageEncrypted),
		protected: query.Val(c.DeletionProtection), created: query.Val(c.ClusterCreateTime),
		earliest: query.Val(c.EarliestRestorableTime), latest: query.Val(c.LatestRestorableTime), tags: c.TagList}
	if s := c.ServerlessV2ScalingConfiguration; s != nil {
		d.capacity = &wire.ServerlessV2ScalingConfiguration{MinCapacity: s.MinCapacity, MaxCapacity: s.MaxCapacity}
	}
	for _, m := range c.DBClusterMembers {
		if query.Val(m.IsClusterWriter) {
			d.writer = *m.DBInstanceIdentifier
		}
	}
	for n := range instances {
		if i := &instances[n]; query.Val(i.DBClusterIdentifier) == d.name {
			d.instances = append(d.instances, *i)
			if *i.DBInstanceIdentifier == d.writer {
				d.instances[0], d.instances[len(d.instances)-1] = *i, d.instances[0]
			}
		}
	}
	return d
}

func groupIDs(groups []wire.VpcSecurityGroupMembership) (ids []string) {
	for _, g := range groups {
		ids = append(ids, *g.VpcSecurityGroupId)
	}
	return ids
}

func instances(r *page.Request, in *wire.DescribeDBInstancesInput) ([]wire.DBInstance, error) {
	return r.All(in, func(out *wire.DescribeDBInstancesOutput) []wire.DBInstance { return out.DBInstances })
}

func clusters(r *page.Request, in *wire.DescribeDBClustersInput) ([]wire.DBCluster, error) {
	return r.All(in, func(out *wire.DescribeDBClustersOutput) []wire.DBCluster { return out.DBClusters })
}

func (k *Kind) find(r *page.Request, name string) (*database, error) {
	if name == "" || strings.Contains(name, ":") { // the API would list all, or take it for an ARN
		return nil, page.ErrNotFound
	}
	if k == Instance {
		found, err := instances(r, &wire.DescribeDBInstancesInput{DBInstanceIdentifier: &name})
		if len(found) == 0 {
			return nil, cmp.Or(err, page.ErrNotFound)
		}
		return fromInstance(&found[0]), nil
	}
	found, err := clusters(r, &wire.DescribeDBClustersInput{DBClusterIdentifier: &name})
	if len(found) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	members, err := instances(r, &wire.DescribeDBInstancesInput{
		Filters: []wire.Filter{{Name: new("db-cluster-id"), Values: []string{*found[0].DBClusterIdentifier}}}})
	return fromCluster(&found[0], members), err
}

func fromURL(r *page.Request) (*database, error) { return kindOf(r).find(r, r.Value("name")) }

// about returns the builder of a page about the database in the URL.
func about(build func(*page.Request, *database) *ui.Page) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		d, err := fromURL(r)
		if err != nil {
			return nil, err
		}
		return build(r, d), nil
	}
}

func owned(build page.Builder) page.Builder {
	return owner.Finder(func(r *page.Request) []owner.Owner {
		return []owner.Owner{owner.Find(r, "AWS::RDS::"+kindOf(r).api, r.Value("name"))}
	}).Mark(build)
}

func (d *database) link() ui.Value { return d.kind.Link(d.name) }

func (d *database) url(path string) string { return d.kind.url(path, "name", d.name) }

// what names d in a sentence.
func (d *database) what() string { return "the " + d.kind.noun + " " + d.name }

// permission returns the IAM action for a verb such as "Modify".
func (d *database) permission(verb string) string { return "rds:" + verb + d.kind.api }

// first returns a cluster's writer, or the DB instance itself. It is empty for a cluster without members.
func (d *database) first() *wire.DBInstance {
	if len(d.instances) == 0 {
		return &wire.DBInstance{}
	}
	return &d.instances[0]
}

// origin returns the name of the cluster or the instance whose data d serves, or "" if the data is its own.
func (d *database) origin() string { return cmp.Or(d.cluster, d.source) }

func (d *database) vpc() string { return query.Val(query.Val(d.first().DBSubnetGroup).VpcId) }

// tab returns one of d's main pages.
func (d *database) tab(body ...ui.Component) *ui.Page {
	return &ui.Page{Title: d.name, Parent: parent, Status: state(d.status), Live: true, Body: body, Tabs: []ui.Value{
		ui.Link("Overview", d.url("detail")), ui.Link("Load", d.url("load")), ui.Link("Backups", d.url("backups")),
		ui.Link("Events", d.url("events")), ui.Link("Logs", d.url("logs"))}}
}

func state(status string) ui.Value {
	switch status {
	case "available", "stopped":
		return ui.State(status)
	case "creating", "modifying", "rebooting", "upgrading", "starting", "stopping", "deleting", "failing-over",
		"backing-up", "copying":
		return ui.Badge(status, ui.Busy)
	}
	return ui.Badge(status, ui.Bad)
}

// exactTime is ui.Time to the second.
func exactTime(t time.Time) ui.Value {
	v := ui.Time(t)
	if !t.IsZero() {
		v.Text = t.UTC().Format(time.DateTime) + " UTC"
	}
	return v
}
