package ec2

import (
	"cmp"
	"context"
	"strconv"

	"eucad/store"
	"eucad/store/cloud"
)

const servedIn = "body ->> 'Pool' = '" + cloud.PoolNetwork + "' AND body ->> 'Zone' " + store.InList

var volumesServed = Volumes.Where(servedIn)

// VolumesServedIn returns the volumes, of every account, that belong on a zone's volume server.
func VolumesServedIn(ctx context.Context, rx store.Rx, zone string) ([]cloud.Volume, error) {
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	return Volumes.Query(ctx, rx, volumesServed, store.List(aliases.Sharing(zone)))
}

func volumeLimitSetting(zone string) string { return "volume-limit-gib/" + zone }

// VolumeLimit returns the size in GiB of the largest volume that a zone's pool can hold, or 0 if
// that is not known.
func VolumeLimit(ctx context.Context, rx store.Rx, zone string) (int64, error) {
	cluster, err := ClusterOf(ctx, rx, zone)
	if err != nil {
		return 0, err
	}
	text, err := rx.Setting(ctx, volumeLimitSetting(cluster))
	if err != nil || text == "" {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// PutVolumeLimit stores what VolumeLimit returns.
func PutVolumeLimit(ctx context.Context, tx store.Tx, zone string, gib int64) error {
	return tx.PutSetting(ctx, volumeLimitSetting(zone), strconv.FormatInt(gib, 10))
}

// smallestVolumeLimit is in GiB: that of ext3 with blocks of 1 KiB. Most launches need no query.
const smallestVolumeLimit = 16

// CheckVolumeSize returns a Fault if a volume is too large for the pool of its zone.
func CheckVolumeSize(ctx context.Context, rx store.Rx, v *cloud.Volume) error {
	if v.Pool != cloud.PoolNetwork || v.SizeGiB <= smallestVolumeLimit {
		return nil
	}
	limit, err := VolumeLimit(ctx, rx, v.Zone)
	if err == nil && v.SizeGiB > limit { // which is that of the zone's smallest pool
		var set PoolSet
		set, err = PoolsOf(ctx, rx, v.Zone)
		if next, ok := set.Find(set.ForType(v.Type)); ok {
			current, _ := set.Find(v.PoolID)
			limit = min(next.MaxGiB, cmp.Or(current.MaxGiB, next.MaxGiB))
		}
	}
	if err == nil && limit > 0 && v.SizeGiB > limit {
		err = cloud.Faultf("InvalidParameterValue", "Volume of %dGiB is too large; maximum is %dGiB in %s.", v.SizeGiB,
			limit, v.Zone)
	}
	return err
}
