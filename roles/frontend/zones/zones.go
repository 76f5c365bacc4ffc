// Package zones keeps the names that a cloud is known by: its region, its availability zones with their aliases, and
// its domain.
package zones

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"eucad/roles/config"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Zones are the zones of a cloud. Call Open before reading them.
type Zones struct {
	db       *store.DB
	cfg      config.Config
	own      []string // that this host has from the first start on, in order
	zoneList atomic.Pointer[zoneList]
}

// New returns the zones of the cloud in db.
func New(db *store.DB, cfg config.Config, own []string) *Zones {
	return &Zones{db: db, cfg: cfg, own: own}
}

// A zoneList is the front end's copy of the zones in the store. It is replaced, never changed.
type zoneList struct {
	names    []string // all that tenants see
	clusters []string // those with hosts and a volume pool of their own
	aliases  cloud.ZoneAliases
}

// Names returns all zones that tenants see.
func (z *Zones) Names() []string { return z.zoneList.Load().names }

// Clusters returns the zones with hosts and a volume pool of their own.
func (z *Zones) Clusters() []string { return z.zoneList.Load().clusters }

// ClusterOf returns the zone whose hosts serve a zone.
func (z *Zones) ClusterOf(zone string) string { return z.zoneList.Load().aliases.Cluster(zone) }

// IsAlias reports whether the hosts of another zone serve a zone.
func (z *Zones) IsAlias(zone string) bool { return z.ClusterOf(zone) != zone }

// readZones replaces the zoneList. An alias appears once its cluster exists, and keeps its position when a head takes
// it over, because templates select zones by index.
func (z *Zones) readZones(ctx context.Context, rx store.Rx) error {
	rows, err1 := ec2.Clusters.All(ctx, rx)
	aliases, err2 := ec2.ZoneAliases(ctx, rx)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	l := &zoneList{clusters: slices.Clone(z.own), aliases: aliases}
	for _, k := range rows {
		if !slices.Contains(l.clusters, k.Zone) {
			l.clusters = append(l.clusters, k.Zone)
		}
	}
	l.names = slices.Clone(l.clusters)
	for _, cluster := range l.clusters {
		l.names = append(l.names, aliases.Of(cluster)...)
	}
	slices.Sort(l.names[len(z.own):])
	z.zoneList.Store(l)
	return nil
}

// Change commits a change of clusters or aliases. The zoneList changes within the transaction, so that the next
// writer already sees it.
func (z *Zones) Change(ctx context.Context, change func(store.Tx) error) error {
	var before, after *zoneList
	err := z.db.Write(ctx, func(tx store.Tx) error {
		if err := change(tx); err != nil {
			return err
		}
		before = z.zoneList.Load()
		if err := z.readZones(ctx, tx.Rx); err != nil {
			return err
		}
		after = z.zoneList.Load()
		return z.AddSubnets(ctx, tx)
	})
	if err != nil {
		z.zoneList.CompareAndSwap(after, before)
	}
	return err
}

// AddSubnets gives every default VPC a subnet in each zone.
func (z *Zones) AddSubnets(ctx context.Context, tx store.Tx) error {
	all, err := store.Accounts.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, a := range all {
		if err := ec2.AddMissingSubnets(ctx, tx, a.ID, z.Names()); err != nil {
			return err
		}
	}
	return nil
}

// awsZoneIDsSetting is not empty in a cloud that has cloud.Site.AWSZoneIDs.
const awsZoneIDsSetting = "aws-zone-ids"

// Open reads the zones at the start. Only a new cloud gets those of --zones, and AWS's zone IDs: in an existing
// one, either would change the plans of its tenants' configurations.
func (z *Zones) Open(ctx context.Context, tx store.Tx, isNew bool) (awsIDs bool, _ error) {
	if isNew {
		if err := z.createZones(ctx, tx); err != nil {
			return false, err
		}
	}
	ids, err := tx.Setting(ctx, awsZoneIDsSetting)
	if err := errors.Join(err, z.readZones(ctx, tx.Rx)); err != nil {
		return false, err
	}
	if have := len(z.Names()); have > 0 && have < z.cfg.Zones && !isNew && !z.cfg.Defaulted.Zones {
		slog.Warn("--zones applies only to a new cloud; add a zone with: eucad zone add ZONE", "zones", have)
	}
	return ids != "", nil
}

func (z *Zones) createZones(ctx context.Context, tx store.Tx) error {
	for n := 1; n < z.cfg.Zones; n++ {
		if zone := fmt.Sprintf("%s%c", z.cfg.Region, 'a'+n); !slices.Contains(z.own, zone) {
			if err := ec2.AddZoneAlias(ctx, tx, zone, z.cfg.Region+"a"); err != nil {
				return err
			}
		}
	}
	return tx.PutSetting(ctx, awsZoneIDsSetting, "true")
}

// CheckTakeover refuses the token of a head that AddCluster would refuse, before the operator installs that host.
func (z *Zones) CheckTakeover(ctx context.Context, zone string) error {
	if !z.IsAlias(zone) {
		return nil
	}
	err := z.db.Read(ctx, func(rx store.Rx) error { return ec2.CheckZoneUnused(ctx, rx, zone) })
	if cloud.FaultCode(err) != "" {
		return cloud.Faultf("DependencyViolation", "%s", z.TakeoverRefusal(zone, err))
	}
	return err
}

// TakeoverRefusal explains a Fault of ec2.CheckZoneUnused to the operator of a new head.
func (z *Zones) TakeoverRefusal(zone string, inUse error) string {
	why, _ := errors.AsType[*cloud.Fault](inUse)
	return fmt.Sprintf("A head cannot take over %s from %s. %s Or join the head to a new zone.", zone, z.ClusterOf(zone),
		why.Msg)
}
