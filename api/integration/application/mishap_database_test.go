package application

import (
	"context"
	"time"

	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

const shop = " DBInstanceIdentifier=shop"

// addDatabase creates one with a standby and a manual snapshot. The short tiers have no time for it.
func (r *mishapRun) addDatabase() {
	if !tier.Full() {
		return
	}
	r.do("rds:CreateDBInstance Engine=postgres DBInstanceClass=db.t3.micro AllocatedStorage=20 MultiAZ=true " +
		"MasterUsername=boss MasterUserPassword=correct-horse BackupRetentionPeriod=1" + shop).OK()
	wait(30 * time.Second)
	r.change("rds:CreateDBSnapshot DBSnapshotIdentifier=first" + shop)
	wait(10 * time.Second)
}

// checkDatabase requires that the database has a primary that is no blank volume, and that its snapshot is intact.
func (r *mishapRun) checkDatabase(inTheEnd bool) {
	if !tier.Full() {
		return
	}
	if inTheEnd {
		r.do("rds:DescribeDBInstances" + shop).OK("<DBInstanceStatus>available<")
	}
	r.do("rds:DescribeDBSnapshots DBSnapshotIdentifier=first").OK("<Status>available<")
	r.Must(r.Read(r.t.Context(), func(ctx context.Context, rx store.Rx) error {
		all, err := rds.Databases.All(ctx, rx)
		if err != nil {
			return err
		}
		v, _, err := ec2.Volumes.Find(ctx, rx, all[0].Server(all[0].Primary).Volume)
		if r.firstVolume == "" {
			r.firstVolume = v.ID
		}
		if v.Recycled != nil || v.ID != r.firstVolume && v.SnapshotID == "" {
			r.t.Errorf("the database's primary has the volume %+v", v)
		}
		return err
	}))
}
