package rds

import (
	"cmp"
	"context"
	"fmt"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// checkDatabases reports names, volumes and snapshots that are missing.
func checkDatabases(ctx context.Context, rx store.Rx) (problems []string, _ error) {
	databases, err1 := Databases.All(ctx, rx)
	instances, err2 := Instances.All(ctx, rx)
	clusters, err3 := Clusters.All(ctx, rx)
	snapshots, err4 := Snapshots.All(ctx, rx)
	err := cmp.Or(err1, err2, err3, err4)
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	owners := map[string]string{}
	for _, d := range databases {
		for _, m := range d.Members {
			owners[d.MemberARN(&m)] = d.ID
		}
		if d.Cluster != nil && d.Deleted.IsZero() {
			owners[d.ARN()] = d.ID
		}
		if _, unsealErr := d.PendingPassword(rx); unsealErr != nil {
			report("the new master password of %s is damaged: set it again", d.ARN())
		}
		account, _, findErr := store.Accounts.Find(ctx, rx, d.AccountID)
		if s := d.Server(d.Primary); s != nil && s.Volume != "" && !s.Retired && account.State == cloud.AccountActive {
			_, ok, volumeErr := ec2.Volumes.Find(ctx, rx, s.Volume)
			if findErr = cmp.Or(findErr, volumeErr); !ok {
				report("%s needs the volume %s, which does not exist", d.ARN(), s.Volume)
			}
		}
		err = cmp.Or(err, findErr)
	}
	for _, n := range append(instances, clusters...) {
		if owners[n.ARN] != n.Database {
			report("%s is not a part of its database %s", n.ARN, n.Database)
		}
	}
	for _, s := range snapshots {
		account, _, accountErr := store.Accounts.Find(ctx, rx, s.AccountID)
		_, ok, findErr := ec2.Snapshots.Find(ctx, rx, s.Disk)
		if err = cmp.Or(err, accountErr, findErr); s.Usable() && s.Disk != "" && !ok && account.State == cloud.AccountActive {
			report("%s needs the snapshot %s, which does not exist", s.ARN, s.Disk)
		}
	}
	return problems, err
}
