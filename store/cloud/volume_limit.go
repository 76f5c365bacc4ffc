package cloud

import (
	"cmp"
	"strings"
)

// The limits on an instance's disks count its root and instance store.
const (
	MaxVolumes   = 40 // of any type
	nitroVolumes = 27
	minVolumes   = 24 // also of a guest that was started before the limit depended on the type
)

// MaxVolumes returns how many disks an instance may have. The EBS CSI driver assumes EC2's limits: 40 for types based
// on Xen, 27 for those on Nitro, and from the seventh generation 32 or more besides instance store. Types get no more
// than that requires, because each possible disk takes a PCIe port, which slows the boot.
func (t Type) MaxVolumes() int {
	family, size, _ := strings.Cut(t.Name, ".")
	if size == "nano" { // too small for Kubernetes
		return minVolumes
	}
	switch family {
	case "t1", "t2", "m1", "m2", "m3", "m4", "c1", "c4", "r4", "i3", "h1", "p3", "x1", "x1e":
		return MaxVolumes
	}
	if at := strings.IndexAny(family, "0123456789"); at >= 0 && family[at] >= '7' {
		return MaxVolumes
	}
	return nitroVolumes
}

// SetVolumeSlots gives the instance's next guest room for as many disks as its type allows.
func (i *Instance) SetVolumeSlots() { i.VolumeSlots = Type{Name: i.Type}.MaxVolumes() }

// GuestVolumes returns for how many disks the guest has ports. That cannot change while it runs or migrates.
func (i *Instance) GuestVolumes() int { return cmp.Or(i.VolumeSlots, minVolumes) }

// MaxVolumes returns how many disks the instance may have now.
func (i *Instance) MaxVolumes() int {
	if i.State == Stopped {
		return Type{Name: i.Type}.MaxVolumes()
	}
	return i.GuestVolumes()
}
