package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// MeterSpotPrice records the hourly price that running Spot instances of a type and zone pay from now on.
func MeterSpotPrice(tx store.Tx, zone, instanceType string, price float64) {
	tx.Meter(usage.Event{Op: usage.Priced, Kind: usage.Kind{Type: instanceType, Zone: zone}, Price: price})
}

// meterSpotPrices notes the current Spot prices.
func meterSpotPrices(ctx context.Context, tx store.Tx) error {
	rows, err := tx.Query(ctx, `SELECT zone, type, price FROM spot_price
		WHERE (type, zone, at) IN (SELECT type, zone, MAX(at) FROM spot_price GROUP BY type, zone) ORDER BY type, zone`)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var zone, instanceType string
		var price int64
		if err := rows.Scan(&zone, &instanceType, &price); err != nil {
			return err
		}
		MeterSpotPrice(tx, zone, instanceType, float64(price)/1e6)
	}
	return rows.Err()
}

func instanceHolds(i *cloud.Instance) usage.Event {
	if i.Service != nil { // its tenant pays for the service instead
		return usage.Event{}
	}
	e := usage.Event{Health: instanceHealth(i)}
	if i.State == cloud.Terminated {
		return e
	}
	e.N, e.Kind = 1, usage.Kind{What: usage.Instance, Type: i.Type, Zone: i.Zone, State: string(i.State), CPUs: i.CPUs,
		MemoryMiB: i.MemoryMiB, Devices: i.Devices.Count, Unsure: i.Impaired && i.State != cloud.Stopped}
	switch e.In = i.InReservation(); {
	case i.IsSpot():
		e.Market, e.In = usage.Spot, ""
	case i.Tenancy.Host:
		if e.Market, e.In = usage.DedicatedHost, ""; i.Holds() {
			e.In = i.Tenancy.HostID
		}
	case e.In != "" && i.Reserved.Block:
		e.Market = usage.CapacityBlock
	case e.In != "":
		e.Market = usage.CapacityReservation
	}
	return e
}

func volumeHolds(v *cloud.Volume) usage.Event {
	if v.Type == cloud.InstanceStore || v.State == cloud.VolumeDeleting || v.State == cloud.VolumeError ||
		v.Recycled.InSafetyNet() || v.Service != "" {
		return usage.Event{}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Volume, Type: v.Type, Zone: v.Zone}, N: v.SizeGiB}
}

func snapshotHolds(s *cloud.Snapshot) usage.Event {
	// Nobody pays for a published image.
	if s.State != cloud.SnapshotCompleted || s.AccountID == "" || s.Recycled.InSafetyNet() || s.Service != "" {
		return usage.Event{}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Snapshot}, N: s.SizeGiB}
}

func addressHolds(a *cloud.Address) usage.Event {
	if a.InterfaceID == "" {
		return usage.Event{Kind: usage.Kind{What: usage.Address, State: usage.Idle}, N: 1}
	}
	return usage.Event{Kind: usage.Kind{What: usage.Address, State: usage.InUse}, N: 1}
}
