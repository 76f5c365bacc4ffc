package libvirt

import (
	"cmp"
	"encoding/xml"
	"slices"
	"strings"
	"testing"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
)

// elDevices has the devices and models that Enterprise Linux builds into QEMU, by libvirt's names. They follow
// configs/devices/x86_64-softmmu/x86_64-rh-devices.mak in its source, which lacks NVMe, vmxnet3, PVSCSI and QXL.
var elDevices = map[string]string{
	"disk":       "virtio sata scsi usb",
	"controller": "none pcie-root pcie-root-port pcie-to-pci-bridge pcie-expander-bus qemu-xhci virtio-scsi",
	"interface":  "virtio e1000e e1000 igb rtl8139",
	"video":      "vga bochs virtio cirrus",
	"input":      "usb ps2 virtio",
	"tpm":        "tpm-crb tpm-tis",
	"iommu":      "intel virtio",
	"graphics":   "vnc",
	"hostdev":    "pci",
	"serial":     "pty",
	"channel":    "unix",
	"rng":        "virtio",
	"memballoon": "virtio",
}

func missingOnEL(t *testing.T, x *libvirtxml.Domain) (missing []string) {
	t.Helper()
	var domain struct {
		Devices struct {
			All []struct {
				XMLName xml.Name
				Type    string `xml:"type,attr"`
				Bus     string `xml:"bus,attr"`
				Name    string `xml:"model,attr"`
				Model   struct {
					Type string `xml:"type,attr"`
				} `xml:"model"`
				Target struct {
					Bus string `xml:"bus,attr"`
				} `xml:"target"`
			} `xml:",any"`
		} `xml:"devices"`
	}
	text, err := x.Marshal()
	if err == nil {
		err = xml.Unmarshal([]byte(text), &domain)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range domain.Devices.All {
		model := cmp.Or(d.Name, d.Model.Type, d.Target.Bus, d.Bus, d.Type)
		if !slices.Contains(strings.Fields(elDevices[d.XMLName.Local]), model) {
			missing = append(missing, d.XMLName.Local+" "+model)
		}
	}
	return missing
}

func TestDevicesExistOnEnterpriseLinux(t *testing.T) {
	t.Parallel()
	for _, hardware := range []hyper.Hardware{{}, {Emulated: true}, {Windows: true}, {Emulated: true, Windows: true}} {
		m := hyper.Machine{CPUs: 384, MemoryMiB: 1024, UEFI: true, Hardware: hardware, Seed: &hyper.Seed{},
			NICs: []hyper.NIC{{Queues: 2}}, Disks: []hyper.Disk{{Epoch: 1}, {Drive: hyper.SATA}, {Drive: hyper.CDROM}}}
		x := qemuDomain("kvm", m, "/machine")
		x.Devices.TPMs = qemuTPMs(m)
		if err := addHostdevs(x, []string{"0000:3b:00.0"}); err != nil {
			t.Fatal(err)
		}
		if missing := missingOnEL(t, x); len(missing) > 0 {
			t.Errorf("%+v: Enterprise Linux lacks %q", hardware, missing)
		}
		x.Devices.Disks[0].Target.Bus, x.Devices.Interfaces[0].Model.Type = "nvme", "vmxnet3"
		x.Devices.Controllers[0].Model = "vmpvscsi"
		if missing := missingOnEL(t, x); len(missing) != 3 {
			t.Errorf("of NVMe, vmxnet3 and PVSCSI, the check finds only %q", missing)
		}
	}
}
