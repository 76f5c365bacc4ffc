package uefi

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"eucad/store/base/distro"
)

// descriptors is where packages describe their firmware; see QEMU's docs/interop/firmware.json.
const descriptors = "/usr/share/qemu/firmware/*.json"

// A Firmware is an installed build of OVMF that can enforce Secure Boot.
type Firmware struct {
	Code, Template string // paths of raw flash images
}

// FindFirmware returns this host's preferred Firmware.
func FindFirmware() (Firmware, error) { return findFirmware("secure-boot") }

func findFirmware(feature string) (Firmware, error) {
	type image struct{ Filename, Format string }
	type target struct{ Architecture string }
	paths, _ := filepath.Glob(descriptors) // sorted, and so by priority
	for _, path := range paths {
		var d struct {
			Features []string
			Targets  []target
			Mapping  struct {
				Executable image
				Template   image `json:"nvram-template"`
			}
		}
		if b, err := os.ReadFile(path); err != nil || json.Unmarshal(b, &d) != nil {
			continue
		}
		// Without SMM, a guest's kernel could overwrite the keys.
		if m := d.Mapping; slices.Contains(d.Targets, target{"x86_64"}) && m.Executable.Format == "raw" &&
			m.Template.Format == "raw" && slices.Contains(d.Features, feature) && slices.Contains(d.Features, "requires-smm") {
			return Firmware{m.Executable.Filename, m.Template.Filename}, nil
		}
	}
	return Firmware{}, errors.New("no firmware with Secure Boot is installed: " + distro.Install("firmware"))
}

// VendorKeys returns the Secure Boot keys that this host's OVMF package enrols: Microsoft's and the distribution's.
// It adds Microsoft's current CAs if the package is older.
func VendorKeys() ([]Variable, error) {
	firmware, err := findFirmware("enrolled-keys")
	if err != nil {
		return nil, err
	}
	flash, err := os.ReadFile(firmware.Template)
	if err != nil {
		return nil, err
	}
	vars, err := ParseFlash(flash)
	if err == nil && !HasPlatformKey(vars) {
		err = errors.New("it has no platform key")
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", firmware.Template, err)
	}
	RenewCAs(vars)
	keys := []variableID{{"PK", Global}, {"KEK", Global}, {"db", ImageSecurity}, {"dbx", ImageSecurity}}
	return slices.DeleteFunc(vars, func(v Variable) bool { return !slices.Contains(keys, v.id()) }), nil
}
