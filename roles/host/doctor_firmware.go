package host

import "eucad/hyper/libvirt"

// lookAtFirmware reports optional features. A node without them is healthy, and gets no instance that needs them.
func lookAtFirmware(say func(bool, string, string)) {
	if libvirt.OnXen() {
		return
	}
	report := func(feature string, err error) {
		if err != nil {
			say(true, "instances with "+feature+" cannot run here: "+err.Error()+", and restart eucad", "")
			return
		}
		say(true, "instances with "+feature+" can run here", "")
	}
	report("a TPM", libvirt.CheckTPM())
	report("Secure Boot", libvirt.CheckSecureBoot())
}
