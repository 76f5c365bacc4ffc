package rds

import (
	"maps"
	"strings"
	"testing"
	"time"
)

func TestSubnetGroups(t *testing.T) {
	inSite(t, func(s *site) {
		vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
		subnet := func(n, zone string) string {
			return " SubnetIds.SubnetIdentifier." + n + "=" + s.Root.Query("ec2:CreateSubnet", "VpcId", vpc,
				"CidrBlock", "10.0."+n+".0/24", "AvailabilityZone", zone).OK().Field("subnetId")
		}
		a, b, spare := subnet("1", "test-1a"), subnet("2", "test-1b"), subnet("3", "test-1a")
		const name = " DBSubnetGroupName=private"
		const add = "CreateDBSubnetGroup DBSubnetGroupDescription=text" + name
		s.call(add + a).Fails("DBSubnetGroupDoesNotCoverEnoughAZs")
		s.call(add + a + b + " DBSubnetGroupName=default").Fails(invalid)
		call(s.Other, add+a+b).Fails("InvalidSubnet")
		s.ok(add+a+b, "VpcId="+vpc, "Name=test-1b")

		outside := s.Root.Query("ec2:DescribeSecurityGroups", "GroupName.1", "default").OK().Field("groupId")
		s.call(create+db+name+" VpcSecurityGroupIds.VpcSecurityGroupId.1="+outside).Fails(conflicting, "different VPCs")
		own := s.ok(create + db + name + " AvailabilityZone=test-1a").Field("VpcSecurityGroupId")
		s.Root.Query("ec2:DescribeSecurityGroups", "GroupId.1", own).OK(vpc, "<groupName>default<")
		s.awaitInstance("db", "available", "AvailabilityZone=test-1a")
		s.call("ModifyDBSubnetGroup" + name + strings.Replace(spare, ".3=", ".1=", 1) + b).Fails("SubnetAlreadyInUse")
		s.ok("ModifyDBSubnetGroup" + name + a + b + spare)
		s.list("DescribeDBSubnetGroups", "SubnetStatus", "Active", "Active", "Active")
		s.call("DeleteDBSubnetGroup" + name).Fails("InvalidDBSubnetGroupStateFault")
		s.ok("DeleteDBInstance SkipFinalSnapshot=true" + db)
		s.await("DescribeDBInstances"+db, noInstance)
		s.ok("DeleteDBSubnetGroup" + name)
		s.call("DescribeDBSubnetGroups" + name).Fails("DBSubnetGroupNotFoundFault")
	})
}

func set(name, value, method string) string {
	const p = " Parameters.Parameter.1."
	return p + "ParameterName=" + name + p + "ParameterValue=" + value + p + "ApplyMethod=" + method
}

func TestParameterGroups(t *testing.T) {
	inSite(t, func(s *site) {
		const own, shared = " DBParameterGroupName=own", " DBClusterParameterGroupName=shared"
		const family = " Description=text DBParameterGroupFamily=aurora-postgresql17"
		const change, groupState = "ModifyDBParameterGroup" + own, "InvalidDBParameterGroupState"
		s.call("CreateDBParameterGroup Description=text DBParameterGroupFamily=mysql5.7"+own).Fails(invalid, "mysql8.0")
		s.ok("CreateDBParameterGroup" + own + family)
		s.ok("CreateDBClusterParameterGroup" + shared + family)
		s.call(change+set("archive_command", "true", "immediate")).Fails(invalid, "Could not find parameter")
		s.call(change+set("work_mem", "1", "immediate")).Fails(invalid, "allowed values")
		s.call(change+set("max_connections", "50", "immediate")).Fails(conflicting, "static")
		s.call(change + set("work_mem", "64", "immediate") + " DBParameterGroupName=default.postgres17").Fails(groupState)
		s.ok("ModifyDBClusterParameterGroup" + shared + set("work_mem", "100", "pending-reboot"))

		s.ok(createCluster + " Engine=aurora-postgresql EngineVersion=17" + shared)
		s.ok(addMember + "db Engine=aurora-postgresql" + own)
		expect := func(status string, want map[string]string) {
			t.Helper()
			s.awaitInstance("db", "available", "ParameterApplyStatus="+status)
			if got := s.database("db").Members[0].Parameters; !maps.Equal(got, want) {
				t.Errorf("the instance has %v, want %v", got, want)
			}
		}
		expect("in-sync", map[string]string{"work_mem": "100"})
		const formula = "LEAST({DBInstanceClassMemory/9531392},5000)"
		s.ok(change + set("max_connections", formula, "pending-reboot"))
		s.ok(change + set("WORK_MEM", "200", "immediate"))
		expect("pending-reboot", map[string]string{"work_mem": "200"})
		s.list("DescribeDBParameters Source=user"+own, "ApplyMethod", "pending-reboot", "immediate")
		s.ok("RebootDBInstance" + db)
		expect("in-sync", map[string]string{"work_mem": "200", "max_connections": formula})
		s.ok("ResetDBParameterGroup ResetAllParameters=true" + own)
		expect("pending-reboot", map[string]string{"work_mem": "100", "max_connections": formula})
		s.list("DescribeDBParameters Source=user"+own, "ParameterName")

		s.call("DeleteDBParameterGroup" + own).Fails(groupState)
		s.call("DeleteDBClusterParameterGroup" + shared).Fails(groupState)
		s.ok(modify + " DBParameterGroupName=default.aurora-postgresql17")
		s.ok("DeleteDBParameterGroup" + own)
		s.call("DescribeDBParameterGroups" + own).Fails("DBParameterGroupNotFound")
		s.list("DescribeDBParameterGroups DBParameterGroupName=default.mysql8.4", "DBParameterGroupFamily", "mysql8.4")
		s.ok("ListTagsForResource ResourceName=" + s.arn("pg:default.mysql8.4"))
		s.ok("DescribeEngineDefaultParameters DBParameterGroupFamily=mysql8.0", "ParameterName=wait_timeout")
		marker := s.ok("DescribeDBClusterParameterGroups MaxRecords=6").Field("Marker")
		s.list("DescribeDBClusterParameterGroups MaxRecords=6 Marker="+marker, "DBClusterParameterGroupName", "shared")
	})
}

func TestOffers(t *testing.T) {
	inSite(t, func(s *site) {
		const versions, orderable = "DescribeDBEngineVersions Engine=", "DescribeOrderableDBInstanceOptions Engine="
		s.list(versions+"postgres DefaultOnly=true", "DBParameterGroupFamily", "postgres18")
		s.list(versions+"postgres EngineVersion=16.4", "EngineVersion", "16.4")
		s.list(versions+"aurora-mysql EngineVersion=8.0", "EngineVersion", "8.0.mysql_aurora.3.10.0")
		s.list(versions+"mariadb", "EngineVersion")
		s.list(orderable+"aurora-postgresql EngineVersion=17 DBInstanceClass=db.serverless", "StorageType",
			"aurora", "aurora-iopt1")
		s.list(orderable+"mysql DBInstanceClass=db.serverless", "StorageType")
		s.ok("DescribeCertificates", "CertificateIdentifier=rds-ca-rsa2048-g1").OK("<Thumbprint>")

		const name = " OptionGroupName=options"
		s.ok("CreateOptionGroup EngineName=mysql MajorEngineVersion=8.0 OptionGroupDescription=text" + name)
		s.call(create + db + name).Fails(conflicting)
		s.ok(create+db+name+" Engine=mysql EngineVersion=8.0 EnablePerformanceInsights=true MonitoringInterval=60 "+
			"EnableCloudwatchLogsExports.member.1=error", name, "PerformanceInsightsRetentionPeriod=7 MonitoringInterval=60")
		s.ok(modify + " CloudwatchLogsExportConfiguration.EnableLogTypes.member.1=slowquery " +
			"CloudwatchLogsExportConfiguration.DisableLogTypes.member.1=error").OK("Exports><member>slowquery</member></")
		s.ok("DescribeValidDBInstanceModifications"+db, "From=20")
		s.list("DescribeOptionGroups EngineName=mysql MajorEngineVersion=8.0", "OptionGroupName",
			"default:mysql-8-0", "options")
		s.call("DeleteOptionGroup" + name).Fails("InvalidOptionGroupStateFault")
		s.ok(modify + " OptionGroupName=default:mysql-8-0")
		s.ok("DeleteOptionGroup" + name)
	})
}

func TestSubscriptions(t *testing.T) {
	inSite(t, func(s *site) {
		topic := s.Root.Query("sns:CreateTopic", "Name", "t").OK().Field("TopicArn")
		queue := s.Root.JSON("sqs:CreateQueue", `{"QueueName": "q", "Attributes": {"Policy": "{\"Statement\": `+
			`[{\"Effect\": \"Allow\", \"Principal\": \"*\", \"Action\": \"sqs:*\", \"Resource\": \"*\"}]}"}}`).OK().
			Field("QueueUrl")
		s.Root.Query("sns:Subscribe", "TopicArn", topic, "Protocol", "sqs",
			"Endpoint", "arn:aws:sqs:test-1:"+s.Root.Account+":q").OK()
		const name = " SubscriptionName=all"
		add := "CreateEventSubscription SourceType=db-instance EventCategories.EventCategory.1=creation SnsTopicArn=" +
			topic + name
		s.call(add + " SnsTopicArn=t").Fails("SNSInvalidTopic")
		s.call(add + " EventCategories.EventCategory.1=other").Fails("SubscriptionCategoryNotFound")
		s.call(add + " SourceIds.SourceId.1=db").Fails("SourceNotFound")
		s.ok(add, "Status=active Enabled=true")
		s.ok(create + db)
		s.ok("AddSourceIdentifierToSubscription SourceIdentifier=db"+name, "SourceId=db")
		s.awaitInstance("db", "available")
		time.Sleep(5 * time.Second)
		s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "`+queue+`"}`).OK("DB instance created")

		s.ok("RemoveSourceIdentifierFromSubscription SourceIdentifier=db" + name)
		s.list("ModifyEventSubscription Enabled=false EventCategories="+name, "EventCategory")
		s.ok("DescribeEventSubscriptions", "Enabled=false")
		s.ok("DeleteEventSubscription" + name)
		s.call("DescribeEventSubscriptions" + name).Fails("SubscriptionNotFound")
	})
}
