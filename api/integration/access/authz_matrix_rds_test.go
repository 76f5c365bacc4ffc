package access

import (
	"maps"
	"slices"
	"strings"
)

// addDatabases adds an instance, a cluster, and one of each group, all named "target".
func (f *fixture) addDatabases() {
	create := func(action string, parameters ...string) {
		f.Root.Query("rds:Create"+action, append(parameters, "Tags.Tag.1.Key", "note", "Tags.Tag.1.Value", marker)...).OK()
	}
	login := []string{"MasterUsername", marker, "MasterUserPassword", marker}
	create("DBSubnetGroup", "DBSubnetGroupName", "target", "DBSubnetGroupDescription", marker,
		"SubnetIds.1", f.values["SubnetId"])
	for _, kind := range []string{"DBParameterGroup", "DBClusterParameterGroup"} {
		create(kind, kind+"Name", "target", "DBParameterGroupFamily", "aurora-mysql8.0", "Description", marker)
	}
	create("OptionGroup", "OptionGroupName", "target", "EngineName", "mysql", "MajorEngineVersion", "8.0",
		"OptionGroupDescription", marker)
	create("EventSubscription", "SubscriptionName", "target", "Enabled", "false",
		"SnsTopicArn", f.Root.Query("sns:ListTopics").OK().Field("TopicArn"))
	create("DBCluster", slices.Concat(login, []string{"DBClusterIdentifier", "target", "Engine", "aurora-mysql"})...)
	create("DBInstance", slices.Concat(login, []string{"DBInstanceIdentifier", "target", "Engine", "postgres",
		"DBInstanceClass", "db.t3.micro", "AllocatedStorage", "5", "BackupRetentionPeriod", "0"})...)
}

func (f *fixture) rdsARN(resourceType string) string {
	return "arn:aws:rds:test-1:" + f.Root.Account + ":" + resourceType + ":target"
}

// forRDS returns the fixture with the values of RDS's parameters.
func (f *fixture) forRDS() *fixture {
	values := maps.Clone(f.values)
	values["ResourceName"], values["ResourceIdentifier"] = f.rdsARN("db"), f.rdsARN("db")
	values["SourceDBInstanceIdentifier"], values["DBInstanceIdentifier"] = "target", "target"
	values["OptInType"], values["AttributeName"] = "immediate", "restore"
	return &fixture{f.Site, values}
}

// rdsARNs returns a resource of each type.
func (f *fixture) rdsARNs() (all []string) {
	f.settled()
	f.Root.Query("rds:CreateDBSnapshot", "DBInstanceIdentifier", "target", "DBSnapshotIdentifier", "target").OK()
	f.Root.Query("rds:CreateDBClusterSnapshot", "DBClusterIdentifier", "target", "DBClusterSnapshotIdentifier", "target").
		OK()
	for name := range strings.FieldsSeq("db cluster snapshot cluster-snapshot subgrp pg cluster-pg og es") {
		all = append(all, f.rdsARN(name))
	}
	return all
}
