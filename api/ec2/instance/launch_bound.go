package instance

import (
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/volume"
	"eucad/store"
	"eucad/store/cloud"
)

// bound lowers how many instances the launch starts at most to what the caller
// may have, and one launch may write: 1,000 instances that have a volume, an
// interface and a public address each are 6,000 rows. It is a Fault when fewer are
// left than it has to start.
func (l *launch) bound(ctx context.Context, tx store.Tx, disks []volume.Disk) error {
	if each := l.rows(disks); l.max*each > action.MaxRows {
		if l.min*each > action.MaxRows {
			return cloud.Faultf("ResourceCountExceeded",
				"%d instances with their volumes, interfaces and tags amount to %d resources, but one request can create at "+
					"most %d. Launch at most %d instances at a time, or tag them afterwards.", l.min, l.min*each, action.MaxRows,
				action.MaxRows/each)
		}
		l.max = action.MaxRows / each
	}
	limits := &l.found.account.Limits
	if limits.Unlimited && len(limits.Set) == 0 {
		return nil
	}
	used, err := tx.Used(ctx, action.Account(ctx))
	if err != nil {
		return err
	}
	if l.spot != nil {
		used[cloud.QuotaSpotVCPUs] -= l.spot.counted
	}
	check := func(kind string, each int64) error {
		if each == 0 {
			return nil
		}
		if err := limits.Allow(kind, used[kind], each*int64(l.min)); err != nil {
			return err
		}
		l.max = int(min(int64(l.max), (limits.Of(kind)-used[kind])/each))
		return nil
	}
	if len(l.slots) == 0 { // else placeReserved checks the vCPUs that are not reserved
		if err := check(vcpuQuota(&l.base), int64(l.typ.CPUs)); err != nil {
			return err
		}
		if err := check(deviceQuota(&l.base), int64(l.typ.Devices.Count)); err != nil {
			return err
		}
	}
	fresh := int64(0)
	for i := range l.nics {
		if l.nics[i].existing == "" {
			fresh++
		}
	}
	if err := check(cloud.QuotaInterfaces, fresh); err != nil {
		return err
	}
	for i := range disks {
		kind, size := disks[i].Volume.Type, int64(0)
		for k := range disks {
			if disks[k].Volume.Type != kind {
				continue
			}
			if k < i { // they have been looked at
				size = 0
				break
			}
			size += disks[k].Volume.SizeGiB
		}
		if err := check(cloud.StorageQuota(kind), size); err != nil {
			return err
		}
	}
	return nil
}

// rows returns how many rows each instance of the launch is.
func (l *launch) rows(disks []volume.Disk) int {
	n := 2 + len(l.tags["instance"]) // with a public address
	if l.spot != nil {
		n += 1 + len(l.tags[spotRequestTags])
	}
	n += len(disks) * (1 + len(l.tags["volume"]))
	for i := range l.nics {
		p := &l.nics[i]
		n += 2 + len(p.secondary) + p.more + max(len(p.groups)+len(p.groupNames), 1) + len(l.tags["network-interface"])
	}
	return n
}
