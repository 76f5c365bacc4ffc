package database

import (
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/rds/wire"
)

const engineInput = "Engine"

// engines returns choices such as "postgres 17.6": PostgreSQL before MySQL before clusters, and the newest first.
func engines(r *page.Request) (options []ui.Option, _ error) {
	all, err := r.All(&wire.DescribeDBEngineVersionsInput{},
		func(out *wire.DescribeDBEngineVersionsOutput) []wire.DBEngineVersion { return out.DBEngineVersions })
	for _, e := range [][2]string{{"postgres", "PostgreSQL "}, {"mysql", "MySQL "},
		{"aurora-postgresql", "Cluster (aurora-postgresql) "}, {"aurora-mysql", "Cluster (aurora-mysql) "}} {
		for _, v := range slices.Backward(all) {
			if *v.Engine == e[0] {
				options = append(options, ui.Option{Value: e[0] + " " + *v.EngineVersion, Label: e[1] + *v.EngineVersion})
			}
		}
	}
	return options, err
}

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create database", Parent: parent}
	options, err := engines(r)
	if options == nil {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "This cloud has no database engines",
			Text: "Its operator can add PostgreSQL and MySQL as packs."},
			ui.Code{Label: "The operator adds PostgreSQL with",
				Text: "scripts/image/pack postgres17\neucad pack import postgres17.pack"}}
		return p, err
	}
	engines := ui.Field{Name: engineInput, Label: "Engine", Type: ui.Select, Options: options, Value: options[0].Value}
	engine, version, _ := strings.Cut(lookup.Entered(r, engines), " ")
	k := kindOfEngine(engine)
	fields := []ui.Field{nameField("Name", ""), engines, classField(r, engine, version, defaultClass)}
	if k == Instance {
		fields = append(fields, storageField(20))
	}
	network, _ := networkFields(r, "", "")
	fields = append(fields, k.multiAZField(false), ui.Field{Name: "DBName", Label: "First database", Value: "app",
		Causes: []string{"DatabaseName"}, Help: "The name of an empty database in the engine."})
	p.Intro = "The database is encrypted, is protected from deletion, and keeps 7 days of backups. Secrets Manager " +
		"keeps its password. It has no public address, and its new security group admits nobody until you connect a client."
	p.Form = &ui.Form{Submit: "Create", Permission: "rds:Create" + k.api, Dynamic: true,
		Fields: append(fields, network...)}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	engine, version, _ := strings.Cut(r.Value(engineInput), " ")
	k, name, user, yes := kindOfEngine(engine), strings.ToLower(r.Value(nameInput)), "admin", new(true)
	if isPostgres(engine) {
		user = "postgres"
	}
	storage, retention := r.Int("AllocatedStorage"), new(int64(defaultRetention))
	n, err := prepareNetwork(r)
	switch {
	case err != nil:
	case k == Instance:
		err = r.Exec(r.Bind(&wire.CreateDBInstanceInput{DBInstanceIdentifier: &name, Engine: &engine,
			EngineVersion: &version, MasterUsername: &user, ManageMasterUserPassword: yes, StorageEncrypted: yes,
			BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes, AllocatedStorage: storage,
			PubliclyAccessible: new(false), DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups},
			classInput, multiAZInput, "DBName"))
	default:
		err = r.Exec(&wire.CreateDBClusterInput{DBClusterIdentifier: &name, Engine: &engine,
			EngineVersion: &version, MasterUsername: &user, ManageMasterUserPassword: yes, StorageEncrypted: yes,
			BackupRetentionPeriod: retention, DeletionProtection: yes, CopyTagsToSnapshot: yes,
			DatabaseName: r.Optional("DBName"), DBSubnetGroupName: n.subnets, VpcSecurityGroupIds: n.groups})
		if err == nil {
			return addMembers(r, name, engine, &wire.DBInstance{}, page.Outcome{URL: k.Link(name).URL}), nil
		}
	}
	return page.Outcome{URL: k.Link(name).URL}, err // a message would outlast the status
}
