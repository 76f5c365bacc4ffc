package browser

import "testing"

// fillDatabases adds an instance with the longest name, and a cluster.
func (s *site) fillDatabases() {
	const name = "long-long-long-long-long-long-long-long-long-long-long-long-end"
	common := []string{"MasterUsername", "owner", "ManageMasterUserPassword", "true",
		"Tags.Tag.1.Key", "team", "Tags.Tag.1.Value", "blue"}
	s.Root.Query("rds:CreateDBInstance", append(common, "DBInstanceIdentifier", name, "Engine", "postgres",
		"DBInstanceClass", "db.t3.micro", "AllocatedStorage", "20", "MultiAZ", "true")...).OK()
	s.Root.Query("rds:CreateDBCluster", append(common, "DBClusterIdentifier", "orders", "Engine", "aurora-mysql")...).OK()
	s.Root.Query("rds:CreateDBInstance", "DBInstanceIdentifier", "orders-1", "DBClusterIdentifier", "orders",
		"Engine", "aurora-mysql", "DBInstanceClass", "db.t3.micro").OK()
	s.await(s.Root, "<DBInstanceStatus>available", "rds:DescribeDBInstances", "DBInstanceIdentifier", name)
	s.await(s.Root, "<Status>available", "rds:DescribeDBClusters")
}

func TestDatabase(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	instance := s.launch(s.Root, "web", "t3.micro")
	available := func() { s.Await("main > .heading .badge", "available") }
	s.login(s.Root.Account)
	s.Open("/databases")
	s.Follow("Create database")
	s.Inspect("database-create")
	s.Fill("Name", "shop")
	s.Follow("Create")
	available()

	s.Open("/instances/" + instance)
	s.Follow("Connect to a database")
	s.Follow("Connect")
	s.Inspect("database-connect")
	s.Follow("Connect")
	s.Has("web At 172.", "psql 'host=shop.")
	s.Inspect("database-detail")

	s.Follow("Backups")
	s.Await("main", "Earliest")
	s.Inspect("database-backups")
	s.Follow("Restore to a time")
	s.Inspect("database-restore")
	s.Follow("Restore")
	available()
	s.Has("psql 'host=shop-restored.", "web At 172.")
	s.Open("/databases")
	s.Inspect("database-list")
}
