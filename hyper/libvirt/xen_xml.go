package libvirt

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/distro"
)

// vifScript gives the host's end of an interface its name, and leaves it down and in no bridge:
// Xen's own script would join it to the first one that it finds.
const vifScript = `#!/bin/sh
# Written by eucad. Xen runs it for each interface of its guests.
set -e
[ "$1" = online ] || exit 0
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin
ip link set "$vif" name "$(xenstore-read "$XENBUS_PATH/vifname")"
exec xenstore-write "$XENBUS_PATH/hotplug-status" connected
`

// Where distributions have what boots a guest's own disk: Debian and Ubuntu, then others. GRUB runs in
// the guest. pygrub is not used, which reads what a guest has written as the host's superuser (XSA-443).
var (
	pvGrub  = []string{"/usr/lib/grub-xen/grub-x86_64-xen.bin", "/usr/share/grub2/x86_64-xen/grub.xen"}
	pvhGrub = []string{"/usr/lib/grub-xen/grub-i386-xen_pvh.bin", "/usr/share/grub2/i386-xen_pvh/grub.xen_pvh"}
	xenOVMF = []string{"/usr/lib/xen/boot/ovmf.bin", "/usr/libexec/xen/boot/ovmf.bin",
		"/usr/share/qemu/ovmf-x86_64-xen-4m.bin"}
)

// xenType returns the type of guest that suits m best, of those that a host has.
func xenType(m hyper.Machine, have []string) (string, error) {
	var suit []string
	switch {
	case m.Paravirtual && m.Kernel != "":
		suit = []string{xenPV, xenPVH}
	case m.Paravirtual: // PV's GRUB can't unpack all kernels
		suit = []string{xenPVH, xenPV}
	case m.Kernel != "", m.UEFI && installed(xenOVMF) == "": // as on Debian; GRUB finds the system all the same
		suit = []string{xenPVH}
	default:
		suit = []string{xenHVM}
	}
	for _, t := range suit {
		if slices.Contains(have, t) {
			return t, nil
		}
	}
	return "", fmt.Errorf("%w: %w", hyper.ErrInvalid, hyper.Refusal("its host runs only paravirtual images"))
}

// installed returns the first of these files that the host has, "" for none.
func installed(paths []string) string {
	if i := slices.IndexFunc(paths, exists); i >= 0 {
		return paths[i]
	}
	return ""
}

// domain describes m to a Xen that has these types of guests.
func (x *Xen) domain(m hyper.Machine, types []string) (*libvirtxml.Domain, error) {
	kind, err := xenType(m, types)
	if err != nil {
		return nil, err
	}
	d := &libvirtxml.Domain{
		Type:     "xen",
		Name:     m.ID,
		UUID:     m.UUID, // the guest has it in /sys/hypervisor/uuid, where tools look to learn that they are on EC2
		Metadata: &libvirtxml.DomainMetadata{XML: noteXML(m, x.machineDir(m.ID), true)},
		Memory:   &libvirtxml.DomainMemory{Value: uint(m.MemoryMiB), Unit: "MiB"},
		VCPU:     &libvirtxml.DomainVCPU{Value: uint(m.CPUs)},
		OS:       &libvirtxml.DomainOS{Type: &libvirtxml.DomainOSType{Arch: "x86_64", Type: kind}},
		Clock:    &libvirtxml.DomainClock{Offset: "utc"},
		Devices:  &libvirtxml.DomainDeviceList{Interfaces: x.interfaces(m.NICs...)},

		OnPoweroff: "preserve", OnReboot: "destroy", OnCrash: "preserve", // see Xen

		XenCommandline: &libvirtxml.DomainXenCommandline{},
	}
	options := append(x.emulatorOptions(m.ID), diskOptions(m)...)
	if m.Seed != nil {
		options = append(options, xenSeedOptions(x.machineDir(m.ID))...)
	}
	if kind == xenHVM {
		options = append(options, x.pcOptions(m)...)
		asPC(d, m)
	} else {
		err = withKernel(d, m)
	}
	for _, o := range options {
		d.XenCommandline.Args = append(d.XenCommandline.Args, libvirtxml.DomainXenCommandlineArg{Value: o})
	}
	return d, err
}

// withKernel has Xen load a domain's kernel, or a GRUB that finds one on its disks.
func withKernel(d *libvirtxml.Domain, m hyper.Machine) error {
	pty := &libvirtxml.DomainChardevSource{Pty: &libvirtxml.DomainChardevSourcePty{}}
	d.Devices.Consoles = []libvirtxml.DomainConsole{{Source: pty}}
	// For the sake of a channel libxl starts a QEMU, though it knows of no disks.
	d.Devices.Channels = []libvirtxml.DomainChannel{{Source: pty,
		Target: &libvirtxml.DomainChannelTarget{Xen: &libvirtxml.DomainChannelTargetXen{Name: "org.qemu.guest_agent.0"}}}}
	if m.Kernel != "" {
		d.OS.Kernel, d.OS.Initrd, d.OS.Cmdline = m.Kernel, m.Initrd, m.Cmdline
		return nil
	}
	grub := pvGrub
	if d.OS.Type.Type == xenPVH {
		grub = pvhGrub
	}
	if d.OS.Kernel = installed(grub); d.OS.Kernel == "" {
		return fmt.Errorf("%w: %w", hyper.ErrInvalid,
			hyper.Refusal("its host has no GRUB for Xen ("+distro.Install("xen-grub")+"); "+
				"an image with a kernel (aki-…) works"))
	}
	return nil
}

// asPC gives a domain the hardware and firmware of a PC.
func asPC(d *libvirtxml.Domain, m hyper.Machine) {
	on := &libvirtxml.DomainFeature{}
	d.Features = &libvirtxml.DomainFeatureList{ACPI: on, PAE: on, APIC: &libvirtxml.DomainFeatureAPIC{}}
	d.OS.BootDevices = []libvirtxml.DomainBootDevice{{Dev: "hd"}}
	d.Devices.Videos = []libvirtxml.DomainVideo{{Model: libvirtxml.DomainVideoModel{Type: "vga"}}}
	if m.UEFI {
		d.OS.Loader = &libvirtxml.DomainLoader{Type: "pflash", Readonly: "yes", Path: installed(xenOVMF)}
	}
}

// pcOptions are those of the QEMU of a PC: a serial port, and the root disk once more for the
// firmware. The guest's drivers for Xen unplug that one. It is not on IDE, which a BIOS reads sector by sector.
func (x *Xen) pcOptions(m hyper.Machine) []string {
	console := quoted(filepath.Join(x.machineDir(m.ID), consoleFile))
	options := []string{"-chardev", "file,id=console,append=on,path=" + console, "-serial", "chardev:console"}
	if len(m.Disks) > 0 {
		options = append(options, "-device", "virtio-blk-pci,share-rw=on,drive="+m.Disks[0].ID)
	}
	return options
}

// quoted returns a path as it stands among QEMU's options.
func quoted(path string) string { return strings.ReplaceAll(path, ",", ",,") }

// interfaces describes vifs, and no emulated cards beside them: as on EC2, a guest needs Xen's drivers.
func (x *Xen) interfaces(nics ...hyper.NIC) (out []libvirtxml.DomainInterface) {
	for _, n := range nics {
		out = append(out, libvirtxml.DomainInterface{
			MAC:    &libvirtxml.DomainInterfaceMAC{Address: n.MAC},
			Source: &libvirtxml.DomainInterfaceSource{Ethernet: &libvirtxml.DomainInterfaceSourceEthernet{}},
			Script: &libvirtxml.DomainInterfaceScript{Path: x.script},
			Target: &libvirtxml.DomainInterfaceTarget{Dev: n.Tap},
			Model:  &libvirtxml.DomainInterfaceModel{Type: "netfront"},
		})
	}
	return out
}
