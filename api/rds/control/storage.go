package control

import (
	"cmp"

	"eucad/api/serviceguest"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// A volume grows by a quarter, and at least by minGrowthGiB.
const minGrowthGiB = 5

// volumeKind gives all but the provisioned types at least the speed of gp3.
func volumeKind(m *rds.Member, sizeGiB int64) cloud.VolumeKind {
	if (m.StorageType == "io1" || m.StorageType == "io2") && m.IOPS > 0 {
		return cloud.VolumeKind{SizeGiB: sizeGiB, Type: m.StorageType, IOPS: m.IOPS}
	}
	return cloud.VolumeKind{SizeGiB: sizeGiB, Type: "gp3", IOPS: max(m.IOPS, 3000), Throughput: max(m.Throughput, 125)}
}

// resize keeps a volume as large as its member and its primary need, and grows it before it fills.
func (p *pass) resize(s *rds.Server, m *serviceguest.Machine, member *rds.Member) {
	have, status := m.Volume.SizeGiB, p.status(s)
	size := max(have, member.StorageGiB, p.primary().SizeGiB)
	// A file system is a little smaller than its volume. A much smaller one has yet to follow the last growth.
	grows := size == have && status != nil && status.NeedsSpace && status.SizeGiB*10 >= have*9
	if grows {
		size = max(have, min(have+max(have/4, minGrowthGiB), cmp.Or(member.MaxStorageGiB, 64<<10)))
	}
	to, why := volumeKind(member, size), "it has reached MaxAllocatedStorage"
	if to != m.Volume.Kind() && (m.Resizing() || m.Volume.ID == "") {
		p.again(busyEvery)
		return
	}
	if to != m.Volume.Kind() {
		fault := p.try(func() error {
			if grows {
				if err := p.tx.Allow(p.ctx, p.account, rds.QuotaStorage, size-have); err != nil {
					return err
				}
			}
			return m.Resize(p.ctx, p.tx, to)
		})
		if p.inspect(s); fault == nil {
			p.noteGrowth(s, member, grows, size)
			return
		}
		grows, why = true, fault.Msg
	}
	if grows {
		var full rds.Status
		if status != nil && status.Full {
			full = rds.StorageFull
		}
		p.complain(member.ID, full, "The volume of %d GiB needs more space, and cannot grow: %s", have, why)
	}
}

func (p *pass) noteGrowth(s *rds.Server, member *rds.Member, automatic bool, size int64) {
	p.again(busyEvery)
	if !automatic {
		return
	}
	if member.MaxStorageGiB > 0 {
		member.StorageGiB = max(member.StorageGiB, size)
	}
	p.event(p.arnOf(s), "notification", 218, "The volume was running out of space, and has grown to %d GiB.", size)
}
