package cloud

import (
	"slices"
	"strings"
)

// Hardware is what an image's operating system needs of its virtual machine. Instances inherit it, and pass it on to
// the images that are made from them.
type Hardware struct {
	Windows bool `json:",omitempty"`

	// Emulated gives an instance SATA disks and e1000e interfaces unless it has EnaSupport. On EC2, too, owners set that
	// attribute once they have installed the drivers. For other instances it is only a label.
	Emulated bool `json:",omitempty"`
}

// Platform returns EC2's platform field, which is empty for Linux.
func (h Hardware) Platform() string {
	if h.Windows {
		return "windows"
	}
	return ""
}

// PlatformDetails returns EC2's name for the operating system and its licence.
func (h Hardware) PlatformDetails() string {
	if h.Windows {
		return "Windows BYOL"
	}
	return "Linux/UNIX"
}

// UsageOperation returns EC2's billing code for PlatformDetails.
func (h Hardware) UsageOperation() string {
	if h.Windows {
		return "RunInstances:0800"
	}
	return "RunInstances"
}

// A HardwareChoice is what a request says about a new image. Its fields may be empty.
type HardwareChoice struct {
	Platform string `json:",omitempty"` // "linux" or "windows"
	Profile  string `json:",omitempty"` // "virtio" or "emulated"
}

// ParseHardware checks the values of a request, in any case.
func ParseHardware(platform, profile string) (HardwareChoice, error) {
	c := HardwareChoice{strings.ToLower(platform), strings.ToLower(profile)}
	switch {
	case !slices.Contains([]string{"", "linux", "windows"}, c.Platform):
		return c, Faultf("InvalidParameterValue", "The platform must be Linux or Windows, not '%s'.", Clip(platform))
	case !slices.Contains([]string{"", "virtio", "emulated"}, c.Profile):
		return c, Faultf("InvalidParameterValue", "The hardware must be virtio or emulated, not '%s'.", Clip(profile))
	}
	return c, nil
}

// Resolve fills in what the request left open. Windows comes without virtio drivers.
func (c HardwareChoice) Resolve(detectedWindows bool) Hardware {
	windows := c.Platform == "windows" || c.Platform == "" && detectedWindows
	return Hardware{Windows: windows, Emulated: c.Profile == "emulated" || c.Profile == "" && windows}
}

// CDROMDevices are the device names at which a volume appears as a read-only CD.
var CDROMDevices = []string{"/dev/sr0", "/dev/sr1", "/dev/sr2", "/dev/sr3"}

// IsCDROM reports whether device is one of CDROMDevices.
func IsCDROM(device string) bool { return slices.Contains(CDROMDevices, device) }

// Emulated reports whether the instance has SATA disks and e1000e interfaces instead of virtio devices.
func (i *Instance) Emulated() bool { return i.Hardware.Emulated && !i.EnaSupport }

// OnSATA reports whether one of the instance's volumes is a SATA disk or a CD. QEMU cannot hot-plug those.
func (i *Instance) OnSATA(m Mapping) bool { return IsCDROM(m.Device) || i.Emulated() && !m.Virtio }

// HasSpecialHardware reports whether the instance needs more than the default virtual machine.
func (i *Instance) HasSpecialHardware() bool {
	return i.Hardware != Hardware{} || slices.ContainsFunc(i.Volumes, i.OnSATA)
}

// CheckHotPlug returns a Fault if attaching or detaching m requires the instance to be stopped first.
func (i *Instance) CheckHotPlug(m Mapping) error {
	if i.State == Stopped || !i.OnSATA(m) {
		return nil
	}
	return Faultf("IncorrectState", "%s is a SATA device, which can be attached and detached only while the instance "+
		"'%s' is stopped.", m.Device, i.ID)
}
