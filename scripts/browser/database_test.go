package browser

import (
	"strings"
	"testing"
)

// fillDatabases adds one with the longest name. A cluster would have the same pages.
func (s *site) fillDatabases() {
	name := strings.Repeat("long-", 12) + "end"
	s.Root.Query("rds:CreateDBInstance", "DBInstanceIdentifier", name, "Engine", "postgres", "MultiAZ", "true",
		"DBInstanceClass", "db.t3.micro", "AllocatedStorage", "20", "MasterUsername", "owner",
		"ManageMasterUserPassword", "true").OK()
	s.await(s.Root, "<LatestRestorableTime>", "rds:DescribeDBInstances")
}

func TestDatabase(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	instance := s.launch(s.Root, "web", "t3.micro")
	available := func() { s.Await("main > .heading .badge", "available") }
	s.login(s.Root.Account)
	s.Open("/databases")
	s.Follow("Create database")
	s.Fill("Name", "shop")
	s.Follow("Create")
	available()

	s.Open("/instances/" + instance)
	s.Follow("Connect to a database")
	s.Follow("Connect")
	s.Follow("Connect")
	s.Has("web At 172.", "psql 'host=shop.")
	s.Inspect("database-detail")

	s.Follow("Backups")
	s.Await("main", "Earliest")
	s.Follow("Restore to a time")
	s.Follow("Restore")
	available()
	s.Has("psql 'host=shop-restored.", "web At 172.")
}
