package plan

import (
	"strings"

	"eucad/hyper"
	"eucad/store/cloud"
)

// driveOf returns how one of an instance's volumes appears to its guest.
func driveOf(i *cloud.Instance, m cloud.Mapping) hyper.Drive {
	switch {
	case cloud.IsCDROM(m.Device):
		return hyper.CDROM
	case i.OnSATA(m):
		return hyper.SATA
	}
	return hyper.Virtio
}

// setHardware replaces the virtio devices of m where its instance needs others.
func setHardware(m *hyper.Machine, i *cloud.Instance) {
	if !i.HasSpecialHardware() {
		return
	}
	m.Hardware = hyper.Hardware{Emulated: i.Emulated(), Windows: i.Hardware.Windows}
	for n := range m.Disks {
		d := &m.Disks[n]
		mapping, _ := find(i.Volumes, func(v cloud.Mapping) bool { return v.VolumeID == d.ID })
		if d.Drive = driveOf(i, mapping); d.Drive != hyper.Virtio {
			d.Target = "sd" + strings.TrimPrefix(d.Target, "vd")
		}
	}
	if i.Emulated() {
		m.Cmdline = strings.Replace(m.Cmdline, "/dev/vda", "/dev/sda", 1)
		for n := range m.NICs {
			m.NICs[n].Queues = 1
		}
	}
}
