package host

import (
	"context"
	"errors"
	"fmt"

	"eucad/hyper/libvirt"
	"eucad/store/base/distro"
)

// lookAtFirmware reports optional features. A node without them is healthy, and gets no instance that needs them.
func lookAtFirmware(ctx context.Context, h libvirt.Hypervisor, say func(bool, string, string)) {
	d, ok := h.(*libvirt.Driver)
	if !ok { // Xen
		return
	}
	report := func(feature string, err error) {
		if err != nil {
			say(true, "instances with "+feature+" cannot run here: "+err.Error()+", and restart eucad", "")
			return
		}
		say(true, "instances with "+feature+" can run here", "")
	}
	err := d.CheckTPM(ctx)
	if errors.Is(err, libvirt.ErrNoSecretDriver) {
		err = fmt.Errorf("%w; %s, then %s", err, distro.Install("secrets"), distro.StartLibvirt(ctx))
	}
	report("a TPM", err)
	report("Secure Boot", libvirt.CheckSecureBoot())
}
