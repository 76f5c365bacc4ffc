package frontend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A zoneList is the front end's copy of the zones in the store. It is replaced, never changed.
type zoneList struct {
	names    []string // all that tenants see
	clusters []string // those with hosts and a volume pool of their own
	aliases  cloud.ZoneAliases
}

func (f *FrontEnd) zones() []string    { return f.zoneList.Load().names }
func (f *FrontEnd) clusters() []string { return f.zoneList.Load().clusters }

func (f *FrontEnd) clusterOf(zone string) string { return f.zoneList.Load().aliases.Cluster(zone) }
func (f *FrontEnd) isAlias(zone string) bool     { return f.clusterOf(zone) != zone }

// readZones replaces the zoneList. An alias appears once its cluster exists, and keeps its position when a head takes
// it over, because templates select zones by index.
func (f *FrontEnd) readZones(ctx context.Context, rx store.Rx) error {
	rows, err1 := ec2.Clusters.All(ctx, rx)
	aliases, err2 := ec2.ZoneAliases(ctx, rx)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	l := &zoneList{clusters: slices.Clone(f.opt.Zones), aliases: aliases}
	for _, k := range rows {
		if !slices.Contains(l.clusters, k.Zone) {
			l.clusters = append(l.clusters, k.Zone)
		}
	}
	l.names = slices.Clone(l.clusters)
	for _, cluster := range l.clusters {
		l.names = append(l.names, aliases.Of(cluster)...)
	}
	slices.Sort(l.names[len(f.opt.Zones):])
	f.zoneList.Store(l)
	return nil
}

// changeZones commits a change of clusters or aliases. The zoneList changes within the transaction, so that the next
// writer already sees it.
func (f *FrontEnd) changeZones(ctx context.Context, change func(store.Tx) error) error {
	var before, after *zoneList
	err := f.db.Write(ctx, func(tx store.Tx) error {
		if err := change(tx); err != nil {
			return err
		}
		before = f.zoneList.Load()
		if err := f.readZones(ctx, tx.Rx); err != nil {
			return err
		}
		after = f.zoneList.Load()
		return f.addSubnets(ctx, tx)
	})
	if err != nil {
		f.zoneList.CompareAndSwap(after, before)
	}
	return err
}

// addSubnets gives every default VPC a subnet in each zone.
func (f *FrontEnd) addSubnets(ctx context.Context, tx store.Tx) error {
	all, err := store.Accounts.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, a := range all {
		if err := ec2.AddMissingSubnets(ctx, tx, a.ID, f.zones()); err != nil {
			return err
		}
	}
	return nil
}

// awsZoneIDsSetting is not empty in a cloud that has cloud.Site.AWSZoneIDs.
const awsZoneIDsSetting = "aws-zone-ids"

// openZones reads the zones at the start. Only a new cloud gets those of --zones, and AWS's zone IDs: in an existing
// one, either would change the plans of its tenants' configurations.
func (f *FrontEnd) openZones(ctx context.Context, tx store.Tx, isNew bool) error {
	if isNew {
		if err := f.createZones(ctx, tx); err != nil {
			return err
		}
	}
	ids, err := tx.Setting(ctx, awsZoneIDsSetting)
	if err := errors.Join(err, f.readZones(ctx, tx.Rx)); err != nil {
		return err
	}
	f.cfg.AWSZoneIDs = ids != ""
	if have := len(f.zones()); have > 0 && have < f.cfg.Zones && !isNew && !f.cfg.Defaulted.Zones {
		slog.Warn("--zones applies only to a new cloud; add a zone with: eucad zone add ZONE", "zones", have)
	}
	return nil
}

func (f *FrontEnd) createZones(ctx context.Context, tx store.Tx) error {
	for n := 1; n < f.cfg.Zones; n++ {
		if zone := fmt.Sprintf("%s%c", f.cfg.Region, 'a'+n); !slices.Contains(f.opt.Zones, zone) {
			if err := ec2.AddZoneAlias(ctx, tx, zone, f.cfg.Region+"a"); err != nil {
				return err
			}
		}
	}
	return tx.PutSetting(ctx, awsZoneIDsSetting, "true")
}

// checkTakeover refuses the token of a head that AddCluster would refuse, before the operator installs that host.
func (f *FrontEnd) checkTakeover(ctx context.Context, zone string) error {
	if !f.isAlias(zone) {
		return nil
	}
	err := f.db.Read(ctx, func(rx store.Rx) error { return ec2.CheckZoneUnused(ctx, rx, zone) })
	if cloud.FaultCode(err) != "" {
		return cloud.Faultf("DependencyViolation", "%s", f.takeoverRefusal(zone, err))
	}
	return err
}

// takeoverRefusal explains a Fault of ec2.CheckZoneUnused to the operator of a new head.
func (f *FrontEnd) takeoverRefusal(zone string, inUse error) string {
	why, _ := errors.AsType[*cloud.Fault](inUse)
	return fmt.Sprintf("A head cannot take over %s from %s. %s Or join the head to a new zone.", zone, f.clusterOf(zone),
		why.Msg)
}
