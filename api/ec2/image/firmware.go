package image

import (
	"errors"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
)

// TPMSupport returns EC2's tpmSupport of an image or an instance.
func TPMSupport(tpm bool) string {
	if tpm {
		return "v2.0"
	}
	return ""
}

// readFirmware sets the TPM and the UEFI variables of an image whose boot mode is known.
func readFirmware(m *cloud.Image, in *wire.RegisterImageInput) (err error) {
	version := query.Val(in.TpmSupport)
	if m.TPM = version != ""; version != TPMSupport(m.TPM) {
		return action.Invalid("TpmSupport", version, "It must be v2.0.")
	}
	if text := query.Val(in.UefiData); text != "" {
		m.UEFIData, err = uefi.Decode(text)
	}
	switch {
	case errors.Is(err, uefi.ErrNoDictionary):
		return cloud.Faultf("UnsupportedOperation", "UefiData cannot be read: %v.", err)
	case err != nil:
		return cloud.Faultf("InvalidParameterValue", "UefiData is invalid: %v.", err)
	}
	return m.CheckFirmware(m.KernelID)
}
