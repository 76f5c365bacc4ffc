package cloud

// HasTPMState reports whether the store keeps the state of a TPM for the instance.
func (i *Instance) HasTPMState() bool { return i.TPM && i.State != Terminated }

// SecureBoot reports whether the image's instances need firmware that enforces the keys among its UEFI variables.
func (m *Image) SecureBoot() bool { return len(m.UEFIData) > 0 }

// CheckFirmware returns a Fault if the image's TPM or UEFI variables cannot work. kernel is the ID of the kernel image
// that it is to boot with, or "".
func (m *Image) CheckFirmware(kernel string) error {
	switch {
	case (m.TPM || m.SecureBoot()) && (!m.UEFI || m.Type != "machine"):
		return Faultf("InvalidParameterCombination", "A TPM and UEFI data require a machine image with the boot mode uefi.")
	case m.SecureBoot() && kernel != "":
		return Faultf("InvalidParameterCombination",
			"UEFI data cannot be combined with a kernel image, which would bypass Secure Boot.")
	}
	return nil
}
