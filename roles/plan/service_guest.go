package plan

import (
	"eucad/hyper"
	"eucad/hyper/control"
	"eucad/store/cloud"
)

// scratchTarget follows the targets of a service guest's packs.
const scratchTarget = "vdz"

// makeServiceGuest adapts a machine. It gets no Metadata, so that service refuses it.
func makeServiceGuest(m *Machine, g *cloud.ServiceGuest) {
	m.Cmdline, m.Service = control.Cmdline, &hyper.Service{}
	for _, d := range g.Disks {
		m.Service.Disks = append(m.Service.Disks, hyper.SharedDisk{Serial: d.Serial, Path: d.Hash})
	}
	for n := range m.Disks {
		m.Disks[n].Target = scratchTarget
	}
}
