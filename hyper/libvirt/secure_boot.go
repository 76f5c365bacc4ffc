package libvirt

import (
	"os"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/cloud/uefi"
)

// CheckSecureBoot returns why this host cannot enforce Secure Boot.
func CheckSecureBoot() error {
	_, err := uefi.FindFirmware()
	return err
}

// useSecureFirmware names the firmware instead of letting libvirt choose: it must match initialFlash's template.
func useSecureFirmware(x *libvirtxml.Domain, m hyper.Machine) error {
	if !m.UEFI || !m.SecureBoot {
		return nil
	}
	firmware, err := uefi.FindFirmware()
	if err != nil {
		return err
	}
	x.OS.Firmware, x.OS.FirmwareInfo, x.OS.NVRam.Template = "", nil, firmware.Template
	x.OS.Loader = &libvirtxml.DomainLoader{Path: firmware.Code, Type: "pflash", Readonly: "yes", Secure: "yes"}
	x.Features.SMM = &libvirtxml.DomainFeatureSMM{State: "on"}
	return nil
}

// initialFlash returns the variable store for a machine's first start, from variables in EC2's format.
func initialFlash(data []byte) ([]byte, error) {
	vars, err := uefi.ParseEC2(data)
	if err != nil {
		return nil, err
	}
	firmware, err := uefi.FindFirmware()
	if err != nil {
		return nil, err
	}
	template, err := os.ReadFile(firmware.Template)
	if err != nil {
		return nil, err
	}
	return uefi.FillFlash(template, vars)
}
