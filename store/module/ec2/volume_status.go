package ec2

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// Outages says since when volume servers have not answered, by zone and then by host. They are kept apart from the
// volumes' rows, so that the loss of a server costs one write.
type Outages map[string]map[string]time.Time

// AllServers stands for the host in Outages if a zone has no server left.
const AllServers = "*"

const outagesSetting = "volume-server-outages"

// ReadOutages returns the volume servers that are unreachable.
func ReadOutages(ctx context.Context, rx store.Rx) (Outages, error) {
	all := Outages{}
	text, err := rx.Setting(ctx, outagesSetting)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &all)
	}
	return all, err
}

// PutOutages replaces the unreachable servers of a zone.
func PutOutages(ctx context.Context, tx store.Tx, zone string, hosts map[string]time.Time) error {
	all, err := ReadOutages(ctx, tx.Rx)
	if err != nil {
		return err
	}
	if all[zone] = hosts; len(hosts) == 0 {
		delete(all, zone)
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, outagesSetting, string(text))
}

// A VolumeStatus is a volume and the reachability of its data.
type VolumeStatus struct {
	cloud.Volume
	Unreachable time.Time // since when its server, or the node of a node-local volume, has not answered
}

// ImpairedSince returns since when the volume has been unable to complete I/O, or the zero time.
func (v *VolumeStatus) ImpairedSince() (since time.Time) {
	for _, t := range []time.Time{v.Missing, v.Stalled, v.Refused, v.Unreachable} {
		if !t.IsZero() && (since.IsZero() || t.Before(since)) {
			since = t
		}
	}
	return since
}

// VolumeStatuses returns the status of each of volumes.
func VolumeStatuses(ctx context.Context, rx store.Rx, volumes []cloud.Volume) ([]VolumeStatus, error) {
	if len(volumes) == 0 {
		return nil, nil
	}
	outages, err := ReadOutages(ctx, rx)
	if err != nil {
		return nil, err
	}
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	all := make([]VolumeStatus, len(volumes))
	for n, v := range volumes {
		since, ok := outages[aliases.Cluster(v.Zone)][v.Server]
		if !ok {
			since = outages[aliases.Cluster(v.Zone)][AllServers]
		}
		if v.Pool != cloud.PoolNetwork {
			node, _, err := Nodes.Find(ctx, rx, v.Node)
			if err != nil {
				return nil, err
			}
			if since = (time.Time{}); node.Lost {
				since = node.Seen
			}
		}
		all[n] = VolumeStatus{v, since}
	}
	return all, nil
}

// AnyVolumeImpaired reports whether any volume server of the cloud is unreachable, or has an impaired volume. Its cost
// does not depend on the number of volumes.
func AnyVolumeImpaired(ctx context.Context, rx store.Rx) (bool, error) {
	outages, err := ReadOutages(ctx, rx)
	if err != nil || len(outages) > 0 {
		return true, err
	}
	ids, err := rx.Column(ctx, `SELECT id FROM volume WHERE impaired = 1 LIMIT 1`)
	return len(ids) > 0, err
}

// ImpairedVolumes returns which of these volumes are impaired on their volume server, and since when.
func ImpairedVolumes(ctx context.Context, rx store.Rx, ids []string) (map[string]time.Time, error) {
	if some, err := AnyVolumeImpaired(ctx, rx); err != nil || !some {
		return nil, err
	}
	volumes, err := Volumes.Query(ctx, rx, volumesAmong, store.List(ids))
	if err != nil {
		return nil, err
	}
	statuses, err := VolumeStatuses(ctx, rx, volumes)
	impaired := map[string]time.Time{}
	for _, v := range statuses {
		if since := v.ImpairedSince(); !since.IsZero() && v.Pool == cloud.PoolNetwork {
			impaired[v.ID] = since
		}
	}
	return impaired, err
}

var volumesAmong = Volumes.Where("id " + store.InList)

// VolumesServedAmong returns those of some volumes that VolumesServedIn would.
func VolumesServedAmong(ctx context.Context, rx store.Rx, zone string, ids []string) ([]cloud.Volume, error) {
	aliases, err := ZoneAliases(ctx, rx)
	if err != nil {
		return nil, err
	}
	all, err := Volumes.Query(ctx, rx, volumesAmong, store.List(ids))
	return slices.DeleteFunc(all, func(v cloud.Volume) bool {
		return v.Pool != cloud.PoolNetwork || aliases.Cluster(v.Zone) != aliases.Cluster(zone)
	}), err
}
