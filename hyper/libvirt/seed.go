package libvirt

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/kdomanski/iso9660"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/file"
)

const (
	seedFile   = "seed.iso" // in the machine's directory
	seedLabel  = "cidata"   // by which cloud-init finds it
	seedTarget = "vdzz"     // after every volume
)

// writeSeed writes the seed disk into a machine's directory. Its layout depends only on its files, so a guest that
// migrates finds them where they were.
func writeSeed(dir string, s *hyper.Seed) error {
	w, err := iso9660.NewWriter()
	if err != nil {
		return fmt.Errorf("create the seed disk: %w", err)
	}
	var image bytes.Buffer
	err = errors.Join(w.AddFile(bytes.NewReader(s.MetaData), "meta-data"),
		w.AddFile(bytes.NewReader(s.UserData), "user-data"), w.WriteTo(&image, seedLabel), w.Cleanup())
	if err != nil {
		return fmt.Errorf("create the seed disk: %w", err)
	}
	// Readers probe beyond the end of a file system as small as this one.
	const padding = 256 << 10
	return file.Write(filepath.Join(dir, seedFile), append(image.Bytes(), make([]byte, padding)...))
}

// addSeed adds the seed disk on a port of its own behind all others, so that the volumes keep their names. It is no
// CD-ROM, because some cloud kernels have drivers only for virtio.
func addSeed(d *libvirtxml.DomainDeviceList, dir string) {
	port := *d.Controllers[len(d.Controllers)-1].Index + 1
	d.Controllers = append(d.Controllers, libvirtxml.DomainController{Type: "pci", Index: &port, Model: "pcie-root-port"})
	x := qemuDisk(hyper.Machine{}, hyper.Disk{Path: filepath.Join(dir, seedFile), Format: "raw", Target: seedTarget})
	x.ReadOnly, x.Driver.Discard = &libvirtxml.DomainDiskReadOnly{}, ""
	x.Address = &libvirtxml.DomainAddress{PCI: &libvirtxml.DomainAddressPCI{
		Domain: new(uint(0)), Bus: &port, Slot: new(uint(0)), Function: new(uint(0))}}
	d.Disks = append(d.Disks, x)
}

// isSeed reports whether x is the seed disk. It has no serial number, so it is never taken for a volume.
func isSeed(x libvirtxml.DomainDisk) bool { return x.Serial == "" && x.ReadOnly != nil }

// xenSeedOptions give the seed disk to the QEMU of a Xen guest.
func xenSeedOptions(dir string) []string {
	return []string{
		"-blockdev", "driver=file,node-name=seed,read-only=on,filename=" + quoted(filepath.Join(dir, seedFile)),
		"-device", "xen-disk,id=seed,drive=seed,vdev=x" + seedTarget,
	}
}
