package admin

import (
	"net/url"

	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
)

// readFirmware sets the TPM and the UEFI variables of an image that is being imported. Both imply UEFI.
func readFirmware(m *cloud.Image, q url.Values) (err error) {
	switch text, vendorKeys := q.Get("uefi-data"), q.Get("secure-boot") == "true"; {
	case vendorKeys && text != "":
		return invalid("--secure-boot cannot be combined with --uefi-data, which has its own keys.")
	case vendorKeys:
		keys, err := uefi.VendorKeys()
		if err != nil {
			return invalid("--secure-boot takes its keys from the front end's firmware: %v.", err)
		}
		m.UEFIData = uefi.MarshalEC2(keys)
	case text != "":
		if m.UEFIData, err = uefi.Decode(text); err != nil {
			return invalid("--uefi-data cannot be used: %v.", err)
		}
	}
	m.TPM = q.Get("tpm") == "true"
	if (m.TPM || m.SecureBoot()) && q.Get("bios") != "true" {
		m.UEFI = true
	}
	return nil
}
