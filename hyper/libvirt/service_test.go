package libvirt

import (
	"testing"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/control"
)

func TestDurableServiceGuest(t *testing.T) {
	t.Parallel()
	const volume = "vol-00000000000000001"
	m := machine("/here")
	m.Service = &hyper.Service{Durable: true, Disks: []hyper.SharedDisk{{Serial: "base", Path: "/images/base"}}}
	m.Disks = []hyper.Disk{{ID: volume, Path: "/socket", Format: "raw", Epoch: 1, Target: "vdz"}}
	m.NICs = []hyper.NIC{{Tap: "a", MAC: "02:00:00:00:01:01"}, {Tap: "b", MAC: "02:00:00:00:01:02"}}
	text, err := qemuDomain("kvm", m, "/here").Marshal()
	var sent libvirtxml.Domain
	if err != nil || sent.Unmarshal(text) != nil {
		t.Fatal(err, text)
	}
	disks := disksByVolume(sent.Devices.Disks)
	if x := disks[volume]; len(disks) != 1 || x == nil || x.Serial != control.DataSerial || x.Driver.Discard != "unmap" {
		t.Errorf("the disks by volume are %+v", disks)
	}
	if err := arrange(qemuDomain("kvm", m, "/there"), &sent); err != nil {
		t.Errorf("it cannot migrate: %v", err)
	}
	m.Service.Durable, m.Disks[0].Epoch = false, 0
	if scratch := qemuDomain("kvm", m, "/here"); arrange(qemuDomain("kvm", m, "/there"), scratch) == nil {
		t.Error("a guest can migrate without its scratch disk")
	}
}
