package search

import (
	"eucad/api/console/database"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

// These are listed again after each change, because an endpoint is not in their own rows. Quotas keep the lists short.

func databases(r *page.Request) ([]Resource, error) {
	return r.All(&wire.DescribeDBInstancesInput{}, func(out *wire.DescribeDBInstancesOutput) (found []Resource) {
		for _, i := range out.DBInstances {
			found = append(found, Resource{ID: *i.DBInstanceIdentifier, arn: *i.DBInstanceArn,
				URL:   database.Instance.Link(*i.DBInstanceIdentifier).URL,
				Texts: append(tagTexts(tagform.From(i.TagList)), query.Val(query.Val(i.Endpoint).Address))})
		}
		return found
	})
}

func databaseClusters(r *page.Request) ([]Resource, error) {
	return r.All(&wire.DescribeDBClustersInput{}, func(out *wire.DescribeDBClustersOutput) (found []Resource) {
		for _, c := range out.DBClusters {
			found = append(found, Resource{ID: *c.DBClusterIdentifier, arn: *c.DBClusterArn,
				URL:   database.Cluster.Link(*c.DBClusterIdentifier).URL,
				Texts: append(tagTexts(tagform.From(c.TagList)), query.Val(c.Endpoint), query.Val(c.ReaderEndpoint))})
		}
		return found
	})
}

func databaseSnapshots(r *page.Request) ([]Resource, error) {
	return items(r, "DB snapshots", "rds_snapshot", &wire.DescribeDBSnapshotsInput{SnapshotType: new("manual")},
		func(out *wire.DescribeDBSnapshotsOutput) (found []Resource) {
			for _, s := range out.DBSnapshots {
				found = append(found, databaseSnapshot(*s.DBSnapshotIdentifier, *s.DBSnapshotArn, s.TagList))
			}
			return found
		})
}

func clusterSnapshots(r *page.Request) ([]Resource, error) {
	return items(r, "cluster snapshots", "rds_snapshot",
		&wire.DescribeDBClusterSnapshotsInput{SnapshotType: new("manual")},
		func(out *wire.DescribeDBClusterSnapshotsOutput) (found []Resource) {
			for _, s := range out.DBClusterSnapshots {
				found = append(found, databaseSnapshot(*s.DBClusterSnapshotIdentifier, *s.DBClusterSnapshotArn, s.TagList))
			}
			return found
		})
}

func databaseSnapshot(name, arn string, tags []wire.Tag) Resource {
	return Resource{ID: name, URL: database.SnapshotLink(name).URL, arn: arn, row: arn,
		Texts: tagTexts(tagform.From(tags))}
}
