package plan

import (
	"eucad/hyper"
	"eucad/hyper/control"
	"eucad/store/cloud"
)

// ownTarget follows the targets of a service guest's packs.
const ownTarget = "vdz"

// makeServiceGuest adapts a machine. It gets no Metadata, so that service refuses it.
func makeServiceGuest(m *Machine, i *cloud.Instance) {
	m.Cmdline, m.Service = control.Cmdline, &hyper.Service{Durable: i.Service.Durable}
	if m.Power == hyper.Off { // it has no power button
		m.Power = hyper.Cut
	}
	if i.Service.Durable && !m.Ended {
		m.Meta = record(*i)
	}
	for _, d := range i.Service.Disks {
		m.Service.Disks = append(m.Service.Disks, hyper.SharedDisk{Serial: d.Serial, Path: d.Hash})
	}
	for n := range m.Disks {
		m.Disks[n].Target = ownTarget
	}
}
