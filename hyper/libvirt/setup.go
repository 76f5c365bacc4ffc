package libvirt

import (
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/guestsetup"
)

// oemStrings delivers the machine's Setup, if it has one.
func oemStrings(m hyper.Machine) *libvirtxml.DomainSysInfoOEMStrings {
	if m.Setup == nil {
		return nil
	}
	return &libvirtxml.DomainSysInfoOEMStrings{Entry: guestsetup.OEMStrings(m)}
}
