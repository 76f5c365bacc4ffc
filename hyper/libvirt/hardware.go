package libvirt

import (
	"fmt"
	"slices"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
)

// hasSpecialHardware reports whether m needs more than the default virtual machine.
func hasSpecialHardware(m hyper.Machine) bool {
	return m.Hardware != hyper.Hardware{} ||
		slices.ContainsFunc(m.Disks, func(d hyper.Disk) bool { return d.Drive != hyper.Virtio })
}

// adaptHardware changes the default virtual machine d for m's operating system and drives.
func adaptHardware(d *libvirtxml.Domain, m hyper.Machine) {
	if !hasSpecialHardware(m) {
		return
	}
	addTablet(d.Devices)
	if m.Kernel == "" {
		setBootOrder(d)
	}
	if m.Hardware.Emulated {
		moveSeedToCD(d.Devices.Disks)
	}
	if m.Hardware.Windows {
		enlighten(d)
	}
}

// setDriveKind makes a virtio disk another kind of drive.
func setDriveKind(x *libvirtxml.DomainDisk, drive hyper.Drive) {
	if drive != hyper.Virtio {
		x.Target.Bus = "sata"
	}
	if drive == hyper.CDROM {
		x.Device, x.ReadOnly = "cdrom", &libvirtxml.DomainDiskReadOnly{}
	}
}

// interfacesOf returns the function that describes m's network interfaces.
func interfacesOf(m hyper.Machine) func(...hyper.NIC) []libvirtxml.DomainInterface {
	if !m.Hardware.Emulated {
		return qemuInterfaces
	}
	return func(nics ...hyper.NIC) []libvirtxml.DomainInterface {
		all := qemuInterfaces(nics...)
		for n := range all {
			all[n].Model.Type, all[n].MTU = "e1000e", nil // only virtio can announce an MTU
		}
		return all
	}
}

// addTablet adds an absolute pointer. With only a PS/2 mouse, the guest's cursor drifts away from the browser's.
func addTablet(d *libvirtxml.DomainDeviceList) {
	var lastPort uint
	for n, c := range d.Controllers {
		switch c.Type {
		case "usb":
			d.Controllers[n].Model = "qemu-xhci"
		case "pci":
			lastPort = max(lastPort, *c.Index)
		}
	}
	d.Controllers = append(d.Controllers, // the USB controller takes a port
		libvirtxml.DomainController{Type: "pci", Index: new(lastPort + 1), Model: "pcie-root-port"})
	d.Inputs = append(d.Inputs, libvirtxml.DomainInput{Type: "tablet", Bus: "usb"})
}

// setBootOrder boots the root disk, and failing that the CDs. An installer therefore starts while the disk is blank,
// and its first reboot starts the installed system.
func setBootOrder(d *libvirtxml.Domain) {
	d.OS.BootDevices = nil
	var order uint
	for n, disk := range d.Devices.Disks {
		if n == 0 || disk.Device == "cdrom" {
			order++
			d.Devices.Disks[n].Boot = &libvirtxml.DomainDeviceBoot{Order: order}
		}
	}
}

// moveSeedToCD puts the seed disk, if any, on the first free SATA port.
func moveSeedToCD(disks []libvirtxml.DomainDisk) {
	at := slices.IndexFunc(disks, isSeed)
	for port := 0; at >= 0; port++ {
		name := "sd" + hyper.DiskLetters(port)
		if !slices.ContainsFunc(disks, func(x libvirtxml.DomainDisk) bool { return x.Target.Dev == name }) {
			disks[at].Target.Dev, disks[at].Address = name, nil
			setDriveKind(&disks[at], hyper.CDROM)
			return
		}
	}
}

// enlighten sets the timers and Hyper-V features for Windows. None of them depends on the host's CPU or prevents live
// migration (QEMU: docs/system/i386/hyperv.rst). The hardware clock stays in UTC, as on EC2.
func enlighten(d *libvirtxml.Domain) {
	d.Clock.Timer = []libvirtxml.DomainTimer{{Name: "rtc", TickPolicy: "catchup"}, {Name: "hpet", Present: "no"}}
	if d.Type != "kvm" { // KVM implements the rest
		return
	}
	d.Clock.Timer = append(d.Clock.Timer, libvirtxml.DomainTimer{Name: "pit", TickPolicy: "delay"},
		libvirtxml.DomainTimer{Name: "hypervclock", Present: "yes"})
	on := libvirtxml.DomainFeatureState{State: "on"}
	d.Features.HyperV = &libvirtxml.DomainFeatureHyperV{Relaxed: &on, VAPIC: &on, VPIndex: &on, Runtime: &on, Synic: &on,
		Spinlocks: &libvirtxml.DomainFeatureHyperVSpinlocks{DomainFeatureState: on, Retries: 8191},
		STimer:    &libvirtxml.DomainFeatureHyperVSTimer{DomainFeatureState: on}}
}

// checkXenHardware refuses what only QEMU's driver provides.
func checkXenHardware(m hyper.Machine) error {
	if !hasSpecialHardware(m) {
		return nil
	}
	return fmt.Errorf("%w: %w", hyper.ErrInvalid,
		hyper.Refusal("Xen does not support CD-ROMs, emulated hardware or the Windows platform"))
}
