package hosts

import (
	"context"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/frontend/redundancy"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/module/ec2"
)

// redundancyTime bounds the questions to the database and to Ceph.
const redundancyTime = 15 * time.Second

// SinglePoints returns the cloud's single points of failure.
func (hs *Hosts) SinglePoints(ctx context.Context) ([]admin.Finding, error) {
	c := redundancy.Cloud{FrontEnds: hs.FrontEnds().List(), Endpoint: hs.Config.Endpoint, Objects: hs.Config.Objects}
	err := hs.DB.Read(ctx, func(rx store.Rx) (err error) {
		if c.Fleet, err = ec2.ReadFleet(ctx, rx); err != nil {
			return err
		}
		local, err := ec2.VolumesToMigrate(ctx, rx)
		if err != nil {
			return err
		}
		c.LocalVolumes = len(local)
		if c.Pools, err = ec2.PoolSets.All(ctx, rx); err != nil {
			return err
		}
		c.Zones, err = ec2.Clusters.All(ctx, rx)
		return err
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, redundancyTime)
	defer cancel()
	if t := hs.Term; t != nil {
		r, err := t.Database().Replication(ctx)
		c.Database, c.DatabaseErr = &r, err
	}
	for _, location := range append([]string{hs.Config.Volumes}, hs.Config.VolumePools...) {
		if pool, ok := strings.CutPrefix(location, "rbd:"); ok && c.CephErr == nil {
			r, err := block.CephReplication(ctx, pool)
			if c.Ceph == nil || err != nil || r.Size <= r.MinSize || r.FailureDomain == "osd" { // the weakest counts
				c.Ceph, c.CephErr = &r, err
			}
		}
	}
	return c.Findings(), nil
}
