package pci

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/vfio.h.
const (
	vfioBase              = ';'<<8 | 100
	vfioSetIOMMU          = vfioBase + 2
	vfioGroupSetContainer = vfioBase + 4
	vfioGroupGetDeviceFD  = vfioBase + 6
	vfioDevicePCIHotReset = vfioBase + 13

	vfioType1v2IOMMU = 3
)

// A vfio holds IOMMU groups open, which proves to the kernel that this process owns their devices.
type vfio struct {
	host      Host
	groups    map[string]*os.File // by the address of each function
	files     []*os.File          // each group once
	container *os.File            // nil until attach
}

func (h Host) openVFIO(functions []string) (*vfio, error) {
	v := &vfio{host: h, groups: map[string]*os.File{}}
	byID := map[string]*os.File{}
	for _, a := range functions {
		id := h.link(a, "iommu_group")
		if byID[id] == nil {
			f, err := os.OpenFile(h.path("dev/vfio", id), os.O_RDWR, 0)
			if err != nil {
				v.close()
				return nil, err
			}
			byID[id], v.files = f, append(v.files, f)
		}
		v.groups[a] = byID[id]
	}
	return v, nil
}

func (v *vfio) close() {
	for _, f := range v.files {
		f.Close()
	}
	if v.container != nil {
		v.container.Close()
	}
}

// attach puts the groups behind an IOMMU with no mappings. Without one, VFIO opens no device.
func (v *vfio) attach() (err error) {
	if v.container != nil {
		return nil
	}
	if v.container, err = os.OpenFile(v.host.path("dev/vfio/vfio"), os.O_RDWR, 0); err != nil {
		return err
	}
	for _, f := range v.files {
		if err := unix.IoctlSetPointerInt(int(f.Fd()), vfioGroupSetContainer, int(v.container.Fd())); err != nil {
			return fmt.Errorf("add %s to a VFIO container: %w", f.Name(), err)
		}
	}
	return os.NewSyscallError("VFIO_SET_IOMMU", unix.IoctlSetInt(int(v.container.Fd()), vfioSetIOMMU, vfioType1v2IOMMU))
}

// hotReset resets the bus of a device. The kernel refuses unless v has every device that this affects.
func (v *vfio) hotReset(address string) error {
	if err := v.attach(); err != nil {
		return err
	}
	device, err := ioctl(v.groups[address].Fd(), vfioGroupGetDeviceFD, []byte(address+"\x00"))
	if err != nil {
		return os.NewSyscallError("VFIO_GROUP_GET_DEVICE_FD", err)
	}
	defer unix.Close(int(device))
	var groups []int32
	for a, f := range v.groups {
		if fd := int32(f.Fd()); bus(a) == bus(address) && !slices.Contains(groups, fd) {
			groups = append(groups, fd)
		}
	}
	count := int32(len(groups))
	header := []int32{4 * (3 + count), 0, count} // struct vfio_pci_hot_reset: argsz, flags, count
	_, err = ioctl(device, vfioDevicePCIHotReset, append(header, groups...))
	return os.NewSyscallError("VFIO_DEVICE_PCI_HOT_RESET", err)
}

func ioctl[T byte | int32](fd, request uintptr, argument []T) (uintptr, error) {
	result, _, errno := syscall.Syscall(syscall.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&argument[0])))
	if errno != 0 {
		return 0, errno
	}
	return result, nil
}
